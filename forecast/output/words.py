"""The words that the terminal and the page share."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta, tzinfo
from typing import TYPE_CHECKING, Final

from forecast.model import causes
from forecast.model.life import Assumptions, Life
from forecast.model.plan import Plan, PoolPlan
from forecast.model.remedies import SHORT_OF_TIME
from hooks.rotation.model.durations import format_people
from hooks.rotation.model.objects import Mode, Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.windows import DAYS
from hooks.rotation.policy.zones import zone

if TYPE_CHECKING:
    from forecast.model.standing import Standing, Underway

EXPIRED, FALLBACK, STAYS = "expired", "fallback", "stays"
_RANKS: Final = {EXPIRED: -2, FALLBACK: -1, STAYS: 1}
_IDLE: Final = {
    Reason.OUTSIDE_WINDOW: "the window is closed",
    Reason.COOLING_DOWN: "cooling down",
    Reason.FAILURE_PAUSE: "pausing after a failed attempt",
    Reason.EXCLUDED: "in an exclusion",
    Reason.NO_CANDIDATE: "the window is open, and no node is to be rotated",
    Reason.ROTATION_STARTED: "a rotation can start",
    Reason.FORCEFUL_FALLBACK: "a fallback can start",
    Reason.ROTATION_COMPLETED: "a rotation has just ended",
}
_TIMED: Final = frozenset(
    {
        Reason.OUTSIDE_WINDOW,
        Reason.COOLING_DOWN,
        Reason.FAILURE_PAUSE,
        Reason.EXCLUDED,
        Reason.FROZEN,
    }
)
_LAST: Final = datetime(9999, 12, 30, tzinfo=UTC)
"""Later times don't exist in every zone."""


@dataclass(slots=True)
class Trouble:
    """Nodes of one pool that have the same thing in their way; ``fate`` is empty where they make it."""

    fate: str
    meaning: str
    advice: str
    tried: Sequence[str] = ()
    nodes: list[tuple[Life, str]] = field(default_factory=list)

    @property
    def title(self) -> str:
        """How many, and what happens to them."""
        what = {EXPIRED: " will expire", FALLBACK: " will go without a successor"}
        return counted(len(self.nodes), "node") + what.get(self.fate, "")


def troubles(pool: PoolPlan) -> list[Trouble]:
    """Misses, fallbacks, and then the other obstacles."""
    found: dict[tuple[str, str], Trouble] = {}
    tried = [f"{r.change}: saves {r.before - r.after} of {r.before}" for r in pool.remedies]
    for life in worst_first(pool.lives):
        if life.cause is not None:
            code = life.cause.code
            key = (fate(life), causes.meaning(code))
            new = Trouble(*key, causes.advice(code), tried if code in SHORT_OF_TIME else ())
            found.setdefault(key, new).nodes.append((life, life.cause.detail))
    for each in pool.obstacles:
        if each.life.cause is None or each.life.cause.code != each.code:
            new = Trouble("", each.meaning, each.advice)
            found.setdefault(("", each.meaning), new).nodes.append((each.life, each.detail))
    return list(found.values())


def fate(life: Life) -> str:
    """What becomes of it, in one word."""
    if life.rotation is None:
        return EXPIRED if life.missed else STAYS
    return FALLBACK if life.rotation.mode is Mode.FALLBACK else life.rotation.mode.value


def worst_first(lives: Iterable[Life]) -> list[Life]:
    """Misses and fallbacks on top; otherwise as they are."""
    return sorted(lives, key=lambda life: _RANKS.get(fate(life), 0))


def reason(life: Life) -> str:
    """Why it goes then, and in that way."""
    cause, rotation = life.cause or life.refusal, life.rotation
    if cause is not None:
        return causes.meaning(cause.code)
    if rotation is None:
        if life.due is not None:
            return "due; its turn comes after this plan"
        return "not due yet" if life.deadline else "never expires"
    parts = [life.trigger.lower()]
    if life.deadline is not None and life.deadline > rotation.start:
        parts.append(f"{roughly(life.deadline - rotation.start)} before its deadline")
    if life.failures:
        parts.append(f"after {counted(len(life.failures), 'failed attempt')}")
    if life.load.held:
        parts.append("drained by force")
    return ", ".join(parts)


def verdict(plan: Plan) -> str:
    """The plan in one sentence."""
    if not plan.lives:
        return "There is no node to plan for"
    fates = Counter(map(fate, plan.lives))
    if fates[EXPIRED]:
        whose = "its" if fates[EXPIRED] == 1 else "their"
        later = sum(life.missed and life.generation > 0 for life in plan.lives)
        among = f" ({counted(later, 'future node')} included)" if later else ""
        return f"{counted(fates[EXPIRED], 'node')} will miss {whose} deadline{among}"
    but = f", but {fates[FALLBACK]} will go without a successor" if fates[FALLBACK] else ""
    return f"No node will miss its deadline in the next {format_people(plan.assumed.span)}{but}"


def sums(plan: Plan) -> str:
    """The plan in figures."""
    fates = Counter(map(fate, plan.lives))
    today = sum(not life.generation for life in plan.lives)
    late = f" ({counted(fates[FALLBACK], 'fallback')})" if fates[FALLBACK] else ""
    return (
        f"{counted(today, 'node')} in {counted(len(plan.pools), 'NodePool')}; "
        f"{counted(len(plan.lives) - fates[EXPIRED] - fates[STAYS], 'rotation')}{late}"
        f" in the {format_people(plan.assumed.span)} from {plan.now:%a %Y-%m-%d %H:%M} UTC"
    )


def assumed_for(pool: PoolPlan, assumed: Assumptions) -> str:
    """The durations that a pool is planned with."""
    policy = pool.policy
    if policy is None:
        return "no policy governs it"
    drain = assumed.drain_time(policy, pool.pool.termination_grace_period)
    failing = f"; {assumed.failure_rate * 100:g} % of the attempts fail (seed {assumed.seed})"
    return (
        f"{counted(policy.parallelism, 'node')} at a time, "
        f"assuming {format_people(assumed.surge_time(policy))} for a new node and "
        f"{format_people(drain)} for a drain, then {format_people(policy.cooldown_after)} cooldown"
        + (failing if assumed.failure_rate else "")
    )


def windows_of(policy: Policy) -> Iterator[str]:
    """Each window as it was written, in its own zone."""
    for window in policy.windows:
        days = ", ".join(DAYS[day] for day in sorted(window.days))
        hours = "-".join(f"{at // 60:02}:{at % 60:02}" for at in (window.start, window.end))
        yield f"{'daily' if len(window.days) == len(DAYS) else days} {hours} {window.timezone}"


def doing(pool: Standing, place: tzinfo) -> str:
    """What a pool does now, or what it waits for."""
    if pool.rotations:
        text = f"{counted(len(pool.rotations), 'rotation')} in flight"
    else:
        text = _IDLE.get(pool.reason) or causes.meaning(pool.reason)
    if pool.reason in _TIMED and pool.next_edge is not None and not pool.rotations:
        text += f" until {local(pool.next_edge, place, '%a %d %b %H:%M')}"
    return f"{text} ({pool.detail})" if pool.detail else text


def underway(each: Underway) -> str:
    """A rotation in flight, in one line."""
    flight = each.flight
    bound = "without a bound" if each.bound is None else f"of at most {format_people(each.bound)}"
    none = "no successor yet" if flight.deleted is None else "no new node"
    successor = none if flight.successor is None else f"successor {flight.successor.name}"
    if flight.lane.mode is not Mode.SURGE:
        successor = f"no successor first ({flight.lane.mode})"
    return f"{flight.claim.name}: {each.phase.lower()} {roughly(each.elapsed)} {bound}, {successor}"


def zone_of(policy: Policy | None) -> tzinfo:
    """The zone in which a pool's times are told: that of its first window."""
    return zone(policy.windows[0].timezone) if policy is not None and policy.windows else UTC


def local(at: datetime | None, place: tzinfo, form: str = "%a %Y-%m-%d %H:%M %Z") -> str:
    """A time as a clock there shows it."""
    if at is None:
        return "-"
    return (at.astimezone(place) if at.year > 1 and at < _LAST else at).strftime(form)


def roughly(span: timedelta) -> str:
    """A duration in its two largest units."""
    unit = 3600 if span >= timedelta(days=1) else 60 if span >= timedelta(hours=1) else 1
    return format_people(span - span % timedelta(seconds=unit))


def counted(number: int, what: str) -> str:
    """A number with its noun."""
    return f"{number:,} {what}" + ("" if number == 1 else "s")


def printable(text: str) -> str:
    """Text of the cluster can neither steer a terminal nor begin a line of its own."""
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else ascii(char)[1:-1] for char in text)
