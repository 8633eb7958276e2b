"""Works out which node labels the old node's Pods require, and whether the NodePool can provide them."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node, Taint
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.selectors import Requirement
from hooks.rotation.successor.requirements import (
    can_pod_require,
    intersect_requirements,
    is_provider_label,
    labels_satisfy,
    require_same_instance_type,
    requires_label,
)
from hooks.rotation.successor.taints import first_untolerated_taint

type Term = tuple[Requirement, ...]
type LabelRequirements = Mapping[str, Term]
"""The requirements that the successor node must meet for the old node's Pods, by label key."""

_NODE_NAME: Final = "metadata.name"
_REGION: Final = "topology.kubernetes.io/region"
_LABEL_ALIASES: Final = {
    "failure-domain.beta.kubernetes.io/zone": names.ZONE_LABEL,
    "failure-domain.beta.kubernetes.io/region": _REGION,
    "beta.kubernetes.io/arch": names.ARCH_LABEL,
    "beta.kubernetes.io/os": names.OS_LABEL,
    "beta.kubernetes.io/instance-type": names.INSTANCE_TYPE_LABEL,
    "topology.ebs.csi.aws.com/zone": names.ZONE_LABEL,
}
_WELL_KNOWN_LABELS: Final = frozenset(
    {*_LABEL_ALIASES.values(), "node.kubernetes.io/windows-build"}
)
_DEVICE_LABELS: Final = (
    names.INSTANCE_TYPE_LABEL,
    # EKS Auto Mode offers a node's devices either to ResourceClaims or to a device plugin.
    "eks.amazonaws.com/device-manager-efa",
    "eks.amazonaws.com/device-manager-nvidia",
)
"""The labels that decide which devices a node offers to ResourceClaims."""
_NODE_GROUP_LABELS: Final = frozenset(
    {"eks.amazonaws.com/nodegroup", "eks.amazonaws.com/capacityType"}
)
"""Labels of EKS managed node groups. A Karpenter node has them only if the NodePool's template sets them."""
_AGENT_LABEL_DOMAINS: Final = (
    ".feature.node.kubernetes.io",
    ".nvidia.com",
    ".amd.com",
    ".intel.com",
    ".kubevirt.io",
    ".katacontainers.io",
)
"""The domains of labels that an agent, such as Node Feature Discovery, adds once the node is running.

Karpenter does not know these labels when it provisions a node.
"""
_MAX_ITEMS_IN_MESSAGE: Final = 5


@dataclass(frozen=True, slots=True)
class NodeConstraint:
    """One constraint that a Pod places on its node's labels.

    The node must match at least one of ``terms``.
    """

    pod: Pod
    # The origin of the constraint, for messages, such as "nodeSelector".
    source: str
    terms: tuple[Term, ...]
    # True if the constraint is not a node selector or node affinity, but follows from a volume, a
    # device or other Pods. Such a constraint can use labels that Karpenter does not know, because a
    # driver adds them to each node.
    implied: bool = False

    def is_met(self, node: Node) -> bool:
        """Return whether the node matches at least one of the constraint's terms."""
        return any(_matches_term(node, term) for term in self.terms)

    @property
    def description(self) -> str:
        """The text to follow the Pod's name, as in "needs a node with disk=ssd (from nodeSelector)"."""
        others = ", or one that matches another of its terms" if len(self.terms) > 1 else ""
        term = _format_term(self.terms[0]) or "an empty selector term, which matches no node"
        return f"needs a node with {term}{others} (from {self.source})"


def node_constraints_of(pod: Pod, old: Node) -> Iterator[NodeConstraint]:
    """Yield every constraint on node labels that the Pod has when it moves off the node ``old``.

    The constraints come from the Pod's node selector, node affinity, volumes and ResourceClaims, and
    from its affinity, anti-affinity and topology spread relative to other Pods.
    """
    for key, value in sorted(pod.node_selector.items()):
        yield NodeConstraint(pod, "nodeSelector", ((Requirement(key, "In", (value,)),),))
    if pod.required_node_terms:
        yield NodeConstraint(pod, "node affinity", pod.required_node_terms)
    # The Pod's affinity and spread rules are known to allow its current zone. Nothing is known about
    # other zones, so keep the old node's value of each topology key.
    terms = (*pod.affinity, *pod.anti_affinity, *pod.spread)
    keep_labels = {term.topology_key: "Pod affinity or topology spread" for term in terms}
    keep_labels.pop(names.HOSTNAME_LABEL, None)
    for volume in (mounted for mounted in pod.volumes if not mounted.ephemeral):
        if volume.node_terms is None:
            keep_labels[names.ZONE_LABEL] = (
                f"PersistentVolumeClaim {volume.claim!r}, whose volume may be zonal"
            )
        elif volume.node_terms:
            yield NodeConstraint(
                pod, f"PersistentVolumeClaim {volume.claim!r}", volume.node_terms, implied=True
            )
    if pod.claims_devices:
        keep_labels |= dict.fromkeys(_DEVICE_LABELS, "resourceClaims")
    for key in sorted(keep_labels.keys() & old.labels.keys()):
        yield NodeConstraint(
            pod, keep_labels[key], ((Requirement(key, "In", (old.labels[key],)),),), implied=True
        )


def daemon_runs_on(template: Pod, node: Node, taints: Iterable[Taint]) -> bool:
    """Return whether a DaemonSet would run its Pod ``template`` on the node, if that has ``taints``."""
    return (
        not template.deleting
        and first_untolerated_taint(template, taints) is None
        and all(constraint.is_met(node) for constraint in node_constraints_of(template, node))
    )


def combine_pod_constraints(
    pool: Pool, old: Node, pods: Sequence[Pod], *, surging: bool = True, turn: int = 0
) -> LabelRequirements | str:
    """Return the label requirements that one new node of the NodePool must meet to run all of ``pods``.

    If no such node is possible, return a message that says why.
    """
    # `surging` is true if the new node is provisioned before the old node is drained. `turn` is the
    # number of earlier rotation attempts that got no new node.
    for pod in pods:
        if pod.unreadable:
            return (
                f"noderotation does not rotate the node, because it cannot parse a field of Pod {pod.key}"
                f" ({pod.unreadable}). Correct that field, or move the Pod off the node yourself"
            )
        taint = first_untolerated_taint(pod, pool.taints)
        if taint is not None:
            return (
                f"Pod {pod.key} does not tolerate the taint {taint}, which every new node of the "
                "NodePool has. The Pod's node therefore cannot be rotated. Add a toleration to "
                "the Pod, or remove the taint from the NodePool's template"
            )
    pool_requirements = (
        *(_normalize_key(item, old) for item in pool.requirements),
        Requirement(names.NODEPOOL_LABEL, "In", (pool.name,)),
    )
    combined: LabelRequirements = {}
    # Handle the constraints with the fewest alternatives first. Among alternatives, try those that the
    # old node matches first, because they also suit the other Pods.
    for need in sorted(
        (n for pod in pods for n in node_constraints_of(pod, old)), key=lambda n: len(n.terms)
    ):
        terms = sorted(
            (term for term in need.terms if term), key=lambda t: not _matches_term(old, t)
        )
        # If a Pod accepts several alternative terms, each retry tries a different term first.
        first = turn % max(len(terms), 1)
        terms = terms[first:] + terms[:first]
        if surging or pool.static:
            # Karpenter provisions no node for a label that an agent adds. The instance type can stand
            # in for such a label, unless the evicted Pod itself has to trigger the provisioning.
            terms = [_replace_agent_labels(term, pool_requirements, old) for term in terms]
        options = (
            _add_term(combined, term, pool_requirements, old, implied=need.implied)
            for term in terms
        )
        option = next((item for item in options if item is not None), None)
        if option is None:
            if turn:
                return combine_pod_constraints(pool, old, pods, surging=surging)
            return f"Pod {need.pod.key} {need.description}. {_explain_unmet(need, pool_requirements, old)}"
        combined = option
    return {key: combined[key] for key in sorted(combined) if key != names.NODEPOOL_LABEL}


def _replace_agent_labels(term: Term, pool_requirements: Term, old: Node) -> Term:
    """Return a copy of ``term`` that asks for the old node's instance type instead of agent-added labels."""
    rest: Term = ()
    for requirement in term:
        key = requirement.key
        met_by_old_node = requires_label(requirement) and labels_satisfy(requirement, old.labels)
        in_agent_domain = f".{key.rpartition('/')[0]}".endswith(_AGENT_LABEL_DOMAINS)
        is_from_agent = in_agent_domain and not is_known_to_karpenter(key, pool_requirements)
        if not (met_by_old_node and is_from_agent):
            rest += (requirement,)
    # The same instance type should get the same labels. If the NodePool no longer allows the old instance
    # type, the label requirements are removed without a replacement.
    if rest == term:
        return term
    return (*rest, *require_same_instance_type(old.labels, pool_requirements))


def _add_term(
    combined: LabelRequirements, term: Term, pool_requirements: Term, old: Node, *, implied: bool
) -> LabelRequirements | None:
    """Return ``combined``, the new node's label requirements so far, extended by a node selector ``term``.

    Return None if no new node can meet the result, for example because the term needs a label that
    Karpenter does not know. Set ``implied`` to ignore such labels, as for a volume's node affinity.
    """
    result = dict(combined)
    # Labels that Karpenter cannot provision a node for, such as most `karpenter.sh` labels, are left
    # out of the result. The node_fit module checks those labels once the node exists.
    for normalized in (_normalize_key(requirement, old) for requirement in term):
        if _is_node_name_requirement(normalized, old):
            if normalized.operator not in {"NotIn", "Exists"}:
                return None
        elif requires_label(normalized) and not is_known_to_karpenter(
            normalized.key, pool_requirements
        ):
            if not implied:
                return None
        elif can_pod_require(normalized.key):
            narrowed = intersect_requirements(
                (*result.get(normalized.key, ()), normalized), pool_requirements
            )
            if narrowed is None:
                return None
            result[normalized.key] = narrowed
    return result


def _explain_unmet(constraint: NodeConstraint, pool_requirements: Term, old: Node) -> str:
    """Return text that says why no new node can meet a Pod's constraint, and what the user can change."""
    # The caller appends the text to the Pod's name and the description of the constraint.
    term = [_normalize_key(requirement, old) for requirement in constraint.terms[0]]
    if any(
        _is_node_name_requirement(requirement, old) and requirement.operator == "In"
        for requirement in term
    ):
        return (
            "Only an existing node can meet that requirement, so noderotation cannot rotate "
            "the Pod's node. Move the Pod yourself"
        )
    keys = {requirement.key for requirement in term}
    allowed = _format_term(
        tuple(requirement for requirement in pool_requirements if requirement.key in keys)
    )
    detail = (
        f"The NodePool allows {allowed}"
        if allowed
        else "The NodePool's template does not mention that label"
    )
    return (
        f"{detail}. The Pod's node cannot be rotated, because no new node would suit all of its "
        "Pods. Allow the required value in the NodePool's spec.template, or change the Pod"
    )


def _is_node_name_requirement(requirement: Requirement, old: Node) -> bool:
    """Return whether the requirement selects nodes by name."""
    key = requirement.key
    # Any label counts if its value on the old node is that node's name. CSI drivers for local volumes
    # store the node name in such a label of their own.
    return key in {names.HOSTNAME_LABEL, _NODE_NAME} or old.labels.get(key) == old.name


def is_known_to_karpenter(key: str, pool_requirements: Term) -> bool:
    """Return whether Karpenter knows in advance that a new node will have this label.

    If a Pod requires a label that Karpenter does not know, Karpenter provisions no node for the Pod.
    """
    set_by_provider = is_provider_label(key) and key not in _NODE_GROUP_LABELS
    return (
        key in _WELL_KNOWN_LABELS
        or set_by_provider
        or any(requirement.key == key for requirement in pool_requirements)
    )


def _normalize_key(requirement: Requirement, old: Node) -> Requirement:
    """Return the requirement with its label key replaced by the standard key that Karpenter knows.

    This covers deprecated beta labels and the zone labels that CSI drivers define for themselves.
    """
    key = requirement.key
    if key.endswith("/zone") and old.labels.get(key, "") == old.labels.get(names.ZONE_LABEL):
        return replace(requirement, key=names.ZONE_LABEL)
    return replace(requirement, key=_LABEL_ALIASES.get(key, key))


def _matches_term(node: Node, term: Term) -> bool:
    labels = {**node.labels, _NODE_NAME: node.name}
    return bool(term) and all(labels_satisfy(requirement, labels) for requirement in term)


_OPERATOR_TEXT: Final = {
    "In": "=",
    "NotIn": " other than ",
    "Exists": " set",
    "DoesNotExist": " unset",
    "Gt": " above ",
    "Lt": " below ",
}


def _format_term(term: Term) -> str:
    parts = (
        f"{rule.key}{_OPERATOR_TEXT.get(rule.operator, f' {rule.operator} ')}"
        + ",".join(rule.values[:_MAX_ITEMS_IN_MESSAGE])
        + (",..." if len(rule.values) > _MAX_ITEMS_IN_MESSAGE else "")
        for rule in term[:_MAX_ITEMS_IN_MESSAGE]
    )
    return " and ".join(parts)
