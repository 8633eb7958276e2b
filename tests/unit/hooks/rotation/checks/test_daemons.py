"""Tests when a DaemonSet's Pod that is not Ready on the successor says nothing about that node."""

import pytest

from hooks.rotation.checks.may_write.daemons import daemon_hazard
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.records import Revision
from tests.support.rotation.health_objects import claim, pod, reader_of

GOOD, NEW = Revision("ami-good"), Revision("ami-new")
REVISIONS = {"old": GOOD, "other": GOOD, "host": NEW, "also-new": NEW}
CLAIMS = [claim(name, revision=revision) for name, revision in REVISIONS.items()]
NODES = [*(Node(name, owner_claim=name) for name in REVISIONS), Node("foreign")]


def agent(node: str, version: str, *, ready: bool = False) -> Pod:
    labels = {"controller-revision-hash": version}
    return pod("agent-x", node, ready=ready, controller_kind="DaemonSet", labels=labels)


@pytest.mark.parametrize(
    ("elsewhere", "blocks"),
    [
        pytest.param([], True, id="the new version runs only on the successor"),
        pytest.param([agent("other", "2")], False, id="it fails on an old node too"),
        pytest.param([agent("foreign", "2")], False, id="it fails outside Karpenter too"),
        pytest.param([agent("also-new", "2")], True, id="it fails on the new revision only"),
        pytest.param([agent("also-new", "2"), pod("web-0", "also-new")], False, id="on one in use"),
        pytest.param([agent("other", "1")], True, id="the old version fails on an old node"),
        pytest.param([agent("other", "2"), agent("foreign", "2", ready=True)], True, id="it runs"),
        pytest.param([agent("other", "2")] * 500, True, id="too many Pods to tell"),
    ],
)
def test_a_stuck_rollout_does_not_block_the_drain(elsewhere: list[Pod], blocks: bool) -> None:
    pods = agent("old", "1", ready=True), agent("host", "2"), *elsewhere
    reader = reader_of(*pods, nodes=NODES, claims=CLAIMS)
    assert (daemon_hazard(reader, CLAIMS[0], NODES[2]) is not None) is blocks
