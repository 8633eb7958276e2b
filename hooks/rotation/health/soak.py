"""Defines the soak: a Pod has soaked when it has been healthy without a break for long enough.

The move, the verification, the proof of a revision and the end of a halt all use this definition.
"""

from collections.abc import Iterable
from datetime import datetime, timedelta

from hooks.rotation.model.durations import ALWAYS, NEVER, add_clamped
from hooks.rotation.model.verdicts import Cause, Sign, Verdict


def soak_end(verdicts: Iterable[Verdict], soak: timedelta) -> datetime:
    """Return when all Pods will have soaked, or NEVER if one is not healthy. A relapse restarts the soak."""
    ends = (add_clamped(each.since, soak) if each.is_healthy else NEVER for each in verdicts)
    return max(ends, default=ALWAYS)


def has_relapsed(verdict: Verdict, recovered: datetime | None) -> bool:
    """Return whether the Pod's health has had a break. All Pods were healthy at the time ``recovered``."""
    if verdict.cause is Cause.WORKLOAD:
        return False
    # A Pod that an autoscaler or a rollout has created since then may only be starting.
    if recovered is None or verdict.pod.is_newer(recovered):
        return verdict.sign in {Sign.RELAPSED, Sign.CRASHING}
    # A short break can fall between two syncs.
    return not verdict.is_healthy or verdict.since > recovered
