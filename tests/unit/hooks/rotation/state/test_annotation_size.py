"""Tests that the records of many busy lanes fit into the annotations of one NodePool."""

from dataclasses import replace

import pytest

from hooks import names
from hooks.protocol.karpenter import parse_nodepool
from hooks.rotation.checks.may_start.candidate import Candidate, Reservations, Situation
from hooks.rotation.checks.may_start.capacity_checks import annotations_have_room
from hooks.rotation.model.lane import Mode, lane_key
from hooks.rotation.model.pods import Controller
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.records import Revision
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.state.annotations import record_rotation_start, reserve_workloads
from hooks.rotation.state.records import to_annotation
from tests.support.objects.world import nodepool
from tests.support.rotation.health_objects import NOW, claim, pod, reader_of
from tests.support.rotation.observations import observed

LIMIT = 256 * 1024
"""The number of bytes that Kubernetes allows for all annotations of one object."""
POLICY = Policy("api", Selector(), (), parallelism=50)
REVISION = Revision("ami-0123456789abcdef0", "13670899223553331512", "13670899223553331512")


def _candidate(annotations: dict[str, str], lane: int, workloads: int, length: int) -> Candidate:
    """Return a node for the free lane whose workloads have names of the given length."""
    owners = [f"{lane}x{n}".ljust(length, "x") for n in range(workloads)]
    wanted = dict.fromkeys(owners, Controller(None, 100, 100))
    node = claim(f"api-{lane:05}", revision=REVISION)
    reader = reader_of(*(pod(f"{name}-0", node.name) for name in owners), wanted=wanted)
    obs = replace(
        observed(NOW, parse_nodepool(nodepool(annotations)), (POLICY,), (node,)), lane_number=lane
    )
    situation = Situation(obs, POLICY)
    return Candidate(situation, reader, Reservations(situation, reader), node, Mode.SURGE)


@pytest.mark.parametrize(
    ("workloads", "length", "fewest_lanes"), [(30, 20, 50), (250, 20, 10), (250, 63, 5)]
)
def test_fifty_lanes_start_only_as_far_as_their_records_fit(
    workloads: int, length: int, fewest_lanes: int
) -> None:
    annotations: dict[str, str] = {}
    moves = []
    for lane in range(1, 51):
        candidate = _candidate(annotations, lane, workloads, length)
        if annotations_have_room(candidate) is not None:
            break
        assert candidate.to_verify is not None
        assert len(candidate.to_verify.workloads) == workloads
        own = candidate.situation.lane
        changes = record_rotation_start(own, candidate.claim, Mode.SURGE, NOW)
        changes |= reserve_workloads(own, candidate.workloads)
        # The record is largest when the successor and all times have been added to it.
        move = replace(
            candidate.to_verify, new=REVISION, successor="x" * 63, completed=NOW, recovered=NOW
        )
        moves.append(move)
        changes[names.MOVING] = to_annotation(move)
        annotations |= {lane_key(lane, key): text for key, text in changes.items() if text}
    nodes = tuple(each.successor for each in moves)
    trial = Trial(NOW, REVISION, REVISION, nodes, moves[0].versions, NOW)
    halt = Halt(1, NOW, trial, workloads=moves[0].workloads, closed=nodes)
    annotations |= {
        names.TRIAL: to_annotation(trial),
        names.VERIFICATION_FAILED: to_annotation(halt),
    }
    assert len(moves) >= fewest_lanes
    assert sum(len(key) + len(text) for key, text in annotations.items()) < LIMIT
