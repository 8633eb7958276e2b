"""Finds the Pods that Karpenter deletes without an eviction, so that an Event and the record can name them.

Karpenter deletes each Pod that is still on a draining node so early that the Pod's own grace period ends
with the node's ``terminationGracePeriod``. Such a Pod can be gone within a second, so a sync looks at the
node just before that time.
"""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks import names
from hooks.rotation.checks.may_move.drain_blockers import pods_to_drain
from hooks.rotation.context import Rotation, View
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.durations import NEVER, ZERO, add_clamped, format_go_duration
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.writes import EmitEvent, Notice
from hooks.rotation.policy.schedule import duration_or_none, grace_of
from hooks.rotation.reports.events import event_about, event_name
from hooks.rotation.state.annotations import Changes
from hooks.rotation.successor.pod_requests import is_disrupted

_USUAL_GRACE: Final = timedelta(seconds=30)
"""The default of a Pod's ``terminationGracePeriodSeconds``."""
_LAST_LOOK: Final = timedelta(seconds=5)
"""How long before its forced deletion a Pod that has not been evicted counts as forced."""
_ROUNDING: Final = timedelta(seconds=2)
"""By how much a forced Pod's ``deletionTimestamp`` can be early, because all times are whole seconds."""


class ForcedPods(NamedTuple):
    """The Pods that are being forced now, as ``namespace/name``, and when to look for the next ones."""

    keys: tuple[str, ...] = ()
    next_look: datetime | None = None


def record_longest_grace(rotation: Rotation) -> Changes:
    """Return the NodeClaim annotation that tells later syncs to look at the node earlier than usual."""
    longest = max((pod.grace for pod in _pods_at_risk(rotation)), default=ZERO)
    return {names.LONGEST_GRACE: format_go_duration(longest)} if longest > _USUAL_GRACE else {}


def watch_for_forced_pods(rotation: Rotation, since: datetime) -> ForcedPods:
    """Return :func:`find_forced_pods`, but read nothing before Karpenter can force the first Pod."""
    longest = duration_or_none(rotation.claim.longest_grace) or _USUAL_GRACE
    first_look = _last_look(rotation.claim, since, longest)
    if rotation.now < first_look:
        return ForcedPods(next_look=first_look)
    return find_forced_pods(rotation, since)


def find_forced_pods(rotation: Rotation, since: datetime) -> ForcedPods:
    """Return the Pods that Karpenter is forcing off the old node, whose drain began at ``since``."""
    claim = rotation.claim
    deadline = add_clamped(since, grace_of(claim))
    forced = []
    later = []
    for pod in _pods_at_risk(rotation):
        last_look = _last_look(claim, since, pod.grace)
        if pod.deleting:
            # A forced Pod was not evicted, and has until the node's deadline to stop.
            was_evicted = any(kind == "DisruptionTarget" for kind, _, _ in pod.conditions)
            if not was_evicted and deadline - pod.ends_by <= _ROUNDING:
                forced.append(pod.key)
        elif rotation.now >= last_look:
            forced.append(pod.key)
        else:
            later.append(last_look)
    return ForcedPods(tuple(forced), min(later, default=None))


def forced_pods_events(view: View, decision: Decision) -> tuple[EmitEvent, ...]:
    """Return the Warning about the decision's forced Pods. A node gets one, which names its first Pods."""
    if not decision.forced_pods or view.claim is None:
        return ()
    claim = view.claim
    note = (
        f"Karpenter force-deletes these Pods on Node {claim.node_name} without an eviction, because the"
        f" node's terminationGracePeriod is running out: {format_name_list(decision.forced_pods)}."
    )
    deadline = add_clamped(claim.drain_start(view.now), grace_of(claim))
    name = event_name(claim.uid, names.PODS_FORCED)
    event = event_about(claim, name, names.PODS_FORCED, note, view.now)
    advice = (
        "Check that the workloads have recovered, and what has blocked the eviction. `noderotation history"
        f" --node {claim.name}` lists all forced Pods."
    )
    title = f"Pods were forced in NodePool {view.pool.name}"
    return (replace(event, notice=Notice(title, advice, deadline, keeps_advice=True)),)


def _pods_at_risk(rotation: Rotation) -> list[Pod]:
    """Return the old node's workload Pods, or none if nothing forces them or they cannot be read."""
    if duration_or_none(rotation.claim.termination_grace_period) is None:
        return []
    try:
        pods = pods_to_drain(rotation.brief_reader.pods_on(rotation.claim.node_name))
    except ReadError:
        return []
    return [pod for pod in pods if is_disrupted(replace(pod, deleting=False))]


def _last_look(claim: Claim, since: datetime, pod_grace: timedelta) -> datetime:
    """Return from when a Pod with this grace period counts as forced, unless it has been evicted."""
    grace = duration_or_none(claim.termination_grace_period)
    if grace is None:
        return NEVER
    # If the whole wait is short, a Pod may just not have had its turn to be evicted yet.
    wait = max(grace - pod_grace, ZERO)
    return add_clamped(since, wait - min(_LAST_LOOK, wait / 4))
