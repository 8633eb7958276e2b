"""A NodePool waits briefly whenever another NodePool has just become free to start."""

from datetime import timedelta

import pytest

from hooks.rotation.checks.may_start.simultaneous_starts import TURN_DELAY, turn_blocker
from noderotation.inputs.documents import Document
from noderotation.inputs.snapshot import parse_snapshot
from tests.support.forecast.dumps import NOW, Object, at, ours, policy, pool

OPEN = "23:00-03:00"
COOLED = ours(last_rotation_at=at("-10m"), last_workloads="web")
EXCLUSION = {"start": at("-1h"), "end": at("0s")}


def waits(rules: Object, marks: Object, workloads: str, seconds: float) -> bool:
    other = pool("other", marks)
    fleet = parse_snapshot(Document("", each) for each in (rules, pool(), other)).fleet
    obs = fleet.observation(fleet.node_pools["api"], NOW + timedelta(seconds=seconds))
    blocker = turn_blocker(obs, fleet, frozenset(workloads.split()))
    assert blocker is None or blocker.until == NOW + TURN_DELAY
    return blocker is not None


@pytest.mark.parametrize(
    ("rules", "marks"),
    [
        pytest.param(policy("00:00-03:00"), {}, id="a window opens"),
        pytest.param(policy(OPEN, exclusions=[EXCLUSION]), {}, id="an exclusion ends"),
        pytest.param(policy(OPEN), ours(freeze=at("0s")), id="a freeze ends"),
        pytest.param(policy(OPEN), COOLED, id="a cooldown ends"),
    ],
)
def test_the_wait_lasts_two_seconds(rules: Object, marks: Object) -> None:
    assert [waits(rules, marks, "web", s) for s in (-1, 0, 1.9, 2)] == [False, True, True, False]


@pytest.mark.parametrize(
    ("rules", "marks", "workloads"),
    [
        pytest.param(policy("00:00-03:00"), {}, "", id="a node without workloads"),
        pytest.param(policy(OPEN), COOLED, "db", id="a cooldown for other workloads"),
        pytest.param(policy(OPEN), ours(freeze="soon"), "web", id="an invalid freeze"),
        pytest.param(
            policy("00:00-03:00", nodePoolSelector={"matchLabels": {"a": "b"}}),
            {},
            "web",
            id="a NodePool without a policy",
        ),
    ],
)
def test_no_wait_without_a_possible_rival(rules: Object, marks: Object, workloads: str) -> None:
    assert not waits(rules, marks, workloads, 0)
