"""Verifies what follows a rotation: its successor is protected for as long as necessary, and no longer.

A successor must be protected until the moved workloads have recovered and the cooldown has ended. After
that, the lane's ``verifying`` annotation and the successor's markers must be removed.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from math import inf

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment, Object
from noderotation.simulator.verdict.policies import cooldown, seconds_of
from noderotation.simulator.verdict.queries import (
    DO_NOT_DISRUPT,
    SURGE_FOR,
    World,
    annotation,
    is_leaving,
    is_ready,
    node_of,
    specs_over,
    verifications,
)
from noderotation.simulator.verdict.recovery import REPLICATED, Drain, Recoveries, pods_wanted
from noderotation.simulator.verdict.rotations import Rotation
from noderotation.simulator.verdict.times import SLACK

REMOVED_WITHIN = 75.0
"""The seconds that a removal may take: one poll of the workloads, and one resync if a sync is lost."""


@dataclass(slots=True)
class _Aftermath:
    """The time after one completed rotation. All times are seconds on the history's clock."""

    drain: Drain
    host: str
    """The name of the successor's NodeClaim, or empty if the rotation had no successor."""
    completed: float
    healthy_since: float = inf
    """Since when all moved workloads have been recovered without a break."""
    has_recovered: bool = False
    """Whether the Deployments and StatefulSets have been recovered at any time."""
    unrecorded_since: float = inf
    """Since when the NodePool has had no ``verifying`` record of the rotation."""


def _aftermaths(case: Case) -> Iterator[tuple[Moment, dict[str, _Aftermath]]]:
    """Yield each moment with the completed rotations by NodeClaim. The caller removes settled ones."""
    ends: dict[int, list[Rotation]] = {}
    for one in case.rotations:
        if one.gone and one.cleared and one.gone.revision < one.cleared.revision:
            ends.setdefault(one.cleared.revision, []).append(one)
    recoveries, watched = Recoveries(case), dict[str, _Aftermath]()
    for moment in case.moments():
        recoveries.see(moment)
        now = moment.change.at
        for one in ends.get(moment.change.revision, ()):
            drain = recoveries.drains.get(one.claim, Drain(one.claim, {}))
            watched[one.claim] = _Aftermath(drain, one.host, now)
        for after in watched.values():
            lagging = recoveries.lagging(moment.world, after.drain)
            after.healthy_since = inf if lagging else min(after.healthy_since, now)
            after.has_recovered |= not any(each.kind in REPLICATED for each in lagging)
        yield moment, watched


def successor_stays_protected(case: Case) -> list[str]:
    """Return a breach for each successor that loses do-not-disrupt before recovery and cooldown are over."""
    found: list[str] = []
    for moment, watched in _aftermaths(case):
        for claim, after in list(watched.items()):
            node = _successor(moment.world, after)
            if node is None or not _needs_protection(case, moment, after):
                del watched[claim]
            elif annotation(node, DO_NOT_DISRUPT) != "true":
                del watched[claim]
                why = (
                    "the cooldown lasted"
                    if after.has_recovered
                    else "its workloads had not recovered"
                )
                found.append(f"the successor {after.host} of {claim} was unprotected while {why}")
    return found


def _successor(world: World, after: _Aftermath) -> Object | None:
    """Return the successor's Node, unless it has failed or is being removed."""
    claim = world["NodeClaim"].get(("", after.host))
    node = None if claim is None or is_leaving(claim) else world["Node"].get(("", node_of(claim)))
    return node if node is not None and is_ready(node) else None


def _needs_protection(case: Case, moment: Moment, after: _Aftermath) -> bool:
    world = moment.world
    specs = specs_over(world, case.pool)
    moved = (each for each in after.drain.ready_before if each.kind in REPLICATED)
    if not specs or is_leaving(world["NodePool"]["", case.pool]):
        return False
    if not any(pods_wanted(world, each) for each in moved):
        return False
    # The stored time of the completion is cut to whole seconds, and is taken before it is written.
    elapsed = moment.change.at - after.completed + 2 * SLACK.total_seconds()
    timeout = min(seconds_of(spec, "safety.recoveryTimeout") for spec in specs)
    if after.healthy_since == inf and elapsed >= timeout:
        return False
    return not after.has_recovered or elapsed < cooldown(world, case.pool).total_seconds()


def verification_ends(case: Case) -> list[str]:
    """Return a breach for each record or marker that outlasts its rotation's recovery and cooldown."""
    found: list[str] = []
    # What was due is noted at one change and judged at the next, because time passes between the two.
    due: dict[str, tuple[float, str]] = {}
    policy_changed = 0.0
    for moment, watched in _aftermaths(case):
        now = moment.change.at
        for claim, (since, what) in due.items():
            if now > max(since, policy_changed) + REMOVED_WITHIN:
                found.append(f"{what} of {claim} was still there {now - since:.0f} s after its end")
                del watched[claim]
        if moment.change.kind == "RotationPolicy":
            spec_before = (moment.before or {}).get("spec")
            if moment.change.type == "DELETED" or spec_before != moment.change.object["spec"]:
                policy_changed = now
        due = {}
        for claim, after in list(watched.items()):
            if remains := list(_remains(case, moment, after)):
                due[claim] = min(remains)
            else:
                del watched[claim]
    return found


def _remains(case: Case, moment: Moment, after: _Aftermath) -> Iterator[tuple[float, str]]:
    """Yield what is left of a rotation, each with the time from which it is no longer needed."""
    world, claim = moment.world, after.drain.claim
    pool, specs = world["NodePool"].get(("", case.pool)), specs_over(world, case.pool) or [{}]

    def longest(field: str) -> float:
        return max(seconds_of(spec, field) for spec in specs)

    record = verifications(pool).get(claim)
    if record is not None:
        startup = max((seconds for _, seconds in record.get("startups", ())), default=0)
        limit = after.completed + max(longest("safety.recoveryTimeout"), 2 * startup)
        countable = all(each.kind in {*REPLICATED, "Job"} for each in after.drain.ready_before)
        recovered = min(after.healthy_since if countable else inf, limit)
        soak = longest("safety.canarySoak") if record.get("canary") else 0.0
        cooled = after.completed + longest("surge.cooldownAfter")
        yield max(recovered + soak, cooled), "the verifying annotation"
    else:
        after.unrecorded_since = min(after.unrecorded_since, moment.change.at)
        for (_, name), node in world["Node"].items():
            if annotation(node, SURGE_FOR) == claim:
                yield after.unrecorded_since, f"the marker on Node {name}"
