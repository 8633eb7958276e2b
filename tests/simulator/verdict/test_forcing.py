"""Tests the check that a blocked Pod is force-deleted only on its node's last chance, and with a Warning."""

from __future__ import annotations

import pytest

from simulator.verdict.forcing import forced_only_on_last_chance
from tests.simulator.verdict.safety_histories import Story

FAR, NEAR = "720h", "1h"
"""Two lifetimes of a new node. A rotation takes up to 27 minutes, and its recovery up to 15 more."""
FORCED = "Pod shop/web-1 was force-deleted despite"


def with_pod(lifetime: str, **spec: object) -> Story:
    story = Story(**spec)
    story.single("web", "old", lifetime)
    story.node("new")
    return story


def protect(story: Story) -> None:
    story.annotate("Pod", "web-1", do_not_disrupt="true")


def add_budget(story: Story, unavailable: int) -> None:
    spec = {"maxUnavailable": unavailable, "selector": {"matchLabels": {"app": "web"}}}
    story.put("PodDisruptionBudget", "web", metadata={"namespace": "shop"}, spec=spec)


def warn(story: Story, pod: str) -> None:
    story.put("Event", "warning")
    story.changes[-1].object.update(
        type="Warning",
        reason="LastChance",
        involvedObject={"kind": "NodeClaim", "name": "old"},
        message=f"Node old is drained anyway: Pod shop/{pod} has do-not-disrupt",
    )


def drain(story: Story, seconds: float = 570) -> list[str]:
    """Drain the node, delete its Pod after some seconds, and return the breaches."""
    story.begin_drain("old", "new")
    story.wait(seconds)
    story.leave("Pod", "web-1")
    return forced_only_on_last_chance(story.case())


@pytest.mark.parametrize(
    ("lifetime", "named", "expected"),
    [
        (FAR, "web-1", [f"{FORCED} do-not-disrupt, before the last chance of old"]),
        ("Never", "web-1", [f"{FORCED} do-not-disrupt, before the last chance of old"]),
        (NEAR, "web-1", []),
        (NEAR, "web-10", [f"{FORCED} do-not-disrupt, and no Warning named it"]),
    ],
)
def test_a_warning_excuses_only_its_pod_and_only_on_the_last_chance(
    lifetime: str, named: str, expected: list[str]
) -> None:
    story = with_pod(lifetime)
    protect(story)
    warn(story, named)
    assert drain(story) == expected


def test_nothing_excuses_forcing_a_pod_that_runs_to_completion() -> None:
    story = with_pod(NEAR)
    story.pod("web-1", "old", restartPolicy="Never")
    protect(story)
    warn(story, "web-1")
    assert drain(story) == [f"{FORCED} do-not-disrupt, although it runs to completion"]


@pytest.mark.parametrize(
    ("unavailable", "expected"),
    [(0, [f"{FORCED} PodDisruptionBudget web, before the last chance of old"]), (1, [])],
)
def test_a_pdb_is_a_blocker_if_it_allows_no_disruption(
    unavailable: int, expected: list[str]
) -> None:
    story = with_pod(FAR)
    add_budget(story, unavailable)
    assert drain(story) == expected


def test_a_blocker_that_appears_after_the_delete_is_no_breach() -> None:
    story = with_pod(FAR)
    story.begin_drain("old", "new")
    add_budget(story, 0)
    story.wait(570)
    story.leave("Pod", "web-1")
    assert forced_only_on_last_chance(story.case()) == []


def test_a_pod_that_is_deleted_before_the_grace_period_ends_was_not_forced() -> None:
    story = with_pod(FAR)
    protect(story)
    assert drain(story, 60) == []


@pytest.mark.parametrize(("queued", "count"), [(0, 1), (2, 1), (5, 0)])
def test_the_nodes_queued_behind_bring_the_last_chance_forward(queued: int, count: int) -> None:
    story = with_pod("4h")
    for number in range(queued):
        story.node(f"queued{number}", "4h1m")
    protect(story)
    warn(story, "web-1")
    assert len(drain(story)) == count


@pytest.mark.parametrize(("days", "count"), [(["Sat"], 0), (["Sat", "Mon"], 1)])
def test_the_end_of_the_last_window_is_the_last_chance(days: list[str], count: int) -> None:
    window = {"timezone": "UTC", "days": days, "start": "00:00", "end": "01:30"}
    story = with_pod("100h", maintenanceWindows=[window])
    protect(story)
    warn(story, "web-1")
    assert len(drain(story)) == count
