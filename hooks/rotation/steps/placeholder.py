"""Whether the answer lists the placeholder: when it is kept, made, and made again.

What an answer doesn't list, Metacontroller deletes; what it lists and isn't there, it creates. A
placeholder is made in a pass that sees its candidate pending and marked, and that has nothing else
to write: its size is that of the Pods on a Node that takes no more of them. It is made again when it
is gone: preempted, finished, or on a Node that can't be the successor. Leaves its size and shape to
:mod:`hooks.rotation.successor`.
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
    """What the answer says of the placeholder, why, and what is to be told of it."""

    placeholder: Manifest | None
    reason: Reason
    refused: bool = False
    """The create guard said no: what the request shows is no longer so."""
    reports: tuple[Report, ...] = ()
    announcements: tuple[Announce, ...] = ()
    detail: str = ""


def listed(rotation: GovernedRotation, *, settled: bool) -> Listed:
    """What a surge that waits answers; ``settled``: the pass has nothing to write first."""
    pod = rotation.view.pod
    if pod is None:
        return _absent(rotation, settled=settled)
    if pod.deleting or pod.phase in {"Succeeded", "Failed"} or on_bad_host(rotation):
        return Listed(None, Reason.PLACEHOLDER_LOST)
    waits = Reason.SURGE_UNSCHEDULABLE if _is_unschedulable(pod) else Reason.SURGE_PENDING
    return Listed(rotation.view.kept, waits)


def refused_from(rotation: GovernedRotation) -> datetime:
    """When a placeholder that still isn't there counts as refused.

    It was listed since the start, unless a freeze lay between, or a pass is remembered that missed
    none: the freeze was lifted early, or the placeholder was there and has to be made again.
    """
    view = rotation.view
    # While it is there, nobody waits for it.
    remembered = view.obs.none_missing_at if view.pod is None else None
    since = [rotation.started_at or rotation.now, rotation.pool.freeze, remembered]
    return shifted(max(at for at in since if isinstance(at, datetime)), NOT_CREATED_AFTER)


def _is_unschedulable(pod: Pod) -> bool:
    return any(kind == "PodScheduled" and status == "False" for kind, status, _ in pod.conditions)


def _absent(rotation: GovernedRotation, *, settled: bool) -> Listed:
    if rotation.view.frozen:
        return Listed(None, Reason.FROZEN)
    claim = rotation.claim
    if not settled or claim.state is not ClaimState.PENDING:
        # A Node that is gone is never seen cordoned.
        late = rotation.now > refused_from(rotation)
        gone = late and rotation.reader.node(claim.node_name) is None
        return Listed(None, Reason.CANDIDATE_NODE_GONE if gone else Reason.SURGE_PENDING)
    pool = lane_of(rotation.reader.pool(rotation.pool.name), claim.name)
    live = rotation.reader.claim(claim.name)
    refusal = create_guard(pool, live, claim.name, claim.uid)
    if refusal is not None or pool is None or live is None:
        return Listed(None, refusal or Reason.CLAIM_GONE, refused=True)
    node = rotation.reader.node(live.node_name) if live.node_name else None
    if node is None:
        return Listed(None, Reason.CANDIDATE_NODE_GONE)
    if not node.unschedulable and not node.avoided:
        return Listed(None, Reason.SURGE_PENDING)
    return _made(rotation, pool, live, node)


def _made(rotation: GovernedRotation, pool: Pool, claim: Claim, node: Node) -> Listed:
    obs = rotation.view.obs
    own = claim.hostname or claim.node_name
    hosts = near_deadline_hosts(obs, rotation.governed.situation, claim.name)
    avoided = frozenset(n.avoided for n in obs.nodes if n.avoided and marked_for(n, claim.name))
    pods = pods_with_volumes(rotation.reader, node.name)
    built = build(
        pool,
        rotation.policy,
        claim,
        node,
        pods,
        Surroundings((own, *hosts), rotation.reader.daemon_sets(), avoided),
        namespace=obs.namespace,
        image=obs.image,
    )
    if isinstance(built, str):
        return Listed(None, Reason.NO_SUCCESSOR_POSSIBLE, detail=built)
    risk = caveat(node, pods, rotation.reader.briefly())
    warned = (of_attempt(pool, claim, names.PODS_MAY_WAIT, risk, rotation.now),) if risk else ()
    # With a surge-claim it was there once: it has been preempted, not refused.
    refused = rotation.now > refused_from(rotation) and claim.surge_claim is None
    return Listed(
        built.manifest,
        Reason.SURGE_NOT_CREATED if refused else Reason.SURGE_PENDING,
        reports=(_report(built, f"{claim.uid} {claim.started_at}", obs.none_missing_at),),
        announcements=clamped(pool, claim, built.clamped, rotation.now) + warned,
    )


def _report(built: Placeholder, attempt: str, none_missing_at: datetime | None) -> Report:
    """Told until it is there; one that takes the place of another, of the same size, is news."""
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
