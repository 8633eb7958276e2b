"""Judges one world by the promises of workload safety, and counts what happened in it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from simulator.verdict.case import Case, Check
from simulator.verdict.checks import violations
from simulator.verdict.convergence import comes_to_rest
from simulator.verdict.deadlines import deadlines_met_before, missed_deadlines
from simulator.verdict.forcing import LAST_CHANCE, forced_only_on_last_chance
from simulator.verdict.halts import bad_image_is_contained, never_halted
from simulator.verdict.queries import MODE, STATE, annotation, lane_key
from simulator.verdict.rotations import most_at_once
from simulator.verdict.verification import successor_stays_protected, verification_ends
from simulator.verdict.windows import inside_the_windows
from tests.scenarios.reports import is_report
from tests.soak.safety.playing import Played, play
from tests.soak.safety.worlds import World, draw_world

IN_EVERY_WORLD: tuple[Check, ...] = (
    bad_image_is_contained,
    forced_only_on_last_chance,
    successor_stays_protected,
    verification_ends,
    inside_the_windows,
    comes_to_rest,
)
_COUNTED_EVENTS = (
    LAST_CHANCE,
    "RotationHalted",
    "RotationResumed",
    "JobProtected",
    "WorkloadDegraded",
)


@dataclass(frozen=True, slots=True)
class Outcome:
    """The promises that a world broke, and how often each thing of interest happened there."""

    breaches: list[str]
    counts: Counter[str]


def judge_seed(seed: int, workload_checks: str = "Enforce") -> Outcome:
    """Play the seed's world and judge it. With ``Warn``, the outcome shows what the checks prevent."""
    world = draw_world(seed)
    played = play(world, workload_checks)
    cases = [Case(played.changes, pool.name) for pool in world.pools]
    checks = (*IN_EVERY_WORLD, never_halted) if world.is_healthy else IN_EVERY_WORLD
    breaches = [str(breach) for case in cases for breach in violations(case, checks)]
    counts = Counter(_happenings(world, played, cases))
    if world.is_healthy:
        # A pool that rotates nothing would keep all other promises.
        breaches += [f"all_rotated: {claim} was never rotated" for claim in sorted(played.left)]
        if any(map(missed_deadlines, cases)):
            counts["replays with Warn"] += 1
            breaches += _lost_deadlines(world, cases)
    return Outcome(breaches, counts)


def _lost_deadlines(world: World, cases: list[Case]) -> Iterator[str]:
    """Replay the world without the workload checks, and yield each deadline that only they have cost."""
    before = play(world, "Warn").changes
    for case in cases:
        for text in deadlines_met_before(case, Case(before, case.pool)):
            yield f"{deadlines_met_before.__name__}: {text}"


def _happenings(world: World, played: Played, cases: list[Case]) -> Iterator[str]:
    yield "healthy worlds" if world.is_healthy else "unhealthy worlds"
    yield from (f"worlds with {trouble}" for trouble in world.troubles)
    reasons = {change.object["reason"] for change in played.changes if is_report(change)}
    yield from (
        f"worlds with the Event {reason}" for reason in _COUNTED_EVENTS if reason in reasons
    )
    for case in cases:
        if most_at_once(case.rotations) > 1:
            yield "pools with several lanes at once"
        for one in case.rotations:
            if one.gone and annotation(one.gone.object, STATE) == "draining":
                mode = annotation(one.anchored.object, lane_key(one.lane, MODE))
                yield from ("rotations", f"rotations by {mode or 'surge'}")
