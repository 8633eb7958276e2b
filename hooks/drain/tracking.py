"""Determines whether a Deployment's rollout request is absent, invalid, active or timed out.

The eviction webhook requests a rollout by writing the current time to the ``restarted-at`` annotation.
This module also validates the ``rollout-timeout`` annotation. It compares parsed times, never strings;
:mod:`hooks.protocol` does the parsing.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum
from typing import Final

from hooks import names
from hooks.drain.model import Deployment, DrainContext
from hooks.drain.writes import Code, Finding
from hooks.rotation.model.durations import MAX_CLOCK_SKEW, format_go_duration
from hooks.rotation.model.parsed import Malformed

MAX_ROLLOUT_TIMEOUT: Final = timedelta(days=1)
"""The maximum for a Deployment's ``rollout-timeout`` annotation. The global setting has the same limit."""
_MAX_QUOTE_LENGTH: Final = 64
"""How many characters of an annotation value a message quotes. A value can be up to 256 KiB long."""
_REMOVAL: Final = (
    "so noderotation removes the annotation. The next eviction attempt can request a new rollout."
)


class State(Enum):
    """The state of the eviction webhook's request for a rollout: absent, invalid, active or timed out.

    The request is stored in the Deployment's ``restarted-at`` annotation.
    """

    NONE = "none"
    UNUSABLE = "unusable"
    """The annotation cannot be parsed or is too far in the future, so the request would never time out."""
    LIVE = "live"
    TIMED_OUT = "timed out"


@dataclass(frozen=True, slots=True)
class Tracking:
    """The eviction webhook's request for a rollout of a Deployment, with its state and its time limit."""

    state: State
    # When the request was made. `since` and `until` are only set in the states LIVE and TIMED_OUT.
    since: datetime | None = None
    until: datetime | None = None
    """When the rollout request times out. From then on, evictions are no longer denied."""

    @property
    def stamp(self) -> str:
        """When the request was made, as an RFC 3339 string, or "" if the request is absent or invalid."""
        return format_stamp(self.since) if self.since else ""


def tracking_of(deployment: Deployment, terms: DrainContext) -> Tracking:
    """Return the state and time limit of the eviction webhook's request to roll out the Deployment."""
    since = deployment.restarted_at
    if since is None:
        return Tracking(State.NONE)
    if isinstance(since, Malformed) or since - terms.now > MAX_CLOCK_SKEW:
        return Tracking(State.UNUSABLE)
    timeout = timeout_of(deployment, terms)
    is_over = terms.now - since >= timeout
    return Tracking(State.TIMED_OUT if is_over else State.LIVE, since, since + timeout)


def timeout_of(deployment: Deployment, terms: DrainContext) -> timedelta:
    """Return the maximum time for which the webhook denies the eviction of this Deployment's Pod."""
    # A positive `rollout-timeout` annotation overrides the global setting, up to 24 hours.
    override = deployment.rollout_timeout
    if isinstance(override, timedelta) and override > timedelta(0):
        return min(override, MAX_ROLLOUT_TIMEOUT)
    return terms.rollout_timeout


def validate_annotations(deployment: Deployment, terms: DrainContext) -> tuple[Finding, ...]:
    """Return the problems with the Deployment's ``rollout-timeout`` and ``restarted-at`` annotations.

    These problems are only reported. They never block a drain.
    """
    findings = []
    override, effective = deployment.rollout_timeout, timeout_of(deployment, terms)
    if override is not None and override != effective:
        text = override.text if isinstance(override, Malformed) else format_go_duration(override)
        is_too_long = isinstance(override, timedelta) and override > MAX_ROLLOUT_TIMEOUT
        problem = "longer than 24h" if is_too_long else "not a positive duration such as 15m"
        message = (
            f"The annotation {names.DRAIN_ROLLOUT_TIMEOUT} ({_quoted(text)}) is {problem}. noderotation"
            f" uses a timeout of {format_go_duration(effective)} instead."
        )
        findings.append(Finding(Code.TIMEOUT_INVALID, message))
    since = deployment.restarted_at
    if isinstance(since, Malformed):
        message = (
            f"The annotation {names.DRAIN_RESTARTED_AT} ({_quoted(since.text)}) is not a valid "
            f"time, {_REMOVAL}"
        )
        findings.append(Finding(Code.TRACKING_UNREADABLE, message))
    elif since is not None and since - terms.now > MAX_CLOCK_SKEW:
        message = (
            f"The annotation {names.DRAIN_RESTARTED_AT} ({format_stamp(since)}) is too far ahead "
            f"of the current time ({format_stamp(terms.now)}), {_REMOVAL}"
        )
        findings.append(Finding(Code.TRACKING_AHEAD, message))
    return tuple(findings)


def format_stamp(moment: datetime) -> str:
    """Return a UTC time as an RFC 3339 string that parses back to exactly the same time."""
    return f"{moment.replace(tzinfo=None).isoformat()}Z"


def _quoted(text: str) -> str:
    return repr(text if len(text) <= _MAX_QUOTE_LENGTH else f"{text[:_MAX_QUOTE_LENGTH]}...")
