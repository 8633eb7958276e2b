"""State that is there and can't be read: it holds, and says so once.

What each unreadable value makes a pass do is with the reader of that value; here they are only
collected.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from hooks import names
from hooks.rotation.model.decision import Report, Value
from hooks.rotation.model.objects import Claim, Malformed, Observation, Pool
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce
from hooks.rotation.reports.events import about_claim, about_pool, event_name
from hooks.rotation.state.lanes import lanes_of

LONGEST_QUOTE: Final = 64
"""How much of an unreadable value is quoted."""


def malformed(obs: Observation) -> tuple[tuple[Report, ...], tuple[Announce, ...]]:
    """One line and one Event for each unreadable annotation of the pool and of its claims."""
    lines: list[Report] = []
    events: list[Announce] = []
    pool, now = obs.pool, obs.now
    for key, text in _of_pool(pool):
        lines.append(_line(f"NodePool {pool.name}", key, text))
        events.append(about_pool(pool, _name(pool, pool.uid, key, text), *_told(key, text), now))
    for claim in obs.claims:
        for key, text in _of(claim):
            lines.append(_line(f"NodeClaim {claim.name}", key, text, ("nodeclaim", claim.name)))
            name = _name(pool, claim.uid, key, text)
            events.append(about_claim(claim, name, *_told(key, text), now))
    return tuple(lines), tuple(events)


def _name(pool: Pool, uid: str, key: str, text: str) -> str:
    # What can't be read tells no time; another unreadable value is another transition.
    return event_name(pool.uid, uid, Reason.MALFORMED_STATE, key, text)


def _told(key: str, text: str) -> tuple[str, str]:
    quoted = repr(text[:LONGEST_QUOTE])
    return Reason.MALFORMED_STATE, f"annotation {key} is unreadable: {quoted}; mend or remove it"


def _line(of: str, key: str, text: str, *also: tuple[str, Value]) -> Report:
    fields = (
        *also,
        ("reason", Reason.MALFORMED_STATE.value),
        ("annotation", key),
        ("value", text[:LONGEST_QUOTE]),
    )
    about = f"{key} of {of}"
    return Report("malformed state", fields, on_change=True, about=about, warning=True)


def _of_pool(pool: Pool) -> Iterator[tuple[str, str]]:
    lanes = lanes_of(pool)
    stamps = (
        (names.FREEZE, pool.freeze),
        *((names.lane_key(e.lane, names.LAST_ROTATION_AT), e.last_rotation_at) for e in lanes),
        (names.LAST_FAILURE_AT, pool.last_failure_at),
        *((names.lane_key(e.lane, names.DRAINING_AT), e.draining_at) for e in lanes),
        (names.DUE_BEFORE, pool.due_before),
    )
    for key, value in stamps:
        if isinstance(value, Malformed):
            yield key, value.text


def _of(claim: Claim) -> Iterator[tuple[str, str]]:
    values = (
        (names.STATE, claim.state),
        (names.STARTED_AT, claim.started_at),
        (names.FAILED_AT, claim.failed_at),
        (names.RETRY_COUNT, claim.retry_count),
    )
    for key, value in values:
        if isinstance(value, Malformed):
            yield key, value.text
