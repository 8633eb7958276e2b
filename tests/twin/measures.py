"""Measures what one run has cost the workloads, and compares the sums over many clusters."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from datetime import datetime

from simulator.cluster.objects import namespace_of, uid_of
from tests.twin.clusters import DAY, HOUR, Period
from tests.twin.timeline import NEEDS, Timeline, is_serving

OUTAGE, BY_DAY, KILLED = "Seconds of outage", "Outages in working hours", "Killed Jobs"
FORCED, REPLACED, EXPIRED = "Forced Pods", "Replaced nodes", "Expired nodes"
ROTATED = "Rotated nodes"


def outages(run: Timeline) -> Iterator[tuple[str, Period]]:
    """Yield each period in which a workload that had been up had fewer Ready Pods than it needs."""
    needs = {app: int(number) for app, number in run.declared(NEEDS).items()}
    serving: dict[str, set[str]] = defaultdict(set)
    down: dict[str, datetime] = {}
    for change in run.changes:
        if change.resource.kind != "Pod" or (app := namespace_of(change.obj)) not in needs:
            continue
        was_up = len(serving[app]) >= needs[app]
        serving[app].discard(uid_of(change.obj))
        if change.type != "DELETED" and is_serving(change.obj):
            serving[app].add(uid_of(change.obj))
        if len(serving[app]) < needs[app]:
            down |= {app: change.at} if was_up else {}
        elif (since := down.pop(app, change.at)) < change.at:
            yield app, Period(since, change.at)
    yield from ((app, Period(since, run.cluster.end)) for app, since in down.items())


def touches_working_hours(period: Period) -> bool:
    """Return whether a part of the period is between 08:00 and 18:00 from Monday to Friday."""
    first = period.start.replace(hour=8, minute=0, second=0, microsecond=0)
    mornings = (first + n * DAY for n in range(4))
    return any(
        at.weekday() < 5 and at < period.end and period.start < at + 10 * HOUR for at in mornings
    )


def measure(run: Timeline) -> Counter[str]:
    down = [period for _, period in outages(run)]
    seconds = [(end - start).total_seconds() for start, end in down]
    hours = sum((run.end_of(life) - life[0].at) / HOUR for life in run.lives("NodeClaim"))
    return Counter(
        {
            OUTAGE: round(sum(seconds)),
            # Faults that wait for an administrator dominate the sum of all outages.
            "Seconds in outages of less than an hour": round(sum(s for s in seconds if s < 3600)),
            BY_DAY: sum(map(touches_working_hours, down)),
            KILLED: sum(stop.killed for stop in run.stops),
            FORCED: sum(stop.forced for stop in run.stops),
            EXPIRED: sum(drain.expired for drain in run.drains),
            ROTATED: sum(drain.rotated for drain in run.drains),
            REPLACED: sum(drain.rotated or drain.expired for drain in run.drains),
            "Evictions": len(run.stops),
            "Node-hours": round(hours),
        }
    )


def missed_targets(ours: Counter[str], alone: Counter[str]) -> Iterator[str]:
    """Yield each sum in which noderotation does not beat Karpenter alone as promised."""
    for name in (OUTAGE, BY_DAY, KILLED):
        if ours[name] >= alone[name]:
            yield f"{name}: {ours[name]} is not below {alone[name]}"
    if ours[FORCED] * alone[REPLACED] > alone[FORCED] * ours[REPLACED]:
        yield "noderotation has more forced Pods for each replaced node"
