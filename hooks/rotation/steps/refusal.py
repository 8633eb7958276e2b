"""Decide what happens when admission control or RBAC refuses a write to a Node or a NodeClaim.

Every refusal is quoted in a Warning Event. What follows depends on what the write was for:

- A write that advances a rotation stops the sync, and the rotation is aborted. The usual rollback follows,
  which does not count an abort as a lack of capacity.
- Any other write cleans up or records a result. It is skipped, so that the rest of the cleanup happens.
  :mod:`hooks.rotation.cleanup.orphans` repeats it in later syncs.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.context import Rotation, View
from hooks.rotation.model.blockers import NodeCheckResult, StartBlocker
from hooks.rotation.model.closing import ClosingCheck
from hooks.rotation.model.decision import ADVANCING_STEPS, Decision, LogLine, Step
from hooks.rotation.model.durations import format_timestamp, known
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import (
    CloseNode,
    DeleteRotatedClaim,
    DeregisterNode,
    EmitEvent,
    EvictPods,
    HoldNode,
    PatchClaim,
    ProtectNode,
    RefusedWrite,
    ReopenNode,
    RestorePod,
    UndoRestarts,
    Write,
)
from hooks.rotation.reports.events import event_about, event_name, with_period
from hooks.rotation.selection.closing_checks import cache_key
from hooks.rotation.state.annotations import clear_rotation, with_lane_keys
from hooks.rotation.steps.protect import release

_ESSENTIAL_STEPS: Final = ADVANCING_STEPS | {Step.STEP_BACK}
"""The steps whose writes must succeed for a rotation to continue."""
_CONSEQUENCES: Final[Mapping[type, str]] = {
    CloseNode: "The Node stays open to new Pods.",
    HoldNode: "Karpenter may replace the Drifted Node at any hour, or the Node may keep do-not-disrupt.",
    DeregisterNode: "The Node stays in its load balancers until Karpenter drains it.",
    EvictPods: "The Pod stays on the node on which it has failed.",
    UndoRestarts: "The Deployment keeps a second Pod, which may be unable to start.",
    RestorePod: "The Pod stays outside its ReplicaSet, and is evicted once its workload is Ready without it.",
    ReopenNode: f"The Node may keep the taint {names.CLOSED}, which keeps new Pods away.",
}
_ROLES: Final = {"an Eviction for Pod": names.EVICTION_ROLE, "Pod": names.DETACH_ROLE}
"""The ClusterRoles that are installed separately, by the kind of the write that they allow."""
_LEFTOVERS: Final = (
    "The object may keep the labels and annotations of a rotation, and a Node may stay cordoned."
)
_SKIPPED: Final = (
    "The API server refused a patch of the NodeClaim. See the NodePool's WriteRefused Event"
)


def is_essential(decision: Decision, write: Write) -> bool:
    """Return whether the rotation of ``decision`` cannot continue if ``write`` is refused."""
    if isinstance(write, CloseNode | ReopenNode | HoldNode):
        return False
    if decision.step is Step.AWAIT_SUCCESSOR and decision.placeholder is None:
        # No placeholder Pod is created while any write is outstanding, even one for an earlier rotation.
        return True
    if decision.step is Step.MOVE_PODS and isinstance(write, DeregisterNode) and write.at:
        # No setting asks for this notice to the load balancers, so the move continues without it.
        return False
    if decision.move is not None and not decision.move.is_advancing:
        # A stop or a return does as much as it is allowed to. Only without its record can it do nothing.
        return isinstance(write, PatchClaim) and write.claim == decision.claim
    return (
        decision.step in _ESSENTIAL_STEPS
        and isinstance(
            write, PatchClaim | ProtectNode | DeregisterNode | DeleteRotatedClaim | EvictPods
        )
        and write.claim == decision.claim
    )


def respond_to_refusals(
    obs: Observation, reader: Reader, decision: Decision, refusals: Sequence[RefusedWrite]
) -> Decision:
    """Return the decision that replaces ``decision``, after the API server refused some of its writes."""
    essential = any(refusal.essential for refusal in refusals)
    result = (
        _end_rotation(View(obs, reader)) if essential else replace(decision, writes=(), events=())
    )
    warnings = [_warning(obs, refusal) for refusal in refusals]
    # A NodeClaim that cannot be patched cannot record its backoff. Skip it for as long as checks are cached.
    skipped = {
        refusal.write.uid: NodeCheckResult(StartBlocker(Reason.WRITE_REFUSED, detail=_SKIPPED))
        for refusal in refusals
        if isinstance(refusal.write, PatchClaim)
    }
    # Likewise, do not try again at once to close a Node.
    skipped |= {
        cache_key(refusal.write.node): NodeCheckResult(closing=ClosingCheck())
        for refusal in refusals
        if isinstance(refusal.write, CloseNode)
    }
    return replace(
        result,
        writes=(*warnings, *result.writes),
        reports=tuple(
            LogLine("write refused", (("why", event.note),), once=event.name, warning=True)
            for event in warnings
        ),
        examined={**decision.examined, **skipped},
        figures=decision.figures,
        lane=obs.lane.number,
    )


def _end_rotation(view: View) -> Decision:
    """Abort the rotation. If it is already aborted, end it without recording anything on the NodeClaim."""
    lane = view.lane
    claim = view.claim
    stopped = view.stop(Reason.WRITE_REFUSED)
    if claim is None or lane.abort != claim.name:
        # Metacontroller writes the NodePool's annotations, so they do not depend on the refused permission.
        abort = dict.fromkeys((names.ABORT, names.REFUSED), lane.anchor)
        return replace(stopped, annotations=with_lane_keys(lane, abort))
    ended = clear_rotation(lane) | {names.LAST_FAILURE_AT: format_timestamp(view.now)}
    return replace(
        stopped,
        writes=release(Rotation(view, claim)),
        annotations=with_lane_keys(lane, ended),
        placeholder=None,
        pre_pull_pod=None,
    )


def _warning(obs: Observation, refusal: RefusedWrite) -> EmitEvent:
    """Return the WriteRefused Event, which is emitted again after each failed attempt in the NodePool."""
    request = f"{refusal.verb} {refusal.kind} {refusal.name}"
    consequence = (
        "The rotation is rolled back, and the old node keeps running."
        if refusal.essential
        else _CONSEQUENCES.get(type(refusal.write), _LEFTOVERS)
    )
    # This is how the API server words a denial by RBAC.
    if f'cannot {refusal.verb} resource "' in refusal.message:
        role = _ROLES.get(refusal.kind, "noderotation-hooks")
        advice = f"Restore that permission in the ClusterRole {role}."
    elif names.OWN_POLICY in refusal.message:
        advice = f"Run `noderotation doctor {obs.pool.name}`, which names the chart value to set."
    else:
        advice = (
            "Change the admission policy or webhook so that it allows this request from the "
            f"ServiceAccount {obs.settings.namespace}/noderotation-hooks."
        )
    note = (
        f"The API server refused noderotation's request to {request} (HTTP {refusal.status}): "
        f"{with_period(refusal.message)} {consequence} {advice}"
    )
    # The message is not part of the name, because some webhooks put a request ID into each message.
    name = event_name(
        obs.pool.uid, Reason.WRITE_REFUSED, request, str(known(obs.pool.last_failure_at))
    )
    return event_about(obs.pool, name, Reason.WRITE_REFUSED, note, obs.now)
