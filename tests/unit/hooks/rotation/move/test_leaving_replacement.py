"""A detached Pod is not given up for a single replacement whose node is about to go."""

from dataclasses import replace

import pytest

from hooks.rotation.health.workload_keys import workload_key
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Controller
from hooks.rotation.move.progress import read_progress
from tests.support.rotation.health_objects import MINUTE, NOW, app, claim, pod, reader_of
from tests.support.rotation.repair_objects import API, of_deployment

SPOT = Node("spot", owner_claim="spot", ready=True)


@pytest.mark.parametrize(
    ("nodes", "is_claim_deleted", "missing"),
    [
        ([SPOT], False, 0),
        ([SPOT], True, 1),
        ([replace(SPOT, deleting=True)], False, 1),
        ([], False, 1),
    ],
    ids=["it stays", "its NodeClaim is deleted", "it is deleted", "it is gone"],
)
def test_the_replacement_counts_only_if_its_node_stays(
    nodes: list[Node], is_claim_deleted: bool, missing: int
) -> None:
    detached = of_deployment(pod("api-1-x"), detached=True)
    replacement = of_deployment(pod("api-1-y", "spot", created=NOW - MINUTE))
    owner = claim("spot", deleting_since=NOW if is_claim_deleted else None)
    wanted = {"api": Controller(app("api"), 1)}
    reader = reader_of(detached, replacement, wanted=wanted, nodes=nodes, claims=[owner])
    record = MovingWorkload(API._replace(ready=1), workload_key(detached), 1, 0, 600)
    move = MoveState(NOW - 2 * MINUTE, "new", (record,))
    (progress,) = read_progress(reader, move, "old", 10 * MINUTE, NOW)
    assert progress.missing == missing
