"""What the Pods that move demand of a node's labels, and whether the pool can bring such a node."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, TypeAlias

from hooks import names
from hooks.rotation.model.objects import Node, Pod, Pool, Requirement
from hooks.rotation.successor.requirements import (
    holds,
    intersection,
    is_of_a_provider,
    is_replicable,
    needs_the_label,
    same_type,
)
from hooks.rotation.successor.taints import keeping_off

Term: TypeAlias = tuple[Requirement, ...]
Demands: TypeAlias = Mapping[str, Term]
"""By label, what a successor has to meet."""

_NODE_NAME: Final = "metadata.name"
_REGION: Final = "topology.kubernetes.io/region"
_ALIASES: Final = {
    "failure-domain.beta.kubernetes.io/zone": names.ZONE_LABEL,
    "failure-domain.beta.kubernetes.io/region": _REGION,
    "beta.kubernetes.io/arch": names.ARCH_LABEL,
    "beta.kubernetes.io/os": names.OS_LABEL,
    "beta.kubernetes.io/instance-type": names.INSTANCE_TYPE_LABEL,
    "topology.ebs.csi.aws.com/zone": names.ZONE_LABEL,
}
_WELL_KNOWN: Final = frozenset({*_ALIASES.values(), "node.kubernetes.io/windows-build"})
_OF_NODE_GROUPS: Final = frozenset(
    {"eks.amazonaws.com/nodegroup", "eks.amazonaws.com/capacityType"}
)
"""Left over from managed node groups: only a template gives them."""
_OF_AGENTS: Final = (
    ".feature.node.kubernetes.io",
    ".nvidia.com",
    ".amd.com",
    ".intel.com",
    ".kubevirt.io",
    ".katacontainers.io",
)
"""Domains under which an agent labels a node once it runs there; Karpenter knows nothing of them."""
_MOST_VALUES: Final = 5


@dataclass(frozen=True, slots=True)
class Need:
    """One demand of a Pod: a node has to meet one of ``terms``.

    Of an ``implied`` one the labels may be those that a driver puts on each node.
    """

    pod: Pod
    source: str
    terms: tuple[Term, ...]
    implied: bool = False

    def is_met(self, node: Node) -> bool:
        """Whether the node meets it."""
        return any(_meets(node, term) for term in self.terms)

    @property
    def worded(self) -> str:
        """The rest of a sentence about its Pod."""
        others = " or another of its terms" if len(self.terms) > 1 else ""
        return f"needs {_worded(self.terms[0]) or 'what no node has'}{others} ({self.source})"


def needs(pod: Pod, old: Node) -> Iterator[Need]:
    """All that a Pod which leaves ``old`` demands of its next node's labels."""
    for key, value in sorted(pod.node_selector.items()):
        yield Need(pod, "nodeSelector", ((Requirement(key, "In", (value,)),),))
    if pod.required_node_terms:
        yield Need(pod, "node affinity", pod.required_node_terms)
    # In the zone where it is, its neighbours allow it; of any other that isn't known.
    terms = (*pod.affinity, *pod.anti_affinity, *pod.spread)
    same = {term.topology_key: "its affinity to other Pods, or its spread" for term in terms}
    same.pop(names.HOSTNAME_LABEL, None)
    for volume in (each for each in pod.volumes if not each.ephemeral):
        if volume.node_terms is None:
            same[names.ZONE_LABEL] = f"volume {volume.claim}, which may be zonal"
        elif volume.node_terms:
            yield Need(pod, f"volume {volume.claim}", volume.node_terms, implied=True)
    if pod.claims_devices:
        same[names.INSTANCE_TYPE_LABEL] = "resourceClaims"
    for key in sorted(same.keys() & old.labels.keys()):
        yield Need(pod, same[key], ((Requirement(key, "In", (old.labels[key],)),),), implied=True)


def demands(
    pool: Pool, old: Node, pods: Sequence[Pod], *, surging: bool = True, turn: int = 0
) -> Demands | str:
    """What one node of the pool has to be for all these Pods; or, in words, why there can be none.

    With each ``turn`` a Pod that has alternatives begins with the next of them.
    """
    for pod in pods:
        if pod.unreadable:
            return f"Pod {pod.key} can't be read: {pod.unreadable}"
        taint = keeping_off(pod, pool.taints)
        if taint is not None:
            return (
                f"Pod {pod.key} doesn't tolerate {taint}, which each new node gets: add the"
                " toleration, or take the taint out of the NodePool's template"
            )
    offered = (
        *(_normal(each, old) for each in pool.requirements),
        Requirement(names.NODEPOOL_LABEL, "In", (pool.name,)),
    )
    found: Demands = {}
    # Who has no choice comes first; of a choice, what the old node meets, as that suits the others.
    for need in sorted((n for pod in pods for n in needs(pod, old)), key=lambda n: len(n.terms)):
        terms = sorted((term for term in need.terms if term), key=lambda t: not _meets(old, t))
        first = turn % max(len(terms), 1)
        terms = terms[first:] + terms[:first]
        if surging or pool.static:
            # Otherwise the Pod itself has to ask for its node, and Karpenter would bring none.
            terms = [_by_hardware(term, offered, old) for term in terms]
        ways = (_with(found, term, offered, old, implied=need.implied) for term in terms)
        way = next((each for each in ways if each is not None), None)
        if way is None and turn:
            return demands(pool, old, pods, surging=surging)
        if way is None:
            return f"Pod {need.pod.key} {need.worded}, {_why_not(need, offered, old)}"
        found = way
    return {key: found[key] for key in sorted(found) if key != names.NODEPOOL_LABEL}


def _by_hardware(term: Term, offered: Term, old: Node) -> Term:
    """The old instance type, where the pool still allows it, in place of what an agent found on it."""
    rest = tuple(each for each in term if not _is_discovered(each, offered, old))
    return rest if rest == term else (*rest, *same_type(old.labels, offered))


def _is_discovered(requirement: Requirement, offered: Term, old: Node) -> bool:
    key = requirement.key
    found = needs_the_label(requirement) and holds(requirement, old.labels)
    of_an_agent = f".{key.rpartition('/')[0]}".endswith(_OF_AGENTS)
    return found and of_an_agent and not _is_given(key, offered)


def _with(found: Demands, term: Term, offered: Term, old: Node, *, implied: bool) -> Demands | None:
    """The demands with one more term; None when no new node meets them all.

    What Karpenter lets nobody ask for is left to :mod:`hooks.rotation.successor.fit`.
    """
    more = dict(found)
    for each in (_normal(requirement, old) for requirement in term):
        if _is_about_hosts(each, old):
            if each.operator not in {"NotIn", "Exists"}:
                return None
        elif needs_the_label(each) and not _is_given(each.key, offered):
            if not implied:
                return None
        elif is_replicable(each.key):
            both = intersection((*more.get(each.key, ()), each), offered)
            if both is None:
                return None
            more[each.key] = both
    return more


def _why_not(need: Need, offered: Term, old: Node) -> str:
    term = [_normal(each, old) for each in need.terms[0]]
    if any(_is_about_hosts(each, old) and each.operator == "In" for each in term):
        return "which no new node is: move the Pod by hand"
    keys = {each.key for each in term}
    allowed = _worded(tuple(each for each in offered if each.key in keys))
    has = f"the NodePool allows {allowed}" if allowed else "the NodePool's template doesn't name it"
    return (
        f"which no new node can be for all Pods of this one: {has}. Allow it in"
        " spec.template of the NodePool, or change the Pod"
    )


def _is_about_hosts(requirement: Requirement, old: Node) -> bool:
    """Drivers of local volumes name the node under a label of their own."""
    key = requirement.key
    return key in {names.HOSTNAME_LABEL, _NODE_NAME} or old.labels.get(key) == old.name


def _is_given(key: str, offered: Term) -> bool:
    """Whether Karpenter knows that a new node gets the label; for any other it brings none."""
    provided = is_of_a_provider(key) and key not in _OF_NODE_GROUPS
    return key in _WELL_KNOWN or provided or any(each.key == key for each in offered)


def _normal(requirement: Requirement, old: Node) -> Requirement:
    """Under the key that Karpenter knows; each CSI driver has a name of its own for the zone."""
    key = requirement.key
    if key.endswith("/zone") and old.labels.get(key, "") == old.labels.get(names.ZONE_LABEL):
        return replace(requirement, key=names.ZONE_LABEL)
    return replace(requirement, key=_ALIASES.get(key, key))


def _meets(node: Node, term: Term) -> bool:
    labels = {**node.labels, _NODE_NAME: node.name}
    return bool(term) and all(holds(requirement, labels) for requirement in term)


def _worded(term: Term) -> str:
    parts = (
        f"{each.key} {each.operator} {','.join(each.values[:_MOST_VALUES])}".rstrip()
        + (",..." if len(each.values) > _MOST_VALUES else "")
        for each in term[:_MOST_VALUES]
    )
    return " and ".join(parts)
