"""Verifies that no Pod is force-deleted for a blocker that was known before the drain began.

Karpenter force-deletes a Pod that it cannot evict when the node's terminationGracePeriod ends. That is
acceptable only on the node's last chance, and only for a Pod that a Warning names.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from simulator.verdict.budgets import available, covers, is_sent_away, wanted_by
from simulator.verdict.case import Case
from simulator.verdict.history import Moment, Object
from simulator.verdict.last_chance import can_be_last_chance, grace_period_of
from simulator.verdict.queries import DO_NOT_DISRUPT, World, annotation, is_ready, node_of
from simulator.verdict.recovery import begins_our_drain, ready_pods_on
from simulator.verdict.times import SLACK, UNTIMED, WallClock

LAST_CHANCE = "LastChance"
_NAMED_POD = re.compile(r"\bPod ([a-z0-9-]+/[a-z0-9.-]*[a-z0-9])")
_DEFAULT_POD_GRACE = 30


@dataclass(frozen=True, slots=True)
class _Blocked:
    """A Pod that could not be evicted when the drain of its node began."""

    claim: str
    blocker: str
    forced_from: float
    """When Karpenter force-deletes the Pod, in seconds on the history's clock."""
    last_chance: bool


def pod_key(pod: Object) -> str:
    """Return the Pod's namespace and name as an Event's message has them, such as "shop/web-0"."""
    return f"{pod['metadata'].get('namespace', '')}/{pod['metadata']['name']}"


def pods_named_by(event: Object) -> set[str]:
    """Return the :func:`pod_key` of each Pod that the Event names, if the Event is a Warning."""
    is_warning = event.get("type") == "Warning"
    return set(_NAMED_POD.findall(event.get("message", ""))) if is_warning else set()


def forced_only_on_last_chance(case: Case) -> list[str]:
    """Return a breach for each Pod that was force-deleted for a blocker that existed before the delete.

    A LastChance Warning excuses the Pods that it names, if the node can have been on its last chance. No
    Warning excuses a Pod that runs to completion.
    """
    clock = case.clock
    if clock is None:
        return [UNTIMED] if case.rotations else []
    found: list[str] = []
    blocked: dict[str, _Blocked] = {}
    named: set[tuple[str, str]] = set()
    for moment in case.moments():
        change, thing = moment.change, moment.change.object
        if change.kind == "Event" and thing.get("reason") == LAST_CHANCE:
            named |= {(thing["involvedObject"]["name"], pod) for pod in pods_named_by(thing)}
        elif begins_our_drain(case, moment):
            blocked |= _blocked_pods(case, clock, moment)
        elif is_sent_away(moment) and (pod := blocked.pop(pod_key(thing), None)):
            forced = change.at >= pod.forced_from and _blocker(moment.world, thing)
            if forced and (fault := _fault(thing, pod, named)):
                found.append(
                    f"Pod {pod_key(thing)} was force-deleted despite {pod.blocker}, {fault}"
                )
    return found


def _fault(pod: Object, blocked: _Blocked, named: set[tuple[str, str]]) -> str | None:
    """Return why force-deleting the Pod was wrong, or None if it is excused."""
    if pod["spec"].get("restartPolicy", "Always") != "Always":
        return "although it runs to completion"
    if not blocked.last_chance:
        return f"before the last chance of {blocked.claim}"
    return None if (blocked.claim, pod_key(pod)) in named else "and no Warning named it"


def _blocked_pods(case: Case, clock: WallClock, moment: Moment) -> Iterator[tuple[str, _Blocked]]:
    change, world = moment.change, moment.world
    grace = grace_period_of(change.object)
    if grace is None:
        return
    for pod in ready_pods_on(world, node_of(change.object)):
        if blocker := _blocker(world, pod):
            own_grace = pod["spec"].get("terminationGracePeriodSeconds", _DEFAULT_POD_GRACE)
            forced_from = change.at + (grace - SLACK).total_seconds() - own_grace
            last_chance = _was_last_chance(case, clock, change.name)
            yield pod_key(pod), _Blocked(change.name, blocker, forced_from, last_chance)


def _was_last_chance(case: Case, clock: WallClock, claim: str) -> bool:
    """Return whether the NodeClaim can have been on its last chance at its rotation's start or delete."""
    steps = (
        step
        for one in case.rotations
        if one.claim == claim and one.deleted
        for step in (one.anchored, one.deleted)
    )
    revisions = {step.revision for step in steps}
    return any(
        can_be_last_chance(moment.world, case.pool, found, clock.of(moment.change))
        for moment in case.moments()
        if moment.change.revision in revisions
        and (found := moment.world["NodeClaim"].get(("", claim)))
    )


def _blocker(world: World, pod: Object) -> str | None:
    """Return what forbids the eviction of a Pod that is Ready, or that was Ready until this change."""
    if annotation(pod, DO_NOT_DISRUPT) == "true":
        return "do-not-disrupt"
    stored = world["Pod"].get((pod["metadata"].get("namespace", ""), pod["metadata"]["name"]))
    still_counted = stored is not None and is_ready(stored)
    for (_, name), budget in world["PodDisruptionBudget"].items():
        if covers(budget, pod) and available(world, budget) - still_counted < wanted_by(
            world, budget
        ):
            return f"PodDisruptionBudget {name}"
    return None
