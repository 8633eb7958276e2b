"""Measures what one run has cost the workloads."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from datetime import datetime
from math import sumprod
from typing import NamedTuple, override

from noderotation.simulator.cluster.karpenter.names import INSTANCE_CPU
from noderotation.simulator.cluster.objects import (
    Obj,
    is_terminating,
    labels_of,
    namespace_of,
    uid_of,
)
from noderotation.simulator.cluster.store.storage import StoreEvent
from tests.support.twin.clusters import DAY, HOUR, Period
from tests.support.twin.timeline import NEEDS, Availability, Cause, Drain, Timeline, is_serving

OUTAGE, BY_DAY, KILLED = "Seconds of outage", "Outages by day", "Killed Jobs"
FORCED, REPLACED, EXPIRED = "Forced Pods", "Replaced nodes", "Expired nodes"
ROTATED, BY_HAND = "Rotated nodes", "Nodes deleted by hand"
BRIEF_OUTAGE = "Seconds in outages under an hour"
EVICTIONS, NODE_HOURS = "Evictions", "Node-hours"
CPU_HOURS = "CPU-hours of the nodes"
RETURNS = "Moves that went back"
OVER_MAX_AGE = "Node-hours over maxAge"
MISSING = "Missing Pod-hours"
DEAD_EVICTIONS = "Evictions of dead Pods"
OUTAGE_BY_CAUSE = {cause: f"Seconds in outages that began with {cause.value}" for cause in Cause}


class Outage(NamedTuple):
    """A period in which a workload that had been up had fewer Ready Pods than it needs."""

    period: Period
    pod: Obj
    """The Pod whose loss began the outage."""
    cause: Cause

    @property
    def app(self) -> str:
        return namespace_of(self.pod)

    @property
    def seconds(self) -> float:
        return (self.period.end - self.period.start).total_seconds()

    @override
    def __str__(self) -> str:
        start, end = self.period
        return f"{self.app} was down for {end - start} from {start:%a %d %b %H:%M}, after {self.cause.value}"


def outages(run: Timeline) -> Iterator[tuple[str, Period]]:
    """Yield the workload and the period of each outage."""
    return ((outage.app, outage.period) for outage in explained_outages(run))


def long_outages(run: Timeline) -> Iterator[Outage]:
    """Yield each outage of over an hour."""
    return (outage for outage in explained_outages(run) if outage.seconds > 3600)


def explained_outages(run: Timeline) -> Iterator[Outage]:
    """Yield each outage, with what began it."""
    causes = {uid_of(stop.pod): stop.by.cause for stop in run.stops}
    for first, end in _outages(run):
        cause = Cause.CRASH
        if first.type == "DELETED" or is_terminating(first.obj):
            cause = causes.get(uid_of(first.obj), Cause.OTHER)
        yield Outage(Period(first.at, end), first.obj, cause)


def _outages(run: Timeline) -> Iterator[tuple[StoreEvent, datetime]]:
    """Yield the change of a Pod that began each outage, and the time at which the outage ended."""
    beginnings: dict[str, StoreEvent] = {}
    needs = {app: int(number) for app, number in run.declared(NEEDS).items()}
    availability = Availability()
    for change in run.changes:
        if change.resource.kind != "Pod" or (app := namespace_of(change.obj)) not in needs:
            continue
        availability.note(change, needs[app])
        if app in availability.down_since:
            beginnings.setdefault(app, change)
        elif (first := beginnings.pop(app, None)) and first.at < change.at:
            yield first, change.at
    for first in beginnings.values():
        yield first, run.cluster.end


def missing_pod_hours(run: Timeline) -> dict[str, float]:
    """Return, for each workload, the hours of the Pods that it wanted and that were not Ready.

    An autoscaled app can lack most of its Pods without being down. As for an outage, a workload counts once
    it has been up.
    """
    needed = {app for app, number in run.declared(NEEDS).items() if int(number)}
    wanted: dict[str, dict[str, int]] = defaultdict(dict)
    serving: dict[str, set[str]] = defaultdict(set)
    counted_until: dict[str, datetime] = {}
    hours: dict[str, float] = defaultdict(float)

    def count(app: str, until: datetime) -> None:
        missing = max(sum(wanted[app].values()) - len(serving[app]), 0)
        hours[app] += missing * (until - counted_until[app]) / HOUR
        counted_until[app] = until

    for change in run.changes:
        kind, app, uid = change.resource.kind, namespace_of(change.obj), uid_of(change.obj)
        if kind not in {"Pod", "Deployment", "StatefulSet"} or app not in needed:
            continue
        if app in counted_until:
            count(app, change.at)
        exists = change.type != "DELETED"
        if kind != "Pod":
            wanted[app][uid] = change.obj["spec"]["replicas"] if exists else 0
        elif exists and is_serving(change.obj):
            serving[app].add(uid)
            counted_until.setdefault(app, change.at)
        else:
            serving[app].discard(uid)
    for app in counted_until:
        count(app, run.cluster.end)
    return dict(hours)


def touches_working_hours(period: Period) -> bool:
    """Return whether a part of the period is between 08:00 and 18:00 from Monday to Friday."""
    first = period.start.replace(hour=8, minute=0, second=0, microsecond=0)
    mornings = (first + n * DAY for n in range(4))
    return any(
        at.weekday() < 5 and at < period.end and period.start < at + 10 * HOUR for at in mornings
    )


def _was_replaced(drain: Drain) -> bool:
    """Return whether the node was drained for any reason but consolidation or an interruption."""
    return drain.rotated or drain.expired or drain.drifted or drain.by_hand


def _hours_over_max_age(run: Timeline) -> float:
    """Return for how long nodes were older than the policy's ``maxAge`` before their drains began."""
    max_age = run.cluster.max_age
    if max_age is None:
        return 0
    hours = 0.0
    for life in run.lives("NodeClaim"):
        deleted = life.first(is_terminating)
        end = run.end_of(life) if deleted is None else deleted.at
        hours += max((end - life[0].at - max_age) / HOUR, 0)
    return hours


def measure(run: Timeline) -> Counter[str]:
    down = list(explained_outages(run))
    seconds = [outage.seconds for outage in down]
    by_cause = {
        name: round(sum(outage.seconds for outage in down if outage.cause is cause))
        for cause, name in OUTAGE_BY_CAUSE.items()
    }
    claims = run.lives("NodeClaim")
    hours = [(run.end_of(life) - life[0].at) / HOUR for life in claims]
    cpus = (int(labels_of(life[-1].obj).get(INSTANCE_CPU, 0)) for life in claims)
    dead = sum(each.accepted for each in run.evictions_without_a_move)
    return Counter(
        {
            OUTAGE: round(sum(seconds)),
            # Faults that wait for an administrator dominate the sum of all outages.
            BRIEF_OUTAGE: round(sum(s for s in seconds if s < 3600)),
            BY_DAY: sum(touches_working_hours(outage.period) for outage in down),
            KILLED: sum(stop.killed for stop in run.stops),
            FORCED: sum(stop.forced for stop in run.stops),
            EXPIRED: sum(drain.expired for drain in run.drains),
            ROTATED: sum(drain.rotated for drain in run.drains),
            REPLACED: sum(map(_was_replaced, run.drains)),
            BY_HAND: sum(drain.by_hand for drain in run.drains),
            EVICTIONS: len(run.stops) + dead,
            DEAD_EVICTIONS: dead,
            NODE_HOURS: round(sum(hours)),
            CPU_HOURS: round(sumprod(cpus, hours)),
            OVER_MAX_AGE: round(_hours_over_max_age(run)),
            RETURNS: sum(move.returned is not None for move in run.moves),
            **by_cause,
        }
    )


def harm_by_workload(run: Timeline) -> dict[str, dict[str, int]]:
    """Return the seconds of outage, the killed Jobs and the forced Pods of each workload that has any."""
    harm: dict[str, Counter[str]] = defaultdict(Counter)
    for app, (start, end) in outages(run):
        harm[app][OUTAGE] += round((end - start).total_seconds())
    for stop in run.stops:
        if stop.killed:
            harm[stop.app][KILLED] += 1
        if stop.forced:
            harm[stop.app][FORCED] += 1
    return {app: dict(counts) for app, counts in harm.items()}
