"""Tests the checks that a successor is protected until recovery and cooldown are over, and no longer."""

import pytest

from noderotation.simulator.verdict.lifecycle import marks_go_with_the_anchor
from noderotation.simulator.verdict.verification import successor_stays_protected, verification_ends
from tests.support.simulator.verdict.histories import FROZEN, POOL, condition
from tests.support.simulator.verdict.safety_histories import Story


def rotated(*, canary: bool = False, **spec: object) -> Story:
    """Return a history in which a rotation has just completed, and the moved Pod is not Ready yet."""
    story = Story(**spec)
    story.single("web", "old")
    story.node("new")
    story.move("web", "old", "new", canary=canary)
    return story


def release(story: Story) -> None:
    story.annotate("NodePool", POOL, verifying=None)
    story.annotate("Node", "new", **dict.fromkeys(FROZEN))


def breaches(story: Story) -> list[str]:
    case = story.case()
    return [*successor_stays_protected(case), *verification_ends(case)]


@pytest.mark.parametrize(
    ("until_ready", "until_release", "expected"),
    [
        (10, 110, []),
        (400, 10, []),
        (10, 60, ["the successor new of old was unprotected while the cooldown lasted"]),
        (10, 200, ["the verifying annotation of old was still there 90 s after its end"]),
        (400, 90, ["the verifying annotation of old was still there 90 s after its end"]),
    ],
)
def test_the_protection_ends_with_the_later_of_recovery_and_cooldown(
    until_ready: int, until_release: int, expected: list[str]
) -> None:
    story = rotated()
    story.wait(until_ready)
    story.pod("web-2", "new")
    story.wait(until_release)
    release(story)
    assert breaches(story) == expected


@pytest.mark.parametrize(
    ("seconds", "expected"),
    [
        (400, ["the successor new of old was unprotected while its workloads had not recovered"]),
        (900, []),
        (1000, ["the verifying annotation of old was still there 100 s after its end"]),
    ],
)
def test_without_a_recovery_the_protection_lasts_for_the_recovery_timeout(
    seconds: int, expected: list[str]
) -> None:
    story = rotated()
    story.wait(seconds)
    release(story)
    assert breaches(story) == expected


@pytest.mark.parametrize(("seconds", "count"), [(300, 0), (400, 1)])
def test_a_canary_may_stay_for_its_soak(seconds: int, count: int) -> None:
    story = rotated(canary=True)
    story.pod("web-2", "new")
    story.wait(seconds)
    release(story)
    assert len(breaches(story)) == count


@pytest.mark.parametrize(("seconds", "count"), [(3000, 0), (3100, 1)])
def test_a_slow_workload_may_take_twice_its_last_startup(seconds: int, count: int) -> None:
    story = Story()
    story.single("web", "old")
    story.node("new")
    story.move("web", "old", "new", startups=[["Deployment shop/web", 1500]])
    story.wait(seconds)
    release(story)
    assert len(breaches(story)) == count


def test_a_marker_must_not_outlast_the_record() -> None:
    story = rotated()
    story.pod("web-2", "new")
    story.wait(120)
    story.annotate("NodePool", POOL, verifying=None)
    story.wait(100)
    assert breaches(story) == ["the marker on Node new of old was still there 100 s after its end"]


def test_a_successor_that_has_failed_needs_no_protection() -> None:
    story = rotated()
    story.put("Node", "new", status=condition("Ready", true=False))
    release(story)
    assert breaches(story) == []


def test_workload_checks_warn_excuses_no_unprotected_successor() -> None:
    story = rotated(safety={"workloadChecks": "Warn"})
    release(story)
    assert len(breaches(story)) == 1


def test_only_the_successor_keeps_its_markers_when_the_anchor_is_cleared() -> None:
    story = Story()
    story.single("web", "old")
    story.node("new")
    story.node("other")
    story.annotate("Node", "other", surge_for="old")
    story.move("web", "old", "new")
    assert marks_go_with_the_anchor(story.case()) == [
        "after old: noderotation.io/surge-for on Node other"
    ]
