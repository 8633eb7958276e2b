"""What is told of a surge that waits: a line at once, a Warning only when it isn't normal any more."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import Report
from hooks.rotation.model.durations import format_go, format_stamp, shifted
from hooks.rotation.model.objects import Pod
from hooks.rotation.model.reader import Unanswered
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce
from hooks.rotation.policy.schedule import NOT_CREATED_AFTER, USUAL_PROVISIONING
from hooks.rotation.reports.events import of_attempt

_NORMAL_AT_FIRST: Final = frozenset({Reason.SURGE_UNSCHEDULABLE, Reason.POD_DOES_NOT_FIT})
"""Each new node takes its time to come, and to lose the taints of its beginning."""
_HINT: Final = "see the SyncError Events of the NodePool (quota, LimitRange, admission)"


def unusual_from(rotation: GovernedRotation, why: Reason, began: datetime) -> datetime:
    """From when waiting for this reason is worth a Warning; in time for somebody to act."""
    hands_over = why is Reason.DRAIN_CANNOT_END and rotation.awaits_handover
    if why not in _NORMAL_AT_FIRST and not hands_over:
        return began
    usual = rotation.policy.provisioning_estimate or USUAL_PROVISIONING
    return shifted(began, min(usual, rotation.policy.ready_timeout / 2))


def delays(
    rotation: GovernedRotation, why: Reason, detail: str, began: datetime
) -> tuple[tuple[Report, ...], tuple[Announce, ...]]:
    """Why the surge doesn't get on: a line on change, an Event once an attempt."""
    claim, now, pod = replace(rotation.claim, started_at=began), rotation.now, rotation.view.pod
    warning = why in names.EVENTS and now >= unusual_from(rotation, why, began)
    if why is Reason.SURGE_NOT_CREATED:
        line = Report("placeholder not created", (("hint", _HINT),), warning=True)
        detail = f"no placeholder {format_go(NOT_CREATED_AFTER)} after it was asked for: {_HINT}"
    elif why is Reason.SURGE_UNSCHEDULABLE and pod is not None:
        warning = warning and _still_waits(rotation, pod)
        message = next((m for kind, _, m in pod.conditions if kind == "PodScheduled"), "")
        line = Report(
            "placeholder unschedulable",
            (("message", message),),
            level=str(warning),
            warning=warning,
        )
        detail = message or "no node has room for it"
    elif detail or why is Reason.FROZEN:
        detail = detail or f"{names.FREEZE} on the NodePool"
        line = Report(
            "surge held", (("detail", detail),), level=f"{detail} {warning}", warning=warning
        )
    else:
        return (), ()
    # Each attempt has its own, as each has an Event of its own.
    attempt = f"{claim.uid} {format_stamp(began)}"
    line = replace(line, on_change=True, about=attempt)
    return (line,), (of_attempt(rotation.pool, claim, why, detail, now),) if warning else ()


def _still_waits(rotation: GovernedRotation, pod: Pod) -> bool:
    """Read live: an old request that comes again must not warn of a surge that has gone well."""
    live: Pod | None = pod
    with suppress(Unanswered):
        live = rotation.reader.briefly().placeholder(pod.name)
    return live is not None and live.uid == pod.uid and not live.node_name
