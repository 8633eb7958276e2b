"""Tests when a NodePool keeps a share of a halt that it hands over to its successor's NodePool."""

from hooks.rotation.model.pods import Pod
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.trust.halt_handover import own_share
from tests.support.rotation.health_objects import NOW, claim, pod, reader_of
from tests.support.rotation.repair_objects import DB, HOUR, POLICY, stopped
from tests.support.rotation.views import view_of

CREATED = NOW - 2 * HOUR
HALT = Halt(1, NOW, Trial(NOW - 3 * HOUR, nodes=("foreign",)), workloads=(DB,))


def share_with(*pods: Pod) -> Halt | None:
    """Return the share of a NodePool whose only new node is ``own``."""
    view = view_of(reader_of(*pods, wanted={"db": len(pods)}), claim("own", CREATED))
    return own_share(view, POLICY, HALT)


def test_only_a_pod_that_fails_on_a_new_node_of_the_nodepool_gives_it_a_share() -> None:
    elsewhere = stopped("db-0", node="foreign", created=CREATED)
    assert share_with(elsewhere, pod("db-1", "own", created=CREATED)) is None
    share = share_with(elsewhere, stopped("db-1", node="own", created=CREATED))
    assert share is not None
    assert share.trial.nodes == ("own",)
