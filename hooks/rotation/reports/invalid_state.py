"""Reports noderotation's annotations on a NodePool or NodeClaim whose values cannot be parsed.

Each invalid value is logged once and gets one MalformedState Event. This module only reports: the code
that uses an annotation decides how to handle an invalid value.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from hooks import names
from hooks.rotation.model.decision import LogLine, LogValue
from hooks.rotation.model.lane import lane_key
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import claim_event, event_name, pool_event

MAX_QUOTE_LENGTH: Final = 64
"""The maximum number of characters of an invalid value to quote in a log line or an Event."""


def report_invalid_annotations(
    obs: Observation,
) -> tuple[tuple[LogLine, ...], tuple[EmitEvent, ...]]:
    """Return a log line and an Event for each invalid annotation of the NodePool and of its NodeClaims."""
    lines: list[LogLine] = []
    events: list[EmitEvent] = []
    pool, now = obs.pool, obs.now
    for key, text in _invalid_pool_annotations(pool):
        lines.append(_log_line(f"NodePool {pool.name}", key, text))
        events.append(
            pool_event(
                pool, _event_name_for(pool, pool.uid, key, text), *_reason_and_note(key, text), now
            )
        )
    for claim in obs.claims:
        for key, text in _invalid_claim_annotations(claim):
            lines.append(_log_line(f"NodeClaim {claim.name}", key, text, ("nodeclaim", claim.name)))
            name = _event_name_for(pool, claim.uid, key, text)
            events.append(claim_event(claim, name, *_reason_and_note(key, text), now))
    return tuple(lines), tuple(events)


def _event_name_for(pool: Pool, uid: str, key: str, text: str) -> str:
    # An invalid value provides no timestamp for the name. Using the text gives each value its own Event.
    return event_name(pool.uid, uid, Reason.MALFORMED_STATE, key, text)


def _reason_and_note(key: str, text: str) -> tuple[str, str]:
    quoted = repr(text[:MAX_QUOTE_LENGTH])
    note = (
        f"The annotation {key} has the invalid value {quoted}, which can hold up rotations. "
        "Correct or remove the annotation."
    )
    return Reason.MALFORMED_STATE, note


def _log_line(subject: str, key: str, text: str, *extra_fields: tuple[str, LogValue]) -> LogLine:
    fields = (
        *extra_fields,
        ("reason", Reason.MALFORMED_STATE.value),
        ("annotation", key),
        ("value", text[:MAX_QUOTE_LENGTH]),
    )
    about = f"{key} of {subject}"
    return LogLine("malformed state", fields, on_change=True, about=about, warning=True)


def _invalid_pool_annotations(pool: Pool) -> Iterator[tuple[str, str]]:
    lanes = pool.lanes
    stamps = (
        # A freeze annotation with an invalid end time still pauses the NodePool's rotations.
        (names.FREEZE, pool.freeze),
        *((lane_key(lane.number, names.LAST_ROTATION_AT), lane.last_rotation_at) for lane in lanes),
        (names.LAST_FAILURE_AT, pool.last_failure_at),
        *((lane_key(lane.number, names.DRAINING_AT), lane.draining_at) for lane in lanes),
        (names.DUE_BEFORE, pool.due_before),
    )
    for key, value in stamps:
        if isinstance(value, Malformed):
            yield key, value.text
    yield from pool.invalid_records


def _invalid_claim_annotations(claim: Claim) -> Iterator[tuple[str, str]]:
    values = (
        (names.STATE, claim.state),
        (names.STARTED_AT, claim.started_at),
        (names.FAILED_AT, claim.failed_at),
        (names.RETRY_COUNT, claim.retry_count),
    )
    for key, value in values:
        if isinstance(value, Malformed):
            yield key, value.text
