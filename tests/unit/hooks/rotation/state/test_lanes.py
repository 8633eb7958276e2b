"""What counts the lanes of a pool beside the pass: keys, figures, findings, status."""

import json
from datetime import datetime
from typing import Any

import pytest

from hooks.protocol.errors import ShapeError
from hooks.protocol.karpenter import parse_nodepool
from hooks.protocol.policy import parse_policy
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.policy import InvalidPolicy
from hooks.rotation.reports.status import status_of
from hooks.rotation.state.annotations import merge_lane_changes
from hooks.sync.rotationpolicy import render
from tests.support.objects.world import NOW, Json, nodepool, policy

LANES = {
    "lane-2.noderotation.io/active-rotation": "b",
    "lane-10.noderotation.io/active-rotation": "c",
    "lane-10.noderotation.io/active-rotation-state": "draining",
    "lane-3.noderotation.io/last-rotation-at": NOW,
    "lane-51.noderotation.io/active-rotation": "no lane",
    "freeze": NOW,
}


def _status(pool: Json, **spec: Any) -> Any:
    read = parse_policy(policy(**spec))
    status = status_of(read, (read,), (parse_nodepool(pool),), None, datetime.fromisoformat(NOW))
    return json.loads(render(status))["status"]["pools"][0]


def test_each_lane_has_its_own_state_and_shares_the_pools() -> None:
    pool = parse_nodepool(nodepool(LANES))
    assert [(e.number, e.anchor) for e in pool.lanes] == [
        (1, None),
        (2, "b"),
        (3, None),
        (10, "c"),
    ]
    assert pool.lane(7) == Lane(7)
    assert pool.lane_of("c").delete_decided
    assert [lane.number for lane in pool.other_lanes(pool.lane(2))] == [1, 3, 10]


def test_a_value_that_is_no_string_is_refused_in_every_lane() -> None:
    for key in ("noderotation.io/abort", "lane-2.noderotation.io/abort"):
        pool = nodepool()
        pool["metadata"]["annotations"] = {key: 1}
        with pytest.raises(
            ShapeError, match=f"metadata.annotations.{key}: should be a valid string"
        ):
            parse_nodepool(pool)


def test_of_stamps_the_latest_wins() -> None:
    assert merge_lane_changes([{"at": "2026-02", "a": None}, {"at": "2026-01"}]) == {
        "at": "2026-02",
        "a": None,
    }


def test_the_status_lists_the_lanes() -> None:
    told = _status(nodepool(LANES), parallelism=4)
    assert (told["nodeClaim"], told["capacity"], told["lastRotationAt"]) == ("b", 4 * 15, NOW)
    assert told["rotations"] == [
        {"nodeClaim": "b", "phase": "Surging"},
        {"nodeClaim": "c", "phase": "Draining"},
    ]


def test_recreate_is_serial_and_needs_no_room() -> None:
    told = _status(nodepool(replicas=4, limits={"nodes": "4"}), strategy="Recreate", parallelism=4)
    assert (told["capacity"], told.get("findings")) == (15, None)


@pytest.mark.parametrize("wrong", [0, 51, "2", True])
def test_parallelism_has_bounds(wrong: object) -> None:
    assert isinstance(parse_policy(policy(parallelism=wrong)), InvalidPolicy)


@pytest.mark.parametrize(("budget", "held"), [
    ({"nodes": "0"}, True),
    ({"nodes": "0%", "reasons": ["Empty", "Drifted"]}, True),
    ({"nodes": "0", "reasons": ["Empty"]}, False),
    ({"nodes": "0", "reasons": []}, False),
    ({"nodes": "0", "schedule": "0 9 * * *", "duration": "8h"}, False),
    ({"nodes": "1", "reasons": ["Drifted"]}, False),
])  # fmt: skip
def test_budgets_that_leave_drift_to_karpenter_are_found(budget: Json, held: bool) -> None:
    told = _status(nodepool(disruption={"budgets": [{"nodes": "10%"}, budget]}), rotateDrifted=True)
    assert told.get("findings") == (None if held else ["DriftOutsideWindows"])
