"""Builds the placeholder Pod, which reserves capacity for the Pods of the node being rotated.

This module produces the name and the manifest of the placeholder Pod.
:mod:`hooks.rotation.successor.placeholder_size` computes its requests,
:mod:`hooks.rotation.successor.affinity` chooses its node affinity, and
:mod:`hooks.rotation.steps.placeholder` decides when the Pod exists.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from hashlib import sha256
from math import floor
from typing import Final

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import RotationSettings
from hooks.rotation.model.pods import Pod, PodTerm, Toleration
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.quantity import Resources, format_quantity
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.successor.affinity import (
    Manifest,
    anti_affinity,
    choose_node_affinity,
    count_capacity_failures,
    node_affinity,
    omit_empty,
)
from hooks.rotation.successor.larger_node import TentativeSize, larger_requests
from hooks.rotation.successor.merged_pools import choice_of
from hooks.rotation.successor.minimum_size import (
    estimate_minimum_size,
    same_family,
    size_after_rejection,
)
from hooks.rotation.successor.node_fit import AvoidReason, hostname_terms, term_matches_pod
from hooks.rotation.successor.nodepool_limits import exceeded_limits, instance_capacity
from hooks.rotation.successor.placeholder_size import (
    ClampOutcome,
    ClampResult,
    PlaceholderSize,
    compute_placeholder_size,
    expected_daemon_pods,
    unlisted_extended_resources,
)
from hooks.rotation.successor.pod_constraints import Term, combine_pod_constraints
from hooks.rotation.successor.pod_requests import (
    NETWORK_RESOURCES,
    PodCounts,
    daemon_pods,
    max_resources,
    reschedulable_pods,
)
from hooks.rotation.successor.requirements import (
    conflicting_requirement,
    labels_satisfy,
    require_same_instance_type,
)
from hooks.rotation.successor.spread import SpreadRules, spread_rules
from hooks.rotation.successor.taints import placeholder_tolerations

_MAX_NAME_LENGTH: Final = 253
_MAX_LABEL_LENGTH: Final = 63
_HASH_DIGITS: Final = 8
_NEW_NODE_CPU_SHARE: Final = Fraction(9, 10)
_OTHER_PLACEHOLDERS: Final = PodTerm(
    names.HOSTNAME_LABEL, Selector((), (Requirement(names.SURGE_FOR, "Exists"),))
)
_PAUSE_USER_ID: Final = 65535
"""The user ID that the pause image is built to run as."""
_LOWEST_LIMITS: Final = {
    "cpu": Fraction(1, 10),
    "memory": Fraction(64 * 2**20),
    "ephemeral-storage": Fraction(64 * 2**20),
}
"""Limits that leave the container runtime enough to start the container, however little it requests."""


@dataclass(frozen=True, slots=True)
class Placeholder:
    """The manifest of a placeholder Pod, and what logs and Events report about that Pod."""

    manifest: Manifest
    requests: Resources
    clamped: ClampResult = field(default_factory=ClampResult)
    census: PodCounts = field(default_factory=PodCounts)
    # Labels in the policy's `matchNodeRequirements` that are left out, because no new node can have the
    # old node's value.
    dropped_keys: tuple[str, ...] = ()
    # Labels in the policy's `matchNodeRequirements` that are no longer required, because a matching
    # node may be unavailable.
    relaxed_keys: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class PlaceholderContext:
    """The cluster state needed to build a placeholder Pod: the nodes to avoid, and the DaemonSets."""

    due_hosts: tuple[str, ...] = ()
    """The hostnames of nodes that the placeholder Pod should avoid, the most important first."""
    daemon_sets: tuple[Pod, ...] = ()
    avoided: frozenset[str] = frozenset()
    """The reasons (:class:`AvoidReason` values) for which this rotation attempt has rejected Nodes so far."""
    rejected_new_nodes: tuple[Node, ...] = ()
    """Those of the rejected Nodes that were provisioned during the attempt."""
    shares_nodes: bool = False
    """Whether a Node of the NodePool is the successor in another NodePool's rotation."""
    may_enlarge: bool = True
    """Whether the attempt may ask for a larger node than the old one."""
    keeps_spread: bool = True
    """Whether the attempt requires a node that keeps the spread that the old node's Pods prefer."""


def placeholder_name_for(claim_name: str) -> str:
    """Return the name of the placeholder Pod that reserves a new node for the given old NodeClaim."""
    return pod_name_for(names.PLACEHOLDER_PREFIX, claim_name)


def pod_name_for(prefix: str, claim_name: str) -> str:
    """Return a Pod name that consists of ``prefix`` and a NodeClaim's name.

    A name longer than the 253 characters allowed for a DNS subdomain is truncated and ends in a hash.
    """
    name = prefix + claim_name
    if len(name) <= _MAX_NAME_LENGTH:
        return name
    # A label in a DNS name must not begin or end with a hyphen, so strip trailing dots and hyphens
    # before appending the hash.
    kept = name[: _MAX_NAME_LENGTH - _HASH_DIGITS - 1].rstrip("-.")
    return f"{kept}-{_hash(claim_name)}"


def label_value(claim_name: str) -> str:
    """Return a NodeClaim's name in a form that is valid as a label value.

    A name longer than 63 characters is shortened to its first 54 characters and a hash.
    """
    if len(claim_name) <= _MAX_LABEL_LENGTH:
        return claim_name
    return f"{claim_name[: _MAX_LABEL_LENGTH - _HASH_DIGITS - 1]}-{_hash(claim_name)}"


def _hash(text: str) -> str:
    return sha256(text.encode()).hexdigest()[:_HASH_DIGITS]


def build_placeholder(
    pool: Pool,
    policy: Policy,
    claim: Claim,
    node: Node,
    pods: tuple[Pod, ...],
    context: PlaceholderContext,
    settings: RotationSettings,
) -> Placeholder | str:
    """Build the placeholder Pod that reserves capacity for the Pods of the node being rotated.

    If no new node of the NodePool could run the old node's Pods, return a message that says why.
    """
    # `claim` and `node` must have been read from the API server, and `pods` are all Pods on that Node.
    moving_pods = reschedulable_pods(pods)
    label_requirements = combine_pod_constraints(
        pool, node, moving_pods, turn=count_capacity_failures(claim)
    )
    if isinstance(label_requirements, str):
        return label_requirements
    sizing = compute_placeholder_size(pool, claim, node, pods, context.daemon_sets)
    forcing = _requests_forcing_new_node(pool, claim, node, sizing, context.avoided)
    requests: Resources = max_resources(sizing.requests, forcing)
    # Karpenter provisions no node for a resource that it does not know. After an attempt that got no
    # node, ask for the old instance type instead, which may have the resource.
    unknown = (
        unlisted_extended_resources(claim, requests) if count_capacity_failures(claim) > 0 else ()
    )
    if unknown and (old_type := require_same_instance_type(node.labels, pool.requirements)):
        requests = {name: amount for name, amount in requests.items() if name not in unknown}
        label_requirements = {**label_requirements, names.INSTANCE_TYPE_LABEL: old_type}
    if AvoidReason.ZONE in context.avoided and names.ZONE_LABEL in node.labels:
        old_zone = Requirement(names.ZONE_LABEL, "In", (node.labels[names.ZONE_LABEL],))
        label_requirements = {**label_requirements, names.ZONE_LABEL: (old_zone,)}
    required_size, preferred_size = _size_rules(pool, claim, node, pods, sizing, context)
    spread = spread_rules(pool, node, pods) if context.keeps_spread else SpreadRules()
    # Like the policy's own keys, these are relaxed after attempts that got no node.
    added_keys = [key for key in spread.same_labels if key not in policy.required]
    policy = replace(policy, required=(*policy.required, *added_keys))
    spread_label = {names.KEEPS_SPREAD: names.TRUE} if spread.anti_affinity or added_keys else {}
    node_rules = choose_node_affinity(pool, policy, claim, node, label_requirements)
    clamped = sizing.clamped
    tentative: dict[str, str] = {}
    if _needs_larger_node(sizing, context) and (
        larger := larger_requests(
            pool, claim, node, replace(sizing, requests=requests), node_rules.required
        )
    ):
        requests = larger
        clamped = replace(clamped, outcome=ClampOutcome.ENLARGED)
        tentative = {names.TENTATIVE_SIZE: TentativeSize.LARGER.value}
    elif (
        clamped.outcome is ClampOutcome.CLAMPED
        and context.may_enlarge
        and not context.rejected_new_nodes
    ):
        tentative = {names.TENTATIVE_SIZE: TentativeSize.ESTIMATED.value}
    # The moved Pods would have to wait for what the placeholder Pod has taken. One unit is enough to get an
    # instance type that has the resource.
    requests = {
        name: min(amount, Fraction(1)) if name in NETWORK_RESOURCES else amount
        for name, amount in requests.items()
    }
    hosts = (node.labels.get(names.HOSTNAME_LABEL, node.name), *context.due_hosts)
    not_rejected = (Requirement(names.AVOID, "DoesNotExist"),) if context.avoided else ()
    only_rotation = _is_only_rotation(pool, policy, claim, context)
    affinity = omit_empty(
        nodeAffinity=node_affinity(
            (*choice_of(pool), *node_rules.required, *required_size, *not_rejected),
            node_rules.preferred,
            () if pool.rejects_hostname_preference else hosts,
            () if only_rotation else _not_used_by_other_rotation(claim),
            preferred_size,
        ),
        podAntiAffinity=anti_affinity(
            (
                *(() if only_rotation else (_OTHER_PLACEHOLDERS,)),
                *_anti_affinity_terms(moving_pods, pods),
                *spread.anti_affinity,
            )
        ),
    )
    round_label = {names.ROUND_DIVISOR: str(claim.round_divisor)} if claim.round_divisor > 1 else {}
    labels = {
        **names.PLACEHOLDER_LABELS,
        **tentative,
        **spread_label,
        **round_label,
        names.SURGE_FOR: label_value(claim.name),
    }
    tolerations = placeholder_tolerations(pool, node, moving_pods)
    spec = pod_spec(pool, affinity, tolerations, pause_container(settings.image, requests))
    manifest = pod_manifest(placeholder_name_for(claim.name), claim.name, settings, labels, spec)
    return Placeholder(
        manifest,
        requests,
        clamped,
        sizing.census,
        node_rules.dropped_keys,
        node_rules.relaxed_keys,
    )


def _is_only_rotation(
    pool: Pool, policy: Policy, claim: Claim, context: PlaceholderContext
) -> bool:
    """Return whether no other rotation can want the node that the placeholder Pod gets."""
    if policy.parallelism > 1 or context.shares_nodes or choice_of(pool):
        return False
    return all(lane.anchor == claim.name for lane in pool.active_lanes)


def _needs_larger_node(sizing: PlaceholderSize, context: PlaceholderContext) -> bool:
    """Return whether a node of the old size is known to be too small, and a larger one is worth a try."""
    outcome = sizing.clamped.outcome
    was_too_small = bool(context.rejected_new_nodes) and AvoidReason.OCCUPIED in context.avoided
    too_small = outcome is ClampOutcome.BAND_EXCEEDED or (
        outcome is ClampOutcome.CLAMPED and was_too_small
    )
    return too_small and context.may_enlarge


def _not_used_by_other_rotation(claim: Claim) -> tuple[Requirement, ...]:
    """Return node requirements that keep the placeholder Pod off nodes reserved to replace other NodeClaims.

    A node is acceptable if it meets any one of the requirements.
    """
    # The `surge-for` label of a reserved Node names the old NodeClaim that the Node replaces.
    own = Requirement(names.SURGE_FOR, "In", (label_value(claim.name),))
    # "The label is absent" comes first, because Karpenter provisions a node for the first alternative.
    return (Requirement(names.SURGE_FOR, "DoesNotExist"), own)


def _requests_forcing_new_node(
    pool: Pool, claim: Claim, node: Node, sizing: PlaceholderSize, avoided: frozenset[str]
) -> Resources:
    """Return a CPU request so large that Karpenter has to provision a new node for the placeholder Pod.

    Return an empty dict if the Pod may be scheduled on an existing node. ``avoided`` contains the reasons why
    this rotation attempt has rejected nodes as replacements, such as "small".
    """
    # Force a new node only if this attempt has already rejected a node other than the old one.
    if not avoided - {AvoidReason.CANDIDATE}:
        return {}
    # A node as large as the old one must fit the limits, and should be likely to be available.
    if exceeded_limits(pool, instance_capacity(claim)):
        return {}
    allowed = all(
        labels_satisfy(rule, node.labels) for rule in pool.requirements if rule.key in node.labels
    )
    got_no_node = claim.spread_relaxed or count_capacity_failures(claim) > 0
    if AvoidReason.SMALL not in avoided and (got_no_node or not allowed):
        return {}
    # A Pod cannot ask for a new node explicitly. It can only request more than the existing nodes have
    # free. So request 90% of the CPU that the old node has left after its DaemonSets, if they leave any.
    free = claim.allocatable.get("cpu", 0) - sizing.daemons.get("cpu", 0)
    return {"cpu": Fraction(floor(free * _NEW_NODE_CPU_SHARE * 1000), 1000)} if free > 0 else {}


def _size_rules(
    pool: Pool,
    claim: Claim,
    node: Node,
    pods: Sequence[Pod],
    sizing: PlaceholderSize,
    context: PlaceholderContext,
) -> tuple[Term, Term]:
    """Return the required and the preferred node labels for what the Pod's requests cannot ask for."""
    daemons = expected_daemon_pods(pool, node, context.daemon_sets)
    # An estimate is only a preference, which Karpenter gives up if the NodePool has no such machine.
    wanted = estimate_minimum_size(node, pods, daemons).requirements
    # Another family may have other devices, and divide them differently.
    if any(cut.is_shared_device for cut in sizing.clamped.cuts):
        wanted += same_family(node)
    if AvoidReason.SMALL not in context.avoided:
        return (), tuple(dict.fromkeys(wanted))
    too_small = [each for each in context.rejected_new_nodes if each.avoided == AvoidReason.SMALL]
    needed = size_after_rejection(node, too_small)
    may_be_unavailable = (
        count_capacity_failures(claim) > 0
        or sizing.clamped.outcome is ClampOutcome.REFUSED
        or conflicting_requirement(names.INSTANCE_TYPE_LABEL, node.labels, pool.requirements)
    )
    if may_be_unavailable:
        return (), tuple(dict.fromkeys((*wanted, *needed)))
    return needed, tuple(rule for rule in dict.fromkeys(wanted) if rule not in needed)


def _anti_affinity_terms(moving_pods: Sequence[Pod], pods: Sequence[Pod]) -> Iterator[PodTerm]:
    """Yield anti-affinity terms that make the placeholder Pod avoid the same Pods as ``moving_pods`` do.

    ``pods`` are all Pods on the old node, and ``moving_pods`` are those that must move to the new node.
    """
    daemons = daemon_pods(pods)
    # The placeholder Pod must follow the moving Pods' anti-affinity and topology spread rules on the
    # hostname key. A spread constraint counts only Pods in its own Pod's namespace, so it cannot be
    # copied to the placeholder Pod. It becomes an anti-affinity term instead, since a node without any
    # matching Pod satisfies the spread.
    terms = (
        term for pod in moving_pods for term in hostname_terms((*pod.anti_affinity, *pod.spread))
    )
    return (
        replace(t, max_skew=1)
        for t in terms
        # Omit terms that match a DaemonSet Pod, because DaemonSets run on every node.
        if not any(term_matches_pod(t, pod) for pod in daemons)
    )


def pod_manifest(
    name: str, claim: str, settings: RotationSettings, labels: Mapping[str, str], spec: Manifest
) -> Manifest:
    """Return the manifest of an idle Pod for the rotation of the NodeClaim ``claim``."""
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "namespace": settings.namespace,
            "labels": {**settings.placeholder_labels, **labels},
            # `surge-for` tells every release that the Pod is no workload, and belongs to this rotation.
            "annotations": {
                **settings.placeholder_annotations,
                names.DO_NOT_DISRUPT: names.TRUE,
                names.SURGE_FOR: claim,
            },
        },
        "spec": spec,
    }


def pod_spec(
    pool: Pool, affinity: Manifest, pod_tolerations: Sequence[Toleration], container: Manifest
) -> Manifest:
    """Return the spec of an idle Pod in the NodePool that meets the Pod Security level ``restricted``."""
    tolerations = [_toleration(toleration) for toleration in pod_tolerations]
    # Do not set preemptionPolicy or priority. Admission copies them from the PriorityClass, and rejects
    # a Pod that specifies different values.
    return {
        **({} if choice_of(pool) else {"nodeSelector": {names.NODEPOOL_LABEL: pool.name}}),
        **omit_empty(affinity=affinity, tolerations=tolerations),
        "priorityClassName": names.PRIORITY_CLASS,
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "terminationGracePeriodSeconds": 0,
        "restartPolicy": "Always",
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": _PAUSE_USER_ID,
            "runAsGroup": _PAUSE_USER_ID,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [container],
    }


def pause_container(image: str, requests: Resources) -> Manifest:
    """Return the container of an idle Pod, with the fields that admission policies often require."""
    return {
        "name": names.PAUSE_CONTAINER,
        "image": image,
        "resources": _resources(requests),
        # Common admission policies require a probe. `/pause -v` prints a version and exits. In another
        # image the probe fails, which is harmless: a rotation needs the Pod to be Running, not Ready.
        "readinessProbe": {"exec": {"command": ["/pause", "-v"]}, "periodSeconds": 60},
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
            "runAsNonRoot": True,
        },
    }


def _resources(requests: Resources) -> Manifest:
    """Return the container's requests and limits, which leave nothing for a LimitRange to fill in.

    Karpenter and the scheduler use a limit only in place of a missing request. Every limit here has a
    request, so the limits do not affect which node the Pod gets.
    """
    # A request for zero reserves nothing. The API server also rejects huge pages without CPU or memory.
    amounts = {"cpu": Fraction(0), "memory": Fraction(0), **requests}
    # If all limits equalled the requests, the Pod's QoS class would be Guaranteed. A kubelet with a static
    # CPU or memory manager would then pin resources for the Pod, or reject the Pod.
    limits = {**amounts, "cpu": amounts["cpu"] + Fraction(1, 1000)}
    return {
        "requests": {name: format_quantity(amounts[name]) for name in sorted(amounts)},
        "limits": {
            name: format_quantity(max(limits[name], _LOWEST_LIMITS.get(name, Fraction(0))))
            for name in sorted(limits)
        },
    }


def _toleration(toleration: Toleration) -> Manifest:
    return {
        "key": toleration.key,
        "operator": "Exists" if toleration.value is None else "Equal",
        **omit_empty(value=toleration.value, effect=toleration.effect),
    }
