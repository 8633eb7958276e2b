"""What a change means, in plain sentences.

Owns the words. A change that means nothing to an onlooker has no sentence.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from textwrap import wrap

from hooks import names
from hooks.rotation.model.durations import format_human_duration
from simulator.demo.manifests import BAD_IMAGE
from simulator.demo.rows import Row
from simulator.verdict.calls import SYNC_ERROR
from simulator.verdict.deadlines import deadline_of
from simulator.verdict.history import Moment, Object
from simulator.verdict.policies import is_recreated
from simulator.verdict.queries import (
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
from simulator.verdict.singletons import SERVICE_NAME, ready_endpoints, ready_in
from simulator.verdict.spares import is_spare
from simulator.verdict.times import SLACK

_SECOND = timedelta(seconds=1)
_LINE_LENGTH = 63
"""The length of a message that fits into the live table on a terminal with 80 columns."""
_QUOTED_EVENTS = frozenset({names.ROTATION_HALTED, names.ROTATION_RESUMED})


@dataclass(frozen=True, slots=True)
class Known:
    """What sentences may speak of: the pool, its old nodes, and whether there is a policy yet."""

    pool: str
    rows: Mapping[str, Row]
    begun: bool
    now: datetime


def sentences(moment: Moment, known: Known) -> Iterator[str]:
    """All that is to be said of a change; nothing before the installation."""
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
        case "Event" if not moment.before:
            yield from _of_event(moment.change.object)
        case _:
            pass


def is_verifying_canary(pool: Object | None, lane: int) -> bool:
    """Return whether the NodePool's lane waits for the workloads of a canary."""
    record = annotation(pool, lane_key(lane, names.VERIFYING))
    return record is not None and bool(json.loads(record).get("canary"))


def _of_event(event: Object) -> Iterator[str]:
    if event.get("reason") == SYNC_ERROR:
        yield "The hooks fail: nothing is decided until they answer again."
    elif event.get("reason") in _QUOTED_EVENTS:
        text = f"Event {event['reason']}: {event['message']}"
        yield from wrap(text, _LINE_LENGTH, subsequent_indent="  ", break_on_hyphens=False)


def _of_lane(moment: Moment, known: Known, lane: int) -> Iterator[str]:
    pool, before = moment.change.object, moment.before
    now, then = anchors(pool).get(lane), anchors(before).get(lane)
    if now is not None and now != then:
        row = known.rows.get(now)
        if has_condition(moment.world["NodeClaim"].get(("", now), {}), "Drifted"):
            yield f"{now} is next; it has drifted."
        elif row is not None and row.deadline is not None:
            yield f"{now} is next; Karpenter would expire it {row.deadline:%a %H:%M}."
    if is_verifying_canary(pool, lane) and not is_verifying_canary(before, lane):
        yield "That was a canary. Other nodes wait until its Pods are Ready."
    decided = lane_key(lane, names.ACTIVE_ROTATION_STATE)
    if now == then and annotation(before, decided) and not annotation(pool, decided):
        yield f"The successor isn't sure any more: {now} isn't touched."
    ended = lane_key(lane, names.LAST_ROTATION_AT)
    if now is None and annotation(pool, ended) == annotation(before, ended):
        yield f"The rotation of {then} ended without success."


def _of_claim(moment: Moment, known: Known) -> Iterator[str]:
    claim, name = moment.change.object, moment.change.name
    if moment.change.type == "ADDED":
        yield f"Karpenter starts a new machine for NodeClaim {name}."
    elif moment.change.type == "DELETED":
        row = known.rows.get(name)
        took = None if row is None or row.begun is None else known.now - row.begun
        after = (
            ""
            if took is None
            else f", {format_human_duration(took // _SECOND * _SECOND)} after its turn came"
        )
        yield f"{name} is gone{after}."
    elif is_leaving(claim) and not is_leaving(moment.before):
        if is_recreated(moment.world, known.pool, name):
            yield f"{name} drains; its replacement comes afterwards, as the policy says."
        elif name in candidates(moment.world, known.pool):
            missing = missing_successor(moment.world, known.pool, name, node_of(claim))
            yield (
                f"{name} drains although {missing}."
                if missing
                else f"{name} drains; its successor was there first."
            )
        elif is_spare(moment, known.pool):
            yield f"{name} isn't needed any more; nothing runs there."
        elif _has_expired(claim, known.now):
            yield f"Karpenter expires {name}: nobody replaced it in time."
        else:
            yield f"{name} is deleted although its turn hasn't come."


def _has_expired(claim: Object, now: datetime) -> bool:
    deadline = deadline_of(claim)
    return deadline is not None and now >= deadline - SLACK


def _of_node(moment: Moment, known: Known) -> Iterator[str]:
    node, name = moment.change.object, moment.change.name
    if moment.change.type == "DELETED":
        return
    ours = annotation(node, names.CORDONED)
    if ours is not None and annotation(moment.before, names.CORDONED) is None:
        yield f"{claim_of(moment.world, name)} is cordoned: nothing new goes there."
    of_pool = label(node, names.NODEPOOL_LABEL) == known.pool
    is_new = name not in {row.node for row in known.rows.values()}
    if of_pool and is_new and is_ready(node) and not _was_ready(moment.before):
        yield f"{claim_of(moment.world, name)} is up and Ready."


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
        yield f"Pod {name} has to leave {claim_of(moment.world, where)}."
    elif is_ready(pod) and not _was_ready(moment.before):
        yield f"Pod {name} is Ready on {claim_of(moment.world, where)}."
    elif _phase(pod) == "Running" != _phase(moment.before) and _has_bad_image(moment, where):
        yield f"Pod {name} is not Ready on {claim_of(moment.world, where)}."


def _has_bad_image(moment: Moment, node: str) -> bool:
    claim = moment.world["NodeClaim"].get(("", claim_of(moment.world, node)), {})
    return bool(claim.get("status", {}).get("imageID") == BAD_IMAGE)


def _of_placeholder(moment: Moment) -> Iterator[str]:
    pod = moment.change.object
    claim = moment.change.name.removeprefix(names.PLACEHOLDER_PREFIX)
    if moment.change.type == "ADDED":
        yield f"A placeholder asks for room for the Pods of {claim}."
    elif moment.change.type != "DELETED" and _phase(pod) == "Running" != _phase(moment.before):
        host = claim_of(moment.world, pod["spec"]["nodeName"])
        yield f"The placeholder runs on {host}: the room is there."


def _of_deployment(moment: Moment) -> Iterator[str]:
    name = moment.change.name
    was_tracked = annotation(moment.before, names.DRAIN_RESTARTED_AT) is not None
    is_tracked = annotation(moment.change.object, names.DRAIN_RESTARTED_AT) is not None
    if is_tracked and not was_tracked:
        yield f"The only Pod of {name} stays until its successor is Ready."
    elif was_tracked and not is_tracked:
        yield f"The rollout of {name} is over; nothing holds its Pods any more."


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
