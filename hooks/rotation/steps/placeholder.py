"""Decide whether a sync creates, keeps or deletes the placeholder Pod of a rotation.

The placeholder Pod requests capacity for the old node's Pods, so that Karpenter provisions a new node
before the old one is drained. Metacontroller creates the Pod if the hook response lists it, and deletes the
Pod if the response omits it.

:mod:`hooks.rotation.successor` builds the Pod's manifest.
"""

from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.rounds import pods_for_successor
from hooks.rotation.checks.may_write.guards import create_guard
from hooks.rotation.checks.may_write.new_nodes import is_node_launched_for
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import LogLine, LogValue, Manifest
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.policy.schedule import PLACEHOLDER_CREATION_TIMEOUT, deadline
from hooks.rotation.reports.events import clamp_events, pods_may_wait_events
from hooks.rotation.selection.candidates import near_deadline_hosts
from hooks.rotation.state.annotations import Changes
from hooks.rotation.state.lanes import is_marked_by_another_pool
from hooks.rotation.steps.protect import placeholder_is_on_unusable_node
from hooks.rotation.steps.rounds import is_for_another_round_size
from hooks.rotation.steps.spread import waits_for_spread
from hooks.rotation.successor.larger_node import LargerNode, TentativeSize
from hooks.rotation.successor.merged_pools import merge_pools
from hooks.rotation.successor.placeholder import Placeholder, PlaceholderContext, build_placeholder
from hooks.rotation.successor.placeholder_size import ClampOutcome
from hooks.rotation.successor.pod_requests import reschedulable_pods
from hooks.rotation.successor.scheduling_warnings import pending_pod_risks

_USUAL_CREATION_TIME: Final = timedelta(seconds=3)
"""How long the placeholder Pod may be missing before noderotation looks for a rejection."""


@dataclass(frozen=True, slots=True)
class DesiredPlaceholder:
    """The placeholder Pod to list in the hook response, if any, with the reason, logs and Events."""

    placeholder: Manifest | None
    """The manifest of the Pod to create or keep, or None if there should be no placeholder Pod."""
    reason: Reason
    refused: bool = False
    """Whether creating the Pod was refused because the sync request is out of date."""
    reports: tuple[LogLine, ...] = ()
    announcements: tuple[EmitEvent, ...] = ()
    detail: str = ""


def desired_placeholder(rotation: GovernedRotation, *, settled: bool) -> DesiredPlaceholder:
    """Decide whether to create, keep or delete the placeholder Pod, which makes Karpenter add a new node.

    ``settled`` means that this sync has no Node or NodeClaim left to update. Creating the Pod requires
    that.
    """
    pod = rotation.view.pod
    if pod is None:
        return _create_if_allowed(rotation, settled=settled)
    # Omit a Pod that was preempted, has terminated or is on an unusable Node. A later sync recreates it.
    if pod.is_leaving or placeholder_is_on_unusable_node(rotation):
        return DesiredPlaceholder(None, Reason.PLACEHOLDER_LOST)
    # Karpenter gets its full time again for a larger node that was lost, so that needs a new Pod too.
    outcome = rotation.claim.larger_node
    if outcome and larger_node_deadline(rotation) and not _is_launched(rotation, pod):
        return DesiredPlaceholder(None, Reason.SURGE_PENDING)
    is_relaxed = rotation.claim.spread_relaxed and waits_for_spread(pod)
    if is_relaxed or is_for_another_round_size(rotation, pod):
        return DesiredPlaceholder(None, Reason.SURGE_PENDING)
    is_unschedulable = any(each[:2] == ("PodScheduled", "False") for each in pod.conditions)
    reason = Reason.SURGE_UNSCHEDULABLE if is_unschedulable else Reason.SURGE_PENDING
    return DesiredPlaceholder(rotation.view.kept_placeholder, reason)


def larger_node_deadline(rotation: GovernedRotation) -> datetime | None:
    """Return when the placeholder Pod stops waiting for the launch of a larger node, if it waits for one."""
    pod = rotation.view.waiting_pod
    if pod is None or pod.labels.get(names.TENTATIVE_SIZE) != TentativeSize.LARGER:
        return None
    return rotation.launch_deadline(pod)


def record_larger_node(rotation: GovernedRotation) -> Changes:
    """Return the change to the old NodeClaim that records whether Karpenter has launched a larger node."""
    pod = rotation.view.pod
    recorded = rotation.claim.larger_node
    if pod is None:
        return {names.LARGER_NODE: None} if recorded == LargerNode.LAUNCHED else {}
    given_up_at = larger_node_deadline(rotation)
    if recorded or given_up_at is None:
        return {}
    if _is_launched(rotation, pod):
        return {names.LARGER_NODE: LargerNode.LAUNCHED}
    return {names.LARGER_NODE: LargerNode.UNAVAILABLE} if rotation.now >= given_up_at else {}


def _is_launched(rotation: GovernedRotation, pod: Pod) -> bool:
    return is_node_launched_for(pod, rotation.view.obs, rotation.reader, rotation.claim)


def placeholder_creation_deadline(rotation: GovernedRotation) -> datetime:
    """Return the time after which noderotation reports that a missing placeholder Pod was not created."""
    # Metacontroller creates the Pod, so the hook can detect a rejection only by a timeout.
    return add_clamped(_missing_since(rotation), PLACEHOLDER_CREATION_TIMEOUT)


def _first_requested_at(rotation: GovernedRotation) -> datetime:
    """Return the start of the attempt, or the end of the user's freeze if that is later."""
    return max(rotation.began, rotation.pool.freeze)


def _missing_since(rotation: GovernedRotation) -> datetime:
    # The process's memory covers a freeze that was lifted early, and a Pod that has to be recreated.
    remembered = rotation.view.obs.none_missing_at
    if remembered is None or rotation.view.pod is not None:
        return _first_requested_at(rotation)
    return max(remembered, _first_requested_at(rotation))


def placeholder_rejection(rotation: GovernedRotation) -> str:
    """Return the message with which the API server rejected the missing placeholder Pod, or "" if unknown."""
    return _rejection_since(rotation, _missing_since(rotation))


def was_placeholder_rejected(rotation: GovernedRotation) -> bool:
    """Return whether the placeholder Pod is missing, and was rejected at any time during this attempt.

    Unlike the reports, the result does not depend on what this process remembers.
    """
    return bool(_rejection_since(rotation, _first_requested_at(rotation)))


def _rejection_since(rotation: GovernedRotation, requested_at: datetime) -> str:
    if rotation.view.pod is None and rotation.now - requested_at > _USUAL_CREATION_TIME:
        with suppress(ReadError):
            # Event timestamps have whole seconds.
            since = requested_at.replace(microsecond=0)
            return rotation.reader.briefly().placeholder_rejection(rotation.pool.uid, since)
    return ""


def _create_if_allowed(rotation: GovernedRotation, *, settled: bool) -> DesiredPlaceholder:
    """Return the manifest for the rotation's missing placeholder Pod, or the reason not to create it now."""
    if pause := rotation.view.pause_reason:
        return DesiredPlaceholder(None, pause)
    claim = rotation.claim
    if not settled or claim.state is not ClaimState.PENDING:
        # If the old Node is gone, its cordon never appears and the surge waits here. Report that cause.
        timed_out = rotation.now > placeholder_creation_deadline(rotation)
        gone = timed_out and rotation.reader.node(claim.node_name) is None
        return DesiredPlaceholder(
            None, Reason.CANDIDATE_NODE_GONE if gone else Reason.SURGE_PENDING
        )
    pool = rotation.reader.pool(rotation.pool.name)
    current_claim = rotation.reader.claim(claim.name)
    refusal = create_guard(pool, current_claim, claim.name, claim.uid)
    if refusal is not None or pool is None or current_claim is None:
        return DesiredPlaceholder(None, refusal or Reason.CLAIM_GONE, refused=True)
    node = rotation.reader.node(current_claim.node_name)
    if node is None:
        return DesiredPlaceholder(None, Reason.CANDIDATE_NODE_GONE)
    # Wait until the old Node is cordoned or has the `avoid` label. A cordoned Node accepts no new Pods, so
    # the placeholder Pod can be sized from the Pods that are there.
    if not node.unschedulable and not node.avoided:
        return DesiredPlaceholder(None, Reason.SURGE_PENDING)
    return _new_placeholder(rotation, pool, current_claim, node)


def _new_placeholder(
    rotation: GovernedRotation, pool: Pool, claim: Claim, node: Node
) -> DesiredPlaceholder:
    """Build the manifest of the placeholder Pod, which requests capacity for the Pods of the old node.

    If no new node could replace the old node, the result has no manifest and its ``detail`` explains why.
    """
    obs = rotation.view.obs
    pods = pods_for_successor(rotation.reader, claim, node)
    built = build_placeholder(
        merge_pools(pool, rotation.pools_for_successor(node)),
        rotation.policy,
        claim,
        node,
        pods,
        _placeholder_context(rotation, claim),
        obs.settings,
    )
    if isinstance(built, str):
        return DesiredPlaceholder(None, Reason.NO_SUCCESSOR_POSSIBLE, detail=built)
    risks = pending_pod_risks(node, pods, rotation.reader.briefly())
    # If a successor is recorded, the Pod existed before. It was preempted, not rejected.
    refused = rotation.now > placeholder_creation_deadline(rotation) and claim.surge_claim is None
    rejection = placeholder_rejection(rotation)
    return DesiredPlaceholder(
        built.manifest,
        Reason.SURGE_NOT_CREATED if refused or rejection else Reason.SURGE_PENDING,
        detail=rejection,
        reports=(_created_line(built, f"{claim.uid} {claim.started_at}", obs.none_missing_at),),
        announcements=(
            *clamp_events(pool, claim, built.clamped, reschedulable_pods(pods), rotation.now),
            *pods_may_wait_events(pool, claim, risks, rotation.now),
        ),
    )


def _placeholder_context(rotation: GovernedRotation, claim: Claim) -> PlaceholderContext:
    view = rotation.view
    rejected = rotation.rejected_nodes
    new = rotation.were_launched(rejected)
    expiring_hosts = near_deadline_hosts(rotation.planning, claim.name)
    # If this attempt fails, the next one may still get a node before the old node expires.
    timetable = rotation.situation.timetable
    ends = add_clamped(rotation.began, rotation.time_limit)
    retry_count = claim.failed_attempts + 1
    failed = replace(claim, state=ClaimState.FAILED, failed_at=ends, retry_count=retry_count)
    next_start = timetable.calendar.first_open(timetable.next_attempt(failed).until)
    has_time = add_clamped(next_start, rotation.time_limit) <= deadline(claim)
    # Larger nodes may launch and never work, which must not make the old node expire.
    attempt_may_enlarge = has_time if claim.failed_attempts == 1 else claim.failed_attempts == 0
    return PlaceholderContext(
        (claim.hostname, *expiring_hosts),
        rotation.reader.daemon_sets(),
        frozenset(node.avoided for node in rejected if node.avoided),
        rejected_new_nodes=tuple(new),
        shares_nodes=any(is_marked_by_another_pool(view.pool, node) for node in view.obs.nodes),
        may_enlarge=claim.larger_node != LargerNode.UNAVAILABLE and attempt_may_enlarge,
        # A new node may start and never work, so the last attempt takes any node that has room.
        keeps_spread=not claim.spread_relaxed and has_time,
    )


def _created_line(built: Placeholder, attempt: str, none_missing_at: datetime | None) -> LogLine:
    """Return the "placeholder created" log line, which lists the placeholder Pod's resource requests."""
    requests = ",".join(f"{k}={format_quantity(v)}" for k, v in sorted(built.requests.items()))
    fields: list[tuple[str, LogValue]] = [("requests", requests)]
    fields.append(("pods", built.census.counted))
    fields.append(("skipped", dict(built.census.skipped)))
    if built.clamped.outcome is not ClampOutcome.NONE:
        fields.append(("clamp", built.clamped.outcome.value))
    if built.dropped_keys:
        fields.append(("given_up", ",".join(built.dropped_keys)))
    if built.relaxed_keys:
        fields.append(("relaxed", ",".join(built.relaxed_keys)))
    # Every sync returns this line until the Pod exists, but the line is logged only when it changes.
    # none_missing_at is the last time at which the Pod existed or was not requested. A different time also
    # counts as a change, so that a recreated Pod of the same size is logged too.
    level = repr((fields, none_missing_at))
    return LogLine(
        "placeholder created", tuple(fields), on_change=True, about=attempt, change_key=level
    )
