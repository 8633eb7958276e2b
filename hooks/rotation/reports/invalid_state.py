"""Reports noderotation's annotations on a NodePool or NodeClaim whose values cannot be parsed.

Each invalid value is logged once and gets one MalformedState Event. This module only reports: the code
that uses an annotation decides how to handle an invalid value.
"""

from collections.abc import Iterator
from typing import Final

from hooks import names
from hooks.rotation.model.decision import LogLine, Upkeep
from hooks.rotation.model.lane import lane_key
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.shares import EVERYTHING
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import event_about, event_name

MAX_QUOTE_LENGTH: Final = 64
"""The maximum number of characters of an invalid value to quote in a log line or an Event."""


def report_invalid_annotations(obs: Observation) -> Upkeep:
    """Return a log line and an Event for each invalid annotation of the NodePool and of its NodeClaims."""
    found: list[tuple[Pool | Claim, str, str]] = [
        (obs.pool, key, text) for key, text in _invalid_pool_annotations(obs.pool)
    ]
    found += ((claim, key, text) for claim in obs.claims for key, text in claim.invalid_values)
    return Upkeep(
        reports=tuple(_log_line(*each) for each in found),
        events=tuple(_event(obs, *each) for each in found),
    )


def _event(obs: Observation, subject: Pool | Claim, key: str, text: str) -> EmitEvent:
    # An invalid value provides no timestamp for the name. Using the text gives each value its own Event.
    name = event_name(obs.pool.uid, subject.uid, Reason.MALFORMED_STATE, key, text)
    quoted = repr(text[:MAX_QUOTE_LENGTH])
    note = (
        f"The annotation {key} has the invalid value {quoted}, which can hold up rotations. "
        "Correct or remove the annotation."
    )
    return event_about(subject, name, Reason.MALFORMED_STATE, note, obs.now)


def _log_line(subject: Pool | Claim, key: str, text: str) -> LogLine:
    is_claim = isinstance(subject, Claim)
    fields = (
        *([("nodeclaim", subject.name)] if is_claim else []),
        ("reason", Reason.MALFORMED_STATE.value),
        ("annotation", key),
        ("value", text[:MAX_QUOTE_LENGTH]),
    )
    about = f"{key} of {'NodeClaim' if is_claim else 'NodePool'} {subject.name}"
    return LogLine("malformed state", fields, on_change=True, about=about, warning=True)


def _invalid_pool_annotations(pool: Pool) -> Iterator[tuple[str, str]]:
    yield from pool.invalid_values
    yield from pool.invalid_records
    for lane in pool.lanes:
        yield from ((lane_key(lane.number, key), text) for key, text in lane.invalid_values)
        reservations = (
            (names.WORKLOADS, lane.workloads),
            (names.LAST_WORKLOADS, lane.last_workloads),
            (names.WAITING, lane.waiting or frozenset()),
        )
        for key, entries in reservations:
            if EVERYTHING in entries:
                yield lane_key(lane.number, key), ",".join(sorted(entries - {EVERYTHING}))
