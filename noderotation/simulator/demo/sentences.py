"""Turns the changes in the demo's cluster into sentences. Most changes need no sentence."""

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from hooks import names
from hooks.rotation.model.durations import format_human_duration
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.reasons import Reason
from noderotation.simulator.demo.manifests import BAD_IMAGE
from noderotation.simulator.demo.rows import Row
from noderotation.simulator.verdict.calls import SYNC_ERROR
from noderotation.simulator.verdict.deadlines import deadline_of
from noderotation.simulator.verdict.history import Moment, Object
from noderotation.simulator.verdict.policies import is_recreated
from noderotation.simulator.verdict.queries import (
    MOVE,
    anchors,
    annotation,
    candidates,
    claim_of,
    has_condition,
    is_leaving,
    is_ready,
    label,
    lane_key,
    missing_successor,
    node_of,
)
from noderotation.simulator.verdict.singletons import SERVICE_NAME, ready_endpoints, ready_in
from noderotation.simulator.verdict.spares import is_spare
from noderotation.simulator.verdict.times import SLACK

_SECOND = timedelta(seconds=1)
_QUOTED_EVENTS = frozenset(
    {names.ROTATION_HALTED, names.DEAD_POD_EVICTED, names.ROTATION_RESUMED, Reason.MOVE_RETURNED}
)


@dataclass(frozen=True, slots=True)
class Known:
    """The context of a sentence: the NodePool, its old nodes, and whether a policy exists yet."""

    pool: str
    rows: Mapping[str, Row]
    begun: bool
    now: datetime


def sentences(moment: Moment, known: Known) -> Iterator[str]:
    """Yield the sentences that describe a change. There are none before the installation."""
    if not known.begun:
        return
    match moment.change.kind:
        case "NodePool" if moment.change.name == known.pool:
            for lane in sorted(anchors(moment.before) | anchors(moment.change.object)):
                yield from _of_lane(moment, known, lane)
        case "NodeClaim" if label(moment.change.object, names.NODEPOOL_LABEL) == known.pool:
            yield from _of_claim(moment, known)
        case "Node":
            yield from _of_node(moment, known)
        case "Pod":
            yield from _of_pod(moment)
        case "Deployment":
            yield from _of_deployment(moment)
        case "EndpointSlice":
            yield from _of_service(moment)
        case _:
            pass


def is_verifying_canary(pool: Object | None, lane: int) -> bool:
    """Return whether the NodePool's lane waits for the workloads of a canary."""
    record = annotation(pool, lane_key(lane, names.VERIFYING))
    return record is not None and bool(json.loads(record).get("canary"))


def announcement(moment: Moment) -> str:
    """Return the text of a new Event that the viewer must not miss, or an empty string."""
    event = moment.change.object
    if moment.change.kind != "Event" or moment.before:
        return ""
    if event.get("reason") == SYNC_ERROR:
        return "A call to noderotation failed. Rotations wait until a call succeeds."
    if event.get("reason") in _QUOTED_EVENTS:
        return f"Event {event['reason']}: {with_short_names(event['message'])}"
    return ""


def with_short_names(message: str) -> str:
    """Return the message with each Node called by its NodeClaim's name, as in the rest of the demo."""
    return re.sub(r"\bkwok-(\w+-\w+)-[\w-]+", r"\1", message)


def _of_lane(moment: Moment, known: Known, lane: int) -> Iterator[str]:
    pool, before = moment.change.object, moment.before
    now, then = anchors(pool).get(lane), anchors(before).get(lane)
    if now is not None and now != then:
        row = known.rows.get(now)
        if has_condition(moment.world["NodeClaim"].get(("", now), {}), "Drifted"):
            yield f"noderotation starts to rotate node {now}, which has drifted."
        elif row is not None and row.deadline is not None:
            yield f"noderotation starts to rotate node {now}, which would expire on {row.deadline:%a %H:%M}."
    if is_verifying_canary(pool, lane) and not is_verifying_canary(before, lane):
        yield (
            "This rotation is a canary that tests the new node's image. "
            "Other nodes wait until the moved Pods are Ready."
        )
    decided = lane_key(lane, names.ACTIVE_ROTATION_STATE)
    is_withdrawn = annotation(before, decided) and not annotation(pool, decided)
    if now == then and is_withdrawn and not annotation(before, lane_key(lane, names.MOVES_FIRST)):
        yield (
            f"noderotation postpones the drain of node {now}, because the capacity on the "
            "successor node is no longer certain."
        )
    ended = lane_key(lane, names.LAST_ROTATION_AT)
    if now is None and annotation(pool, ended) == annotation(before, ended):
        yield f"The rotation of node {then} ended without replacing the node."


def _of_claim(moment: Moment, known: Known) -> Iterator[str]:
    claim, name = moment.change.object, moment.change.name
    if moment.change.type == "ADDED":
        yield f"Karpenter launches the new node {name}."
    elif moment.change.type == "DELETED":
        row = known.rows.get(name)
        took = None if row is None or row.begun is None else known.now - row.begun
        after = (
            ""
            if took is None
            else f", {format_human_duration(took // _SECOND * _SECOND)} after its rotation started"
        )
        yield f"Node {name} is gone{after}."
    elif is_moving(claim) and not is_moving(moment.before):
        yield f"The successor is Ready. noderotation moves one Pod there, and keeps node {name}."
    elif is_leaving(claim) and not is_leaving(moment.before):
        if is_recreated(moment.world, known.pool, name):
            yield (
                f"Karpenter drains node {name}. The policy specifies that the replacement is "
                "launched afterwards."
            )
        elif name in candidates(moment.world, known.pool):
            yield _of_drain(moment, known)
        elif is_spare(moment, known.pool):
            yield f"The spare node {name} is deleted, because it is empty."
        elif _has_expired(claim, known.now):
            yield f"Node {name} expires, because it was not rotated in time."
        else:
            yield f"Node {name} is deleted outside of a rotation."


def _of_drain(moment: Moment, known: Known) -> str:
    claim, name = moment.change.object, moment.change.name
    if missing := missing_successor(moment.world, known.pool, name, node_of(claim)):
        return f"Karpenter drains node {name} although {missing}."
    if annotation(claim, MOVE):
        return f"The moved Pods are Ready, so Karpenter now removes node {name}."
    return f"The successor is Ready, so Karpenter now drains node {name}."


def is_moving(claim: Object | None) -> bool:
    """Return whether noderotation is moving the Pods off the NodeClaim's node."""
    return annotation(claim, names.STATE) == ClaimState.MOVING


def _has_expired(claim: Object, now: datetime) -> bool:
    deadline = deadline_of(claim)
    return deadline is not None and now >= deadline - SLACK


def _of_node(moment: Moment, known: Known) -> Iterator[str]:
    node, name = moment.change.object, moment.change.name
    if moment.change.type == "DELETED":
        return
    ours = annotation(node, names.CORDONED)
    if ours is not None and annotation(moment.before, names.CORDONED) is None:
        yield f"noderotation cordons node {claim_of(moment.world, name)}."
    if ours is None and annotation(moment.before, names.CORDONED) is not None:
        yield f"noderotation uncordons node {claim_of(moment.world, name)}."
    of_pool = label(node, names.NODEPOOL_LABEL) == known.pool
    is_new = name not in {row.node for row in known.rows.values()}
    if of_pool and is_new and is_ready(node) and not _was_ready(moment.before):
        yield f"The new node {claim_of(moment.world, name)} is Ready."


def _of_pod(moment: Moment) -> Iterator[str]:
    pod, name = moment.change.object, moment.change.name
    if name.startswith(names.PLACEHOLDER_PREFIX):
        yield from _of_placeholder(moment)
        return
    budgeted = not name.startswith("agent-")
    if moment.change.type == "DELETED" or not budgeted:
        return
    where = pod.get("spec", {}).get("nodeName", "")
    if is_leaving(pod) and not is_leaving(moment.before):
        yield f"Pod {name} is removed from node {claim_of(moment.world, where)}."
    elif is_ready(pod) and not _was_ready(moment.before):
        yield f"Pod {name} is Ready on node {claim_of(moment.world, where)}."
    elif _phase(pod) == "Running" != _phase(moment.before) and _has_bad_image(moment, where):
        yield f"Pod {name} is not Ready on node {claim_of(moment.world, where)}."


def _has_bad_image(moment: Moment, node: str) -> bool:
    claim = moment.world["NodeClaim"].get(("", claim_of(moment.world, node)), {})
    return bool(claim.get("status", {}).get("imageID") == BAD_IMAGE)


def _of_placeholder(moment: Moment) -> Iterator[str]:
    pod = moment.change.object
    claim = moment.change.name.removeprefix(names.PLACEHOLDER_PREFIX)
    if moment.change.type == "ADDED":
        yield f"A placeholder Pod requests capacity for the Pods of {claim}."
    elif moment.change.type != "DELETED" and _phase(pod) == "Running" != _phase(moment.before):
        host = claim_of(moment.world, pod["spec"]["nodeName"])
        yield f"The placeholder Pod reserves that capacity on node {host}."


def _of_deployment(moment: Moment) -> Iterator[str]:
    name = moment.change.name
    was_tracked = annotation(moment.before, names.DRAIN_RESTARTED_AT) is not None
    is_tracked = annotation(moment.change.object, names.DRAIN_RESTARTED_AT) is not None
    if is_tracked and not was_tracked:
        yield (
            f"Deployment {name} has only one Pod, so the graceful drain delays the eviction until a "
            "second Pod is Ready."
        )
    elif was_tracked and not is_tracked:
        yield f"Deployment {name} has finished moving its Pod."


def _of_service(moment: Moment) -> Iterator[str]:
    service = label(moment.change.object, SERVICE_NAME)
    is_up, was_up = bool(ready_endpoints(moment)), bool(ready_in(moment.before))
    if was_up and not is_up:
        yield f"Service {service} is DOWN: none of its Pods is Ready."
    elif is_up and not was_up and moment.before is not None:
        yield f"Service {service} is up: one of its Pods is Ready."


def _phase(pod: Object | None) -> str:
    phase: str = (pod or {}).get("status", {}).get("phase", "")
    return phase


def _was_ready(thing: Object | None) -> bool:
    return thing is not None and is_ready(thing)
