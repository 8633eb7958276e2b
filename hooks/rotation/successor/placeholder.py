"""The Pod that holds a node's worth of room for the Pods of a node that is to go.

Owns its names and its manifest. Leaves its size to :mod:`hooks.rotation.successor.size`, its labels to
:mod:`hooks.rotation.successor.likeness`, and when it exists to :mod:`hooks.rotation.steps.placeholder`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from hashlib import sha256
from math import floor
from typing import Final

from hooks import names
from hooks.rotation.model.objects import (
    Claim,
    Node,
    Pod,
    PodTerm,
    Policy,
    Pool,
    Requirement,
    Resources,
    Selector,
    Toleration,
)
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.successor.affinity import Manifest, anti_affinity, node_affinity
from hooks.rotation.successor.clamp import Clamp, ClampOutcome
from hooks.rotation.successor.demands import demands
from hooks.rotation.successor.effective import (
    Census,
    is_extended,
    larger,
    reschedulable,
)
from hooks.rotation.successor.fit import Cause, by_host, selects
from hooks.rotation.successor.headroom import headroom, instance
from hooks.rotation.successor.likeness import fruitless, likeness
from hooks.rotation.successor.requirements import holds, same_type
from hooks.rotation.successor.size import Size, size, unplanned
from hooks.rotation.successor.taints import tolerated

_LONGEST_NAME: Final = 253
_LONGEST_LABEL: Final = 63
_HASH_DIGITS: Final = 8
_MOST_OF_A_NODE: Final = Fraction(9, 10)
_FEW_PODS: Final = 8
"""So many find their slots on nearly every instance type."""
_PLACEHOLDERS: Final = PodTerm(
    names.HOSTNAME_LABEL, Selector((), (Requirement(names.SURGE_FOR, "Exists"),))
)
_NOBODY: Final = 65535
"""The user that the pause image is built for."""


@dataclass(frozen=True, slots=True)
class Placeholder:
    """A placeholder to be, and how it came to its size.

    ``given_up`` are the configured keys of which the pool allows nothing that the node has.
    """

    manifest: Manifest
    requests: Resources
    clamped: Clamp = field(default_factory=Clamp)
    census: Census = field(default_factory=Census)
    given_up: tuple[str, ...] = ()
    relaxed: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What a placeholder rests on beside the old node."""

    due_hosts: tuple[str, ...] = ()
    """Hosts that are better avoided, the most important first."""
    daemon_sets: tuple[Pod, ...] = ()
    avoided: frozenset[str] = frozenset()
    """For which causes this attempt has ruled Nodes out."""


def name_of(claim_name: str) -> str:
    """Return the name of a claim's placeholder: a DNS subdomain, cut and hashed over 253."""
    name = names.PLACEHOLDER_PREFIX + claim_name
    if len(name) <= _LONGEST_NAME:
        return name
    # A part of a DNS name may neither end with a hyphen nor be followed by one after its dot.
    kept = name[: _LONGEST_NAME - _HASH_DIGITS - 1].rstrip("-.")
    return f"{kept}-{_hash(claim_name)}"


def label_value(claim_name: str) -> str:
    """Return a claim's name as a label value: over 63 characters its first 54 and a hash."""
    if len(claim_name) <= _LONGEST_LABEL:
        return claim_name
    return f"{claim_name[: _LONGEST_LABEL - _HASH_DIGITS - 1]}-{_hash(claim_name)}"


def _hash(text: str) -> str:
    return sha256(text.encode()).hexdigest()[:_HASH_DIGITS]


def build(
    pool: Pool,
    policy: Policy,
    claim: Claim,
    node: Node,
    pods: tuple[Pod, ...],
    around: Surroundings,
    *,
    namespace: str,
    image: str,
) -> Placeholder | str:
    """Size and write the placeholder for a candidate; or say why no node of the pool would do.

    ``claim`` and ``node`` are live reads, ``pods`` all Pods of that Node.
    """
    movers = reschedulable(pods)
    needed = demands(pool, node, movers, turn=fruitless(claim))
    if isinstance(needed, str):
        return needed
    room = size(pool, claim, node, pods, around.daemon_sets)
    requests = room.requests
    if _asks_for_more(pool, claim, node, around.avoided):
        requests = larger(requests, _most_of_a_node(claim, room))
    # Karpenter brings no node for what it doesn't know of, but the old instance type may have it.
    unknown = unplanned(claim, requests) if fruitless(claim) > 0 else ()
    if unknown and (same := same_type(node.labels, pool.requirements)):
        requests = {name: amount for name, amount in requests.items() if name not in unknown}
        needed = {**needed, names.INSTANCE_TYPE_LABEL: same}
    if Cause.SMALL in around.avoided and room.clamped.outcome is not ClampOutcome.REFUSED:
        policy = replace(policy, required=(*policy.required, names.INSTANCE_TYPE_LABEL))
    elif _are_many_and_small(claim, room):
        policy = replace(policy, preferred=(*policy.preferred, names.INSTANCE_TYPE_LABEL))
    like = likeness(pool, policy, claim, node, needed)
    hosts = (node.labels.get(names.HOSTNAME_LABEL, node.name), *around.due_hosts)
    barred = (Requirement(names.AVOID, "DoesNotExist"),) if around.avoided else ()
    alone = policy.parallelism == 1 and not any(each.anchor for each in pool.siblings)
    parts = {
        "nodeAffinity": node_affinity(
            (*like.required, *barred),
            like.preferred,
            hosts,
            () if alone else _unless_anothers(claim),
        ),
        "podAntiAffinity": anti_affinity(
            (*(() if alone else (_PLACEHOLDERS,)), *_apart(movers, pods))
        ),
    }
    affinity = {kind: part for kind, part in parts.items() if part}
    manifest = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name_of(claim.name),
            "namespace": namespace,
            "labels": {names.SURGE_FOR: label_value(claim.name)},
            "annotations": {
                names.DO_NOT_DISRUPT: names.TRUE,
                names.SURGE_FOR: claim.name,
            },
        },
        "spec": _spec(pool, affinity, tolerated(pool, node, movers), _container(image, requests)),
    }
    return Placeholder(manifest, requests, room.clamped, room.census, like.given_up, like.relaxed)


def _unless_anothers(claim: Claim) -> tuple[Requirement, ...]:
    """A Node that no lane has marked, or this one; Karpenter goes by the first."""
    own = Requirement(names.SURGE_FOR, "In", (label_value(claim.name),))
    return (Requirement(names.SURGE_FOR, "DoesNotExist"), own)


def _asks_for_more(pool: Pool, claim: Claim, node: Node, avoided: frozenset[str]) -> bool:
    """Whether a host was ruled out, and a node as large as the old one is likely to be had."""
    if not avoided - {Cause.CANDIDATE} or headroom(pool, instance(claim)):
        return False
    allowed = all(holds(each, node.labels) for each in pool.requirements if each.key in node.labels)
    return Cause.SMALL in avoided or (allowed and fruitless(claim) < 1)


def _most_of_a_node(claim: Claim, room: Size) -> Resources:
    """So much that nodes in use have no room for it: Karpenter lets no Pod ask for a new node."""
    free = (claim.allocatable or {}).get("cpu", 0) - room.daemons.get("cpu", 0)
    return {"cpu": Fraction(floor(free * _MOST_OF_A_NODE * 1000), 1000)} if free > 0 else {}


def _are_many_and_small(claim: Claim, room: Size) -> bool:
    """Whether the Pods fill the old node's slots sooner than its processors or its memory."""
    has, count = claim.allocatable or {}, room.census.counted
    shares = (room.requests.get(name, 0) / has[name] for name in ("cpu", "memory") if has.get(name))
    return count > _FEW_PODS and count > max(shares, default=0) * has.get("pods", 0)


def _apart(movers: Sequence[Pod], pods: Sequence[Pod]) -> Iterator[PodTerm]:
    """Whom the successor may not run.

    A spread constraint counts Pods of its own namespace, so it can't be copied: a host without any
    of its Pods is one that they may enter. DaemonSets are on every host.
    """
    daemons = [pod for pod in pods if pod.controller_kind == "DaemonSet"]
    terms = (term for pod in movers for term in by_host((*pod.anti_affinity, *pod.spread)))
    return (replace(t, max_skew=1) for t in terms if not any(selects(t, pod) for pod in daemons))


def _spec(
    pool: Pool, affinity: Manifest, borne: Sequence[Toleration], container: Manifest
) -> Manifest:
    tolerations = [_toleration(each) for each in borne]
    # Neither preemptionPolicy nor priority is set: admission takes them from the class, and
    # refuses a Pod that says otherwise.
    return {
        "nodeSelector": {names.NODEPOOL_LABEL: pool.name},
        **({"affinity": affinity} if affinity else {}),
        **({"tolerations": tolerations} if tolerations else {}),
        "priorityClassName": names.PRIORITY_CLASS,
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "terminationGracePeriodSeconds": 0,
        "restartPolicy": "Always",
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": _NOBODY,
            "runAsGroup": _NOBODY,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [container],
    }


def _container(image: str, requests: Resources) -> Manifest:
    return {
        "name": "pause",
        "image": image,
        "resources": _resources(requests),
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
            "runAsNonRoot": True,
        },
    }


def _resources(requests: Resources) -> Manifest:
    amounts = {name: format_quantity(requests[name]) for name in sorted(requests)}
    # For what can't be overcommitted the API server asks an equal limit.
    limits = {name: amount for name, amount in amounts.items() if is_extended(name)}
    if any(name.startswith("hugepages-") for name in amounts) and not {"cpu", "memory"} & {
        *amounts
    }:
        # The API server refuses huge pages without one of them; nothing more is reserved by it.
        amounts = {"cpu": format_quantity(Fraction(0)), **amounts}
    return {
        **({"requests": amounts} if amounts else {}),
        **({"limits": limits} if limits else {}),
    }


def _toleration(toleration: Toleration) -> Manifest:
    return {
        "key": toleration.key,
        "operator": "Exists" if toleration.value is None else "Equal",
        **({"value": toleration.value} if toleration.value else {}),
        **({"effect": toleration.effect} if toleration.effect else {}),
    }
