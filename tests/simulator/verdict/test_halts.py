"""Tests the checks that a bad image halts a pool in time, and that a healthy pool is not halted."""

from __future__ import annotations

import json

import pytest

from simulator.verdict.halts import bad_image_is_contained, never_halted
from tests.simulator.verdict.histories import POOL
from tests.simulator.verdict.safety_histories import BAD_IMAGE, Story


def after_one_bad_node(threshold: int) -> Story:
    story = Story(safety={"failureThreshold": threshold})
    story.single("web", "first")
    story.single("api", "second")
    story.node("bad", annotations=BAD_IMAGE)
    story.move("web", "first", "bad")
    return story


@pytest.mark.parametrize(
    ("threshold", "expected"),
    [
        (
            1,
            [
                "a bad image was rolled out by draining first, second, although failureThreshold is 1"
            ],
        ),
        (2, []),
    ],
)
def test_a_bad_image_may_cost_as_many_nodes_as_the_threshold(
    threshold: int, expected: list[str]
) -> None:
    story = after_one_bad_node(threshold)
    story.move("api", "second", "bad")
    assert bad_image_is_contained(story.case()) == expected


def test_a_node_whose_pods_land_on_a_good_node_is_no_cost() -> None:
    story = after_one_bad_node(1)
    story.node("good")
    story.move("api", "second", "good")
    assert bad_image_is_contained(story.case()) == []


def test_a_node_is_a_cost_if_its_pod_is_not_replaced_because_another_pod_is_stuck() -> None:
    story = Story()
    story.single("web", "first")
    story.scale("web", 2)
    story.node("third")
    story.pod("web-3", "third")
    story.node("bad", annotations=BAD_IMAGE)
    story.move("web", "first", "bad")
    story.begin_drain("third", "bad")
    story.gone("Pod", "web-3")
    story.complete("third", "bad")
    (breach,) = bad_image_is_contained(story.case())
    assert breach.startswith("a bad image was rolled out by draining first, third,")


def test_a_node_stops_counting_when_its_workloads_have_recovered() -> None:
    story = after_one_bad_node(1)
    story.scale("web", 0)
    story.move("api", "second", "bad")
    assert bad_image_is_contained(story.case()) == []


@pytest.mark.parametrize(
    ("failures", "expected"), [(1, []), (2, ["the NodePool was halted after the rotation of old"])]
)
def test_a_halt_is_found_even_if_it_has_ended(failures: int, expected: list[str]) -> None:
    story = Story(safety={"failureThreshold": 2})
    record = json.dumps({"count": failures, "move": {"claim": "old"}})
    story.annotate("NodePool", POOL, verification_failed=record)
    story.annotate("NodePool", POOL, verification_failed=None)
    assert never_halted(story.case()) == expected
