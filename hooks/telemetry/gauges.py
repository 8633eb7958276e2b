"""Converts the state of a NodePool into the numbers that its Prometheus gauges export.

Durations become seconds, times become Unix timestamps, and booleans become 0 or 1.
"""

from __future__ import annotations

from datetime import datetime
from math import inf

from hooks.rotation.model.decision import PoolGauges
from hooks.rotation.model.objects import Malformed, ParsedTime
from hooks.telemetry import definitions
from hooks.telemetry.definitions import Metric


def gauge_values_of(figures: PoolGauges) -> dict[Metric, float]:
    """Return a number for each Prometheus gauge of a NodePool, taken from the fields of ``figures``."""
    return {
        definitions.CANDIDATES: figures.candidates,
        definitions.IN_PROGRESS: figures.in_progress,
        definitions.WINDOW_ACTIVE: figures.window_active,
        definitions.CONFLICT: figures.conflict,
        definitions.FREEZE_UNTIL: _unix_timestamp(figures.freeze_until),
        definitions.AGE_THRESHOLD: figures.age_threshold.total_seconds(),
        definitions.CHANCES: figures.chances,
        definitions.CAPACITY: figures.capacity,
        definitions.ROTATION_TIME_ESTIMATE: figures.expected_rotation_time.total_seconds(),
        definitions.ROTATION_TIME_BOUND: figures.max_rotation_time.total_seconds(),
        definitions.WINDOW_PERIOD: figures.period.total_seconds(),
        definitions.SHORT_LEAD: figures.short_lead,
        definitions.DRAIN_STUCK: figures.drain_stuck,
        definitions.RETRY_COUNT: figures.retry_count,
        definitions.NEXT_WINDOW: _unix_timestamp(figures.next_window),
        definitions.DEADLINE_SLACK: figures.slack.total_seconds(),
    }


def _unix_timestamp(stamp: ParsedTime) -> float:
    """Return a time as a Unix timestamp, 0 if it is not set, or infinity if it could not be parsed."""
    if isinstance(stamp, Malformed):
        # A user can pause (freeze) a NodePool's rotations until a given time. If that time is
        # invalid, the pause never ends, which the gauge shows as infinity.
        return inf
    return stamp.timestamp() if isinstance(stamp, datetime) else 0.0
