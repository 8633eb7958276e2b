"""Plays a few of the worlds of ``make soak-safety``, chosen so that each promise is put to the test."""

from __future__ import annotations

import pytest

from tests.soak.safety.judging import judge_seed
from tests.soak.safety.known import KNOWN_FAILURES
from tests.support.known_failures import assert_no_problems, seed_cases
from tests.support.sizes import sized


@pytest.mark.slow_except("82-worlds with the Event RotationHalted")
@pytest.mark.parametrize(
    ("seed", "shown"),
    [
        (4, "rotations by recreate"),
        (188, "replays with Warn"),
        (15, "rotations by forceful-fallback"),
        (27, "worlds with the Event LastChance"),
        (82, "worlds with the Event RotationHalted"),
        # Recreate moves Pods onto a bad node that an earlier rotation has created.
        (208, "worlds with the Event RotationHalted"),
        # The template changes between two failed verifications, and the image is still bad.
        (248, "worlds with the Event RotationHalted"),
        # A Pod of an ordinary rotation lands on the bad image just before the canary starts.
        (426, "worlds with the Event RotationHalted"),
        # One Pod of a Job is stuck on the bad image, while later ones run on an old node.
        (489, "worlds with the Event RotationHalted"),
        # The rolling update of a StatefulSet outlasts recoveryTimeout.
        (1287, "healthy worlds"),
    ],
)
def test_a_world_keeps_the_promises(seed: int, shown: str) -> None:
    outcome = judge_seed(seed)
    assert outcome.breaches == []
    assert shown in outcome.counts


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seed", "check"), [(27, "forced_only_on_last_chance"), (82, "bad_image_is_contained")]
)
def test_the_verdict_notices_when_the_workload_checks_are_off(seed: int, check: str) -> None:
    """``Warn`` serves as a mutant, to show that these worlds put the promises to the test."""
    assert check in {breach.partition(":")[0] for breach in judge_seed(seed, "Warn").breaches}


@pytest.mark.parametrize("seed", seed_cases(sized((357,), soak=(*KNOWN_FAILURES,)), KNOWN_FAILURES))
def test_a_bad_image_is_contained_although_the_template_changes_again(seed: int) -> None:
    assert_no_problems(judge_seed(seed).breaches)
