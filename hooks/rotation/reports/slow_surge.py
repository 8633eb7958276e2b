"""Reports why a rotation is still waiting for its successor.

The cause is logged at once. A Warning Event is emitted only if the cause is unusual, or if the wait has
lasted longer than expected.
"""

from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.checks.may_start.workload_checks import usual_surge_time
from hooks.rotation.checks.may_write.new_nodes import explain_new_node
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import LogLine
from hooks.rotation.model.durations import add_clamped, format_go_duration, format_timestamp
from hooks.rotation.model.nodes import has_uid
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.reason_traits import On
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.policy.schedule import (
    PLACEHOLDER_CREATION_TIMEOUT,
)
from hooks.rotation.reports.events import attempt_event, with_period

NOT_CREATED_HINT: Final = (
    "Check the NodePool's SyncError Events for a rejection by a ResourceQuota, a LimitRange or"
    " an admission policy"
)


def advise_on_rejection(rejection: str) -> str:
    """Return what to do about a missing placeholder Pod. ``rejection`` is the API server's message, or ""."""
    if not rejection:
        return NOT_CREATED_HINT
    return (
        f"The API server rejected the Pod: {with_period(rejection)} Change that quota or policy to allow"
        " the Pod. If the Pod lacks a label or an annotation, set NODEROTATION_PLACEHOLDER_LABELS or"
        " NODEROTATION_PLACEHOLDER_ANNOTATIONS"
    )


def warning_starts_at(rotation: GovernedRotation, why: Reason, began: datetime) -> datetime:
    """Return the time from which a rotation's wait for its new node deserves a Warning Event.

    ``why`` is the cause of the wait. A cause that is normal at first, such as a node that is still starting,
    gets a grace period. For any other cause the result is ``began``, the start of the rotation attempt.
    """
    if not why.traits.emits(On.SLOW_SURGE):
        return began
    # Every new node needs time to be provisioned and to lose its startup taints, and a workload can lack a
    # Pod for a moment. The delay is at most half of readyTimeout, so that an administrator can act before
    # the attempt fails.
    usual = usual_surge_time(rotation.policy)
    # A pre-pull or a deregistration that has begun extends the attempt, and so postpones the Warning.
    extension = rotation.time_limit - rotation.policy.ready_timeout
    return add_clamped(began, min(usual, rotation.policy.ready_timeout / 2) + extension)


def explain_slow_surge(
    rotation: GovernedRotation, why: Reason, detail: str, began: datetime
) -> tuple[Reason, str]:
    """Return the reason and the detail of a wait, naming what the new node lacks if it is slow to start."""
    if rotation.now < warning_starts_at(rotation, Reason.SURGE_UNSCHEDULABLE, began):
        return why, detail
    if why is Reason.SURGE_PENDING and rotation.host is not None and not rotation.host.ready:
        why = Reason.HOST_NOT_READY
    is_starting = why in {
        Reason.SURGE_UNSCHEDULABLE,
        Reason.HOST_NOT_READY,
        Reason.HOST_NOT_INITIALIZED,
    }
    is_bound = rotation.host is not None and not rotation.placeholder_is_running
    if is_starting or (why is Reason.SURGE_PENDING and is_bound):
        detail = (
            explain_new_node(rotation.view.obs, rotation.brief_reader, rotation.claim) or detail
        )
    return why, detail


def report_surge_wait(
    rotation: GovernedRotation, why: Reason, detail: str, began: datetime
) -> tuple[tuple[LogLine, ...], tuple[EmitEvent, ...]]:
    """Return the log lines and Events that explain why a rotation is still waiting for its new node.

    ``why`` is the cause of the wait, and ``began`` is the start of the rotation attempt.
    """
    claim = replace(rotation.claim, started_at=began)
    now = rotation.now
    pod = rotation.view.pod
    warning = why.traits.event is not None and now >= warning_starts_at(rotation, why, began)
    if why is Reason.SURGE_NOT_CREATED:
        hint = advise_on_rejection(detail)
        line = LogLine("placeholder not created", (("hint", hint),), warning=True)
        timeout = "" if detail else f" within {format_go_duration(PLACEHOLDER_CREATION_TIMEOUT)}"
        detail = (
            "The rotation cannot get a successor. The placeholder Pod that makes "
            f"Karpenter provision the node has not been created{timeout}. {hint}"
        )
    elif why is Reason.SURGE_UNSCHEDULABLE and pod is not None:
        warning = warning and _is_still_unscheduled(rotation, pod)
        message = next((m for kind, _, m in pod.conditions if kind == "PodScheduled"), "")
        line = LogLine(
            "placeholder unschedulable",
            (("message", message),),
            change_key=str(warning),
            warning=warning,
        )
        quote = f" The scheduler reports: {with_period(message)}" if message else ""
        detail = (
            f"The rotation is waiting for its successor. {detail}.{quote}"
            if detail
            else (
                f"There is no successor yet. Pod {pod.name}, which noderotation created to "
                f"make Karpenter provision that node, cannot be scheduled.{quote} Check that Pod's "
                "Events and Karpenter's log to see why no node is provisioned"
            )
        )
    # A failed pre-pull has its own Event, and only an outdated request still waits after it.
    elif (detail and why is not Reason.PRE_PULL_FAILED) or why is Reason.FROZEN:
        detail = detail or f"The rotation is paused by the NodePool's {names.FREEZE} annotation"
        line = LogLine(
            "surge held", (("detail", detail),), change_key=f"{detail} {warning}", warning=warning
        )
    else:
        return (), ()
    # Log the line again for each attempt, just as each attempt gets its own Event.
    attempt = f"{claim.uid} {format_timestamp(began)}"
    line = replace(line, on_change=True, about=attempt)
    note = with_period(detail)
    return (line,), (attempt_event(rotation.pool, claim, why, note, now),) if warning else ()


def _is_still_unscheduled(rotation: GovernedRotation, pod: Pod) -> bool:
    """Read ``pod`` from the API server again, and return whether the Pod is still unscheduled."""
    # `pod` comes from Metacontroller's request, which may be stale. A fresh read avoids a warning about a
    # rotation that has gone well. If the read fails, `pod` is used.
    current_pod: Pod | None = pod
    with suppress(ReadError):
        current_pod = rotation.reader.briefly().placeholder(pod.name)
    return has_uid(current_pod, pod.uid) and not current_pod.node_name
