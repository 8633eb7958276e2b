"""Decide whether a sync creates, keeps or deletes the placeholder Pod of a surge.

Metacontroller creates the Pod if the hook response lists it, and deletes the Pod if the response omits it.

The placeholder Pod is created only when the old NodeClaim is ``pending``, its Node is marked, and the
sync has nothing else to write. By then a cordoned Node accepts no new Pods, so the placeholder Pod can be
sized from the Pods that are there. The placeholder Pod is recreated if it was preempted, has terminated,
or is bound to a Node that cannot be the successor. :mod:`hooks.rotation.successor` builds its manifest.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from hooks import names
from hooks.rotation.checks.guards import create_guard
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import Manifest, Report, Value
from hooks.rotation.model.durations import shifted
from hooks.rotation.model.objects import Claim, ClaimState, Node, Pod, Pool
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.model.reader import pods_with_volumes
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce
from hooks.rotation.policy.schedule import NOT_CREATED_AFTER
from hooks.rotation.reports.events import clamped, of_attempt
from hooks.rotation.selection.candidates import near_deadline_hosts
from hooks.rotation.state.lanes import lane_of
from hooks.rotation.state.node_marks import marked_for
from hooks.rotation.steps.protect import on_bad_host
from hooks.rotation.successor.caveats import caveat
from hooks.rotation.successor.clamp import ClampOutcome
from hooks.rotation.successor.placeholder import Placeholder, Surroundings, build


@dataclass(frozen=True, slots=True)
class Listed:
    """The placeholder Pod for the hook response, with the reason, log lines and Events that go with it."""

    placeholder: Manifest | None
    """The manifest of the Pod to create or keep, or None if there should be no placeholder Pod."""
    reason: Reason
    refused: bool = False
    """Whether :func:`create_guard` found that the sync request is stale, so that no Pod may be created."""
    reports: tuple[Report, ...] = ()
    announcements: tuple[Announce, ...] = ()
    detail: str = ""


def listed(rotation: GovernedRotation, *, settled: bool) -> Listed:
    """Return the placeholder Pod, if any, that the hook response should list while a surge waits.

    ``settled`` means that the sync has no other writes to send. Only then can a new Pod be created.
    """
    pod = rotation.view.pod
    if pod is None:
        return _create_if_allowed(rotation, settled=settled)
    if pod.deleting or pod.phase in {"Succeeded", "Failed"} or on_bad_host(rotation):
        return Listed(None, Reason.PLACEHOLDER_LOST)
    reason = Reason.SURGE_UNSCHEDULABLE if _is_unschedulable(pod) else Reason.SURGE_PENDING
    return Listed(rotation.view.kept, reason)


def refused_from(rotation: GovernedRotation) -> datetime:
    """Return the time after which a missing placeholder Pod counts as rejected by the API server.

    The timeout runs from the latest of three times: the start of the attempt, the end of the NodePool's
    freeze, and the last sync in which this process saw that the Pod existed or was not requested. The third
    covers a freeze that was lifted early, and a Pod that existed and has to be recreated.
    """
    view = rotation.view
    # The remembered time matters only while the placeholder Pod is missing.
    remembered = view.obs.none_missing_at if view.pod is None else None
    since = [rotation.started_at or rotation.now, rotation.pool.freeze, remembered]
    return shifted(max(at for at in since if isinstance(at, datetime)), NOT_CREATED_AFTER)


def _is_unschedulable(pod: Pod) -> bool:
    return any(kind == "PodScheduled" and status == "False" for kind, status, _ in pod.conditions)


def _create_if_allowed(rotation: GovernedRotation, *, settled: bool) -> Listed:
    """Return the result for a surge without a placeholder Pod: a new Pod, or the reason not to create one."""
    if rotation.view.frozen:
        return Listed(None, Reason.FROZEN)
    claim = rotation.claim
    if not settled or claim.state is not ClaimState.PENDING:
        # If the old Node is gone, its cordon never appears and the surge waits here. Report that cause.
        timed_out = rotation.now > refused_from(rotation)
        gone = timed_out and rotation.reader.node(claim.node_name) is None
        return Listed(None, Reason.CANDIDATE_NODE_GONE if gone else Reason.SURGE_PENDING)
    pool = lane_of(rotation.reader.pool(rotation.pool.name), claim.name)
    current_claim = rotation.reader.claim(claim.name)
    refusal = create_guard(pool, current_claim, claim.name, claim.uid)
    if refusal is not None or pool is None or current_claim is None:
        return Listed(None, refusal or Reason.CLAIM_GONE, refused=True)
    node = rotation.reader.node(current_claim.node_name) if current_claim.node_name else None
    if node is None:
        return Listed(None, Reason.CANDIDATE_NODE_GONE)
    if not node.unschedulable and not node.avoided:
        return Listed(None, Reason.SURGE_PENDING)
    return _new_placeholder(rotation, pool, current_claim, node)


def _new_placeholder(rotation: GovernedRotation, pool: Pool, claim: Claim, node: Node) -> Listed:
    """Build a new placeholder Pod for the Pods on ``node``, and return it with its log line and Events.

    If no successor node is possible, the result has no Pod, and its ``detail`` explains why.
    """
    obs = rotation.view.obs
    old_hostname = claim.hostname or claim.node_name
    expiring_hosts = near_deadline_hosts(obs, rotation.governed.situation, claim.name)
    avoided = frozenset(n.avoided for n in obs.nodes if n.avoided and marked_for(n, claim.name))
    pods = pods_with_volumes(rotation.reader, node.name)
    built = build(
        pool,
        rotation.policy,
        claim,
        node,
        pods,
        Surroundings((old_hostname, *expiring_hosts), rotation.reader.daemon_sets(), avoided),
        namespace=obs.namespace,
        image=obs.image,
    )
    if isinstance(built, str):
        return Listed(None, Reason.NO_SUCCESSOR_POSSIBLE, detail=built)
    risk = caveat(node, pods, rotation.reader.briefly())
    warnings = (of_attempt(pool, claim, names.PODS_MAY_WAIT, risk, rotation.now),) if risk else ()
    # If a successor is recorded, the Pod existed before. It was preempted, not rejected.
    refused = rotation.now > refused_from(rotation) and claim.surge_claim is None
    return Listed(
        built.manifest,
        Reason.SURGE_NOT_CREATED if refused else Reason.SURGE_PENDING,
        reports=(_created_line(built, f"{claim.uid} {claim.started_at}", obs.none_missing_at),),
        announcements=clamped(pool, claim, built.clamped, rotation.now) + warnings,
    )


def _created_line(built: Placeholder, attempt: str, none_missing_at: datetime | None) -> Report:
    """Return the "placeholder created" log line, which describes the size of the placeholder Pod.

    Every sync returns this line until the Pod exists, but the line is logged only when it changes.
    ``none_missing_at`` is part of the comparison, so that a replacement Pod of the same size is logged too.
    """
    requests = ",".join(f"{k}={format_quantity(v)}" for k, v in sorted(built.requests.items()))
    fields: list[tuple[str, Value]] = [("requests", requests)]
    fields.append(("pods", built.census.counted))
    fields.append(("skipped", dict(built.census.skipped)))
    if built.clamped.outcome is not ClampOutcome.NONE:
        fields.append(("clamp", built.clamped.outcome.value))
    if built.given_up:
        fields.append(("given_up", ",".join(built.given_up)))
    if built.relaxed:
        fields.append(("relaxed", ",".join(built.relaxed)))
    level = repr((fields, none_missing_at))
    return Report("placeholder created", tuple(fields), on_change=True, about=attempt, level=level)
