"""Builds the affinity rules of the placeholder Pod, which makes Karpenter provision a successor.

The node affinity has two sources. The policy's ``matchNodeRequirements`` lists labels that the new node
should share with the old node. The old node's Pods add their own scheduling constraints. If no matching
node is available, the policy's labels become preferences. The Pods' constraints always stay required.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import chain, islice
from typing import Any, Final

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import PodTerm
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.successor.pod_constraints import LabelRequirements
from hooks.rotation.successor.requirements import (
    intersect_requirements,
    requirements_matching_node,
    unmatchable_keys,
)

type Manifest = dict[str, Any]
"""A Kubernetes manifest, or part of one, as plain JSON data with its keys in a fixed order."""

_MAX_AVOIDED_HOSTS: Final = 100
_MAX_ANTI_AFFINITY_TERMS: Final = 100
_LABEL_VALUE: Final = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?")

# Karpenter considers only the preference with the highest weight, and moves on to the next when that one
# cannot be met. So the policy's preferred labels, all together, come first. Avoiding nodes comes last,
# because a new node never has the hostname of an existing one.
_WEIGHT_ALL_PREFERRED: Final = 100
_WEIGHT_ONE_PREFERRED: Final = 50
_WEIGHT_SIZE: Final = 40
_WEIGHT_AVOIDED_HOSTS: Final = 25
"""The weight of the node affinity preference that steers the placeholder Pod away from certain nodes."""


def omit_empty(**members: object) -> Manifest:
    """Return the members that are not empty, for the fields that a manifest leaves out otherwise."""
    return {key: value for key, value in members.items() if value}


def node_affinity(
    required: tuple[Requirement, ...],
    preferred: tuple[Requirement, ...],
    avoided: Iterable[str],
    one_of: tuple[Requirement, ...] = (),
    size: tuple[Requirement, ...] = (),
) -> Manifest:
    """Return the ``nodeAffinity`` of a Pod manifest, or an empty dict if there are no rules.

    A node must meet all of ``required``, and at least one of ``one_of`` if given. ``avoided`` lists the
    hostnames that the Pod prefers to avoid, the most important first. ``size`` is the preference that
    Karpenter should give up last.
    """
    affinity: Manifest = {}
    # Karpenter gives up all alternatives but the last before it gives up a preference. The first
    # alternative, for which it can provision a node, must then be left.
    if one_of and (preferred or size):
        one_of = (*one_of, one_of[0])
    if required or one_of:
        terms = {
            "nodeSelectorTerms": [
                _match_expressions((*required, alternative)) for alternative in one_of
            ]
            or [_match_expressions(required)]
        }
        affinity["requiredDuringSchedulingIgnoredDuringExecution"] = terms
    preferences = _preferred_terms(preferred, size, avoided)
    return affinity | omit_empty(preferredDuringSchedulingIgnoredDuringExecution=preferences)


def _preferred_terms(
    preferred: tuple[Requirement, ...], size: tuple[Requirement, ...], avoided: Iterable[str]
) -> list[Manifest]:
    """Return the weighted terms of :func:`node_affinity`, the highest weight first."""
    keys = dict.fromkeys(requirement.key for requirement in preferred)
    groups = [tuple(item for item in preferred if item.key == key) for key in keys]
    # The term with the highest weight asks for all the labels at once. If there are several labels,
    # each also gets its own term with a lower weight, so that a partial match is still preferred.
    terms = []
    if preferred:
        terms.append(_weighted_term(_WEIGHT_ALL_PREFERRED, (*preferred, *size)))
    if len(groups) > 1:
        terms += (_weighted_term(_WEIGHT_ONE_PREFERRED, (*group, *size)) for group in groups)
    if size:
        terms.append(_weighted_term(_WEIGHT_SIZE, size))
    # Avoiding hosts is only a preference, because Karpenter provisions no node for a Pod with a hostname
    # requirement. A name that is not a valid label value would make the whole Pod invalid.
    valid = (host for host in dict.fromkeys(avoided) if _LABEL_VALUE.fullmatch(host))
    hostnames = tuple(sorted(islice(valid, _MAX_AVOIDED_HOSTS)))
    if hostnames:
        avoid = Requirement(names.HOSTNAME_LABEL, "NotIn", hostnames)
        terms.append(_weighted_term(_WEIGHT_AVOIDED_HOSTS, (avoid,)))
    return terms


def _weighted_term(weight: int, requirements: tuple[Requirement, ...]) -> Manifest:
    return {"weight": weight, "preference": _match_expressions(requirements)}


def _match_expressions(requirements: tuple[Requirement, ...]) -> Manifest:
    return {
        "matchExpressions": [
            {"key": requirement.key, "operator": requirement.operator}
            | omit_empty(values=list(requirement.values))
            for requirement in requirements
        ]
    }


def anti_affinity(terms: Iterable[PodTerm]) -> Manifest:
    """Return the ``podAntiAffinity`` of a Pod manifest, or an empty dict if there are no terms."""
    # Only the first 100 distinct terms are included. Omitting the rest is safe, because the new node is
    # checked against all anti-affinity terms before the old node is deleted.
    rendered = [
        _pod_affinity_term(term) for term in islice(dict.fromkeys(terms), _MAX_ANTI_AFFINITY_TERMS)
    ]
    return omit_empty(requiredDuringSchedulingIgnoredDuringExecution=rendered)


def _pod_affinity_term(term: PodTerm) -> Manifest:
    manifest = {"labelSelector": _label_selector(term.selector)}
    manifest |= omit_empty(namespaces=list(term.namespaces))
    # An empty selector selects every namespace, so it must not be left out.
    if term.namespace_selector is not None:
        manifest["namespaceSelector"] = _label_selector(term.namespace_selector)
    return {**manifest, "topologyKey": term.topology_key}


def _label_selector(selector: Selector) -> Manifest:
    expressions = _match_expressions(selector.match_expressions)
    return omit_empty(matchLabels=dict(selector.match_labels), **expressions)


PLATFORM_LABELS: Final = frozenset({names.ARCH_LABEL, names.OS_LABEL})
"""The architecture and OS labels. A Pod's images depend on them even if its spec does not say so."""


@dataclass(frozen=True, slots=True)
class NodeAffinityRules:
    """The node labels that the placeholder Pod requires or prefers for the new node."""

    required: tuple[Requirement, ...]
    preferred: tuple[Requirement, ...]
    dropped_keys: tuple[str, ...]
    """The RotationPolicy's label keys that are ignored, because no new node can have the old node's value."""
    relaxed_keys: tuple[str, ...]
    """The RotationPolicy's required label keys that are not enforced, so that a new node is easier to get."""


def choose_node_affinity(
    pool: Pool, policy: Policy, claim: Claim, node: Node, pod_requirements: LabelRequirements
) -> NodeAffinityRules:
    """Choose the node labels that the placeholder Pod requires or prefers for the new node."""
    sources = (claim, node.labels, pool.requirements)
    reserved = _reservation_keys(policy, node)
    relaxed = _keys_to_relax(pool, [key for key in policy.required if key not in reserved], claim)
    kept = [key for key in policy.required if key not in (*reserved, *relaxed)]
    required = {key: requirements_matching_node((key,), *sources) for key in kept}
    for key, from_pods in pod_requirements.items():
        # If the Pods rule out the old node's value, their requirement wins over the policy's.
        both = (*required.get(key, ()), *from_pods)
        required[key] = intersect_requirements(both, ()) or from_pods
    preferred_keys = (key for key in (*policy.preferred, *relaxed) if key not in kept)
    dropped = unmatchable_keys((*policy.required, *policy.preferred), *sources)
    return NodeAffinityRules(
        tuple(chain.from_iterable(required.values())),
        requirements_matching_node(preferred_keys, *sources),
        dropped,
        (*reserved, *relaxed),
    )


def _reservation_keys(policy: Policy, node: Node) -> list[str]:
    """Return the label keys that the new node need not match if the old node uses a capacity reservation.

    These are the keys for capacity type and capacity reservation among the RotationPolicy's required
    labels. Return an empty list if the old node's capacity type is not ``reserved``.
    """
    if node.labels.get(names.CAPACITY_TYPE_LABEL) != "reserved":
        return []
    # Requiring these labels could block the new node, because the old node may occupy the capacity
    # reservation's only slot. If a slot is free, Karpenter uses it without being asked.
    return [
        k for k in policy.required if k == names.CAPACITY_TYPE_LABEL or "capacity-reservation" in k
    ]


def count_capacity_failures(claim: Claim) -> int:
    """Return how many attempts to rotate the NodeClaim failed because they got no successor."""
    return claim.retry_count - claim.other_failures if isinstance(claim.retry_count, int) else 0


def _keys_to_relax(pool: Pool, keys: list[str], claim: Claim) -> list[str]:
    """Return the labels, such as the zone, that the placeholder Pod should now prefer instead of require.

    ``keys`` are the labels that the new node must normally share with the old node. Return some or all of
    them if an earlier rotation attempt got no new node, and an empty list otherwise.
    """
    failures = count_capacity_failures(claim)
    if failures < 1:
        return []
    capacity_key = names.CAPACITY_TYPE_LABEL
    single_type = any(
        (r.key, r.operator, len(r.values)) == (capacity_key, "In", 1) for r in pool.requirements
    )
    # After one failure, relax only the capacity type, provided that doing so allows more nodes.
    if failures == 1 and capacity_key in keys and not single_type:
        return [capacity_key]
    # Otherwise relax everything except the architecture and OS.
    return [key for key in keys if key not in PLATFORM_LABELS]
