"""Checks that rotations began inside the maintenance windows of the NodePool's policy.

The check compares the local time in each window's time zone. It accepts a window of any policy that selects
the NodePool, and ignores exclusions. On the two nights a year when clocks change, it may be an hour off.
"""

import json
import re
from datetime import datetime, time, timedelta
from zoneinfo import ZoneInfo

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.queries import anchors, policies_of
from noderotation.simulator.verdict.times import DAYS, SLACK, UNTIMED

_CLOCK = re.compile(r"(?:[01][0-9]|2[0-3]):[0-5][0-9]|24:00")


def parse_clock(text: str) -> timedelta:
    """Return a time of day as the time since midnight. Raise ValueError if the text is invalid."""
    if not _CLOCK.fullmatch(text):
        raise ValueError(f"{text!r} is not a valid time of day")
    hours, minutes = text.split(":")
    return timedelta(hours=int(hours), minutes=int(minutes))


def inside_the_windows(case: Case) -> list[str]:
    """Check that each rotation begins during a window of a policy that selects the NodePool.

    Only a user's ``rotate --now`` needs no window. A node with dead Pods waits like any other.
    """
    if case.clock is None:
        return [UNTIMED] if case.rotations else []
    found: list[str] = []
    for moment in filter(case.is_pool, case.moments()):
        change = moment.change
        begun = anchors(change.object).items() - anchors(moment.before).items()
        anchor = ", ".join(claim for _, claim in sorted(begun))
        if not begun:
            continue
        policies = policies_of(moment.world, change.object)
        at = case.clock.of(change)
        if not policies:
            found.append(f"the rotation of {anchor} began although no policy selects the NodePool")
        elif not any(is_open(policy, at) for policy in policies) and not all(
            is_requested_now(change.object, claim, at) for _, claim in begun
        ):
            found.append(
                f"the rotation of {anchor} began at {at:%a %Y-%m-%d %H:%M:%S} UTC, outside every window"
            )
    return found


def is_requested_now(pool: Object, claim: str, at: datetime) -> bool:
    """Return whether ``noderotation rotate --now`` had opened a window for the NodeClaim."""
    try:
        request = json.loads(pool["metadata"]["annotations"]["noderotation.io/rotate-now"])
        since, until = (datetime.fromisoformat(request[key]) for key in ("since", "until"))
        is_short = until - since <= timedelta(days=1)
        return is_short and since - SLACK <= at <= until + SLACK and claim in request["claims"]
    except KeyError, TypeError, ValueError:
        return False


def is_open(policy: Object, at: datetime) -> bool:
    """Return whether one of the policy's windows is open, allowing for the clock's whole seconds."""
    windows = policy["spec"].get("maintenanceWindows", ())
    return any(_is_open(window, at) or _is_open(window, at + SLACK) for window in windows)


def _is_open(window: Object, at: datetime) -> bool:
    local = at.astimezone(ZoneInfo(window["timezone"])).replace(tzinfo=None)
    start, end = parse_clock(window["start"]), parse_clock(window["end"])
    if end <= start:
        end += timedelta(days=1)
    for days_ago in (0, 1):
        day = local.date() - timedelta(days=days_ago)
        midnight = datetime.combine(day, time())
        is_listed = DAYS[day.weekday()] in window["days"]
        if is_listed and midnight + start <= local < midnight + end:
            return True
    return False
