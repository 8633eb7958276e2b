"""Chooses the placeholder Pod's node affinity, and renders its affinity rules as manifest fragments.

The node affinity combines the policy's ``matchNodeRequirements``, which makes the successor node
resemble the old node, with the constraints of the old node's Pods. The policy's requirements are
relaxed when no such node is available. The Pods' constraints never are.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from itertools import islice
from typing import Any, Final, TypeAlias

from hooks import names
from hooks.rotation.model.objects import PodTerm, Requirement, Selector

Manifest: TypeAlias = dict[str, Any]
"""A Kubernetes manifest, or part of one, as plain JSON data with its keys in a fixed order."""

_MAX_AVOIDED_HOSTS: Final = 100
_MAX_ANTI_AFFINITY_TERMS: Final = 100
_LABEL_VALUE: Final = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?")

_WEIGHT_ALL_PREFERRED: Final = 100
_WEIGHT_ONE_PREFERRED: Final = 50
_WEIGHT_AVOIDED_HOSTS: Final = 25
"""The weight of the preference to avoid certain nodes, which is the lowest of the three weights.

Karpenter considers only the preference with the highest weight, and moves on to the next when that one
cannot be met. So the policy's preferred labels, all together, come first. Avoiding nodes comes last,
because a new node never has the hostname of an existing one.
"""


def node_affinity(
    required: tuple[Requirement, ...],
    preferred: tuple[Requirement, ...],
    avoided: Iterable[str],
    one_of: tuple[Requirement, ...] = (),
) -> Manifest:
    """Return the ``nodeAffinity`` of a Pod manifest, or an empty dict if there are no rules.

    A node must meet all of ``required`` and, if ``one_of`` is given, at least one of those
    requirements. ``avoided`` lists hostnames to stay away from, the most important first, and only the
    first 100 are used. Avoiding them is only a preference, because Karpenter provisions no node for a
    Pod with a hostname requirement.
    """
    affinity: Manifest = {}
    if required or one_of:
        terms = {
            "nodeSelectorTerms": [
                _match_expressions((*required, alternative)) for alternative in one_of
            ]
            or [_match_expressions(required)]
        }
        affinity["requiredDuringSchedulingIgnoredDuringExecution"] = terms
    preferences = [*_preferred_terms(preferred), *_avoid_hosts_terms(avoided)]
    if preferences:
        affinity["preferredDuringSchedulingIgnoredDuringExecution"] = preferences
    return affinity


def _preferred_terms(preferred: tuple[Requirement, ...]) -> list[Manifest]:
    """Return weighted affinity terms that prefer all the labels together, and then each label by itself."""
    keys = dict.fromkeys(requirement.key for requirement in preferred)
    groups = [tuple(item for item in preferred if item.key == key) for key in keys]
    return [
        *([_weighted_term(_WEIGHT_ALL_PREFERRED, preferred)] if preferred else []),
        *(_weighted_term(_WEIGHT_ONE_PREFERRED, group) for group in groups if len(groups) > 1),
    ]


def _avoid_hosts_terms(hosts: Iterable[str]) -> list[Manifest]:
    """Return a weighted affinity term that prefers nodes other than ``hosts``, or [] if there are none."""
    # A name that is not a valid label value cannot be any node's hostname label, and would make the
    # whole Pod invalid.
    valid = (host for host in dict.fromkeys(hosts) if _LABEL_VALUE.fullmatch(host))
    hostnames = tuple(sorted(islice(valid, _MAX_AVOIDED_HOSTS)))
    if not hostnames:
        return []
    avoid = Requirement(names.HOSTNAME_LABEL, "NotIn", hostnames)
    return [_weighted_term(_WEIGHT_AVOIDED_HOSTS, (avoid,))]


def _weighted_term(weight: int, requirements: tuple[Requirement, ...]) -> Manifest:
    return {"weight": weight, "preference": _match_expressions(requirements)}


def _match_expressions(requirements: tuple[Requirement, ...]) -> Manifest:
    return {
        "matchExpressions": [
            {"key": requirement.key, "operator": requirement.operator}
            | ({"values": list(requirement.values)} if requirement.values else {})
            for requirement in requirements
        ]
    }


def anti_affinity(terms: Iterable[PodTerm]) -> Manifest:
    """Return the ``podAntiAffinity`` of a Pod manifest, or an empty dict if there are no terms.

    Only the first 100 distinct terms are included. The rest are still checked before the old node is
    deleted.
    """
    rendered = [
        _pod_affinity_term(term) for term in islice(dict.fromkeys(terms), _MAX_ANTI_AFFINITY_TERMS)
    ]
    return {"requiredDuringSchedulingIgnoredDuringExecution": rendered} if rendered else {}


def _pod_affinity_term(term: PodTerm) -> Manifest:
    namespace_selector = term.namespace_selector
    return {
        "labelSelector": _label_selector(term.selector),
        **({"namespaces": list(term.namespaces)} if term.namespaces else {}),
        **(
            {"namespaceSelector": _label_selector(namespace_selector)}
            if namespace_selector is not None
            else {}
        ),
        "topologyKey": term.topology_key,
    }


def _label_selector(selector: Selector) -> Manifest:
    return {
        **({"matchLabels": dict(selector.match_labels)} if selector.match_labels else {}),
        **(_match_expressions(selector.match_expressions) if selector.match_expressions else {}),
    }
