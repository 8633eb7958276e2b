"""Functions that check whether a node from the NodePool's current template could run the old node's Pods.

The template may have changed since the old node was created. The cloud provider's instance types cannot
be listed, so all that is known about the new node's size is the CPU count that the template requires.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from fractions import Fraction
from math import ceil
from typing import Final

from hooks import names
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod, Toleration
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.model.selectors import Requirement
from hooks.rotation.successor.minimum_size import CPU_LABEL_SUFFIXES
from hooks.rotation.successor.node_fit import pods_without_partner
from hooks.rotation.successor.placeholder_size import (
    expected_daemon_pods,
    unlisted_extended_resources,
)
from hooks.rotation.successor.pod_constraints import LabelRequirements, combine_pod_constraints
from hooks.rotation.successor.pod_requests import (
    daemon_overhead,
    effective_requests,
    is_extended,
    pinned_pods,
    reschedulable_pods,
    total_requests,
)
from hooks.rotation.successor.requirements import (
    conflicting_requirement,
    integer_bounds,
    is_determined_by,
    labels_satisfy,
    requires_label,
)

ROUNDS_ADVICE: Final = "or set strategy: MoveFirst, which moves the Pods to several smaller nodes"


def cpu_count_range(pool: Pool) -> tuple[int | None, int | None]:
    """Return the minimum and the maximum number of CPUs that the NodePool's template allows for a new node.

    Either is None if the template sets no such bound.
    """
    return integer_bounds(
        rule for rule in pool.requirements if rule.key.endswith(CPU_LABEL_SUFFIXES)
    )


def find_template_problem(
    pool: Pool,
    old: Node,
    pods: Sequence[Pod],
    mode: Mode,
    daemon_sets: Callable[[], Iterable[Pod]],
    *,
    in_rounds: bool = False,
) -> str | None:
    """Return why a new node from the NodePool's template could not run the old node's Pods, or None.

    The message also says what to change. With ``in_rounds``, the Pods need not fit on one node together.
    """
    moving_pods = reschedulable_pods(pods)
    label_requirements = combine_pod_constraints(pool, old, moving_pods, surging=mode is Mode.SURGE)
    if isinstance(label_requirements, str):
        return label_requirements
    ignores_pods = pool.static and mode is Mode.RECREATE
    problem = _check_immovable_pods(pool, old, pods) or _check_old_values_allowed(
        pool, old, label_requirements
    )
    if not problem and mode is not Mode.SURGE:
        problem = _check_other_instance_types(pool, old, label_requirements)
    if not problem and ignores_pods:
        problem = _check_static_pool(pool, old, moving_pods, label_requirements)
    _, max_cpus = cpu_count_range(pool)
    old_cpus = ceil(old.allocatable.get("cpu", 0))
    if problem or max_cpus is None or max_cpus > old_cpus:
        return problem
    # `daemon_sets` is called only here, when the new node's CPU count has to be checked.
    daemons = daemon_overhead(pods, expected_daemon_pods(pool, old, daemon_sets()))
    free_cpu = max_cpus - daemons.get("cpu", Fraction(0))
    # Each Pod must fit into what the new node has left after its DaemonSets.
    for pod in moving_pods:
        cpu = effective_requests(pod).get("cpu", Fraction(0))
        if problem := _describe_lack_of_cpu(f"Pod {pod.key} requests", cpu, free_cpu):
            return problem
    together = ignores_pods or (mode is Mode.SURGE and not in_rounds)
    if not together or max_cpus == old_cpus:
        return None
    total = total_requests(moving_pods).get("cpu", Fraction(0))
    problem = _describe_lack_of_cpu("The node's Pods together request", total, free_cpu)
    return problem if problem is None or ignores_pods else f"{problem}, {ROUNDS_ADVICE}"


def _check_immovable_pods(pool: Pool, old: Node, pods: Sequence[Pod]) -> str | None:
    """Return a message that names a Pod of the old node that no new node could run, or None.

    For example, a local volume can tie a Pod to the old node.
    """
    # A Pod that is pinned to the old node counts only if its volumes rule out every new node.
    for pod in pinned_pods(pods):
        volumes_only = Pod(
            pod.name, pod.namespace, tolerations=(Toleration(),), volumes=pod.volumes
        )
        if isinstance(problem := combine_pod_constraints(pool, old, [volumes_only]), str):
            return problem
    # A Pod can have a per-node affinity to a Pod that runs on another node.
    for pod in pods_without_partner(reschedulable_pods(pods), pods):
        return (
            f"Pod {pod.key} has a required affinity to a Pod on another node, so it cannot"
            " run on a new node. Restart the Pod, or change the affinity from required to"
            " preferred"
        )
    return None


def _check_old_values_allowed(
    pool: Pool, old: Node, label_requirements: LabelRequirements
) -> str | None:
    """Return a message if the Pods need the old node's instance type or zone, but the NodePool forbids it.

    Return None if there is no conflict.
    """
    for key in label_requirements:
        same_as_old = Requirement(key, "In", (old.labels.get(key, ""),))
        # The NodePool can forbid a value indirectly. For example, allowing only arm64 rules out the
        # instance type of an old amd64 node. Comparing the NodePool's requirements with the old node's
        # labels finds such conflicts.
        if same_as_old not in label_requirements[key]:
            continue
        rule = conflicting_requirement(key, old.labels, pool.requirements)
        if rule is not None:
            return (
                f"The node's Pods need {key}={old.labels[key]}, which implies"
                f" {rule.key}={old.labels[rule.key]}, but the NodePool does not allow that"
                " value. Allow the value in the NodePool's template, or change the Pods"
            )
    return None


def _check_other_instance_types(
    pool: Pool, old: Node, label_requirements: LabelRequirements
) -> str | None:
    """Return a message if the old node's Pods need a label that a new instance type might lack, or None.

    For example, a Pod on the old node requires a certain instance family, and the NodePool no longer allows
    the old instance type and specifies no family.
    """
    type_key = names.INSTANCE_TYPE_LABEL
    template_keys = {rule.key for rule in pool.requirements}
    # This check is for rotations that delete the old node before the new node exists. In that order,
    # the new node's labels cannot be checked in time.
    if not conflicting_requirement(type_key, old.labels, pool.requirements):
        return None
    for key, term in label_requirements.items():
        if key in template_keys or not is_determined_by(key, type_key):
            continue
        # Any new node meets requirements that only exclude values, or that accept both amd64 and arm64.
        any_arch = all(
            labels_satisfy(r, {names.ARCH_LABEL: arch}) for r in term for arch in ("amd64", "arm64")
        )
        if any(map(requires_label, term)) and not any_arch:
            return (
                f"The node's Pods depend on the label {key} ({old.labels.get(key)} on this"
                " node). The NodePool no longer allows the instance type"
                f" {old.labels[type_key]}, so a new node may have another value. Add a"
                " requirement for that label to the NodePool's template"
            )
    return None


def find_unlisted_device(pods: Sequence[Pod], claim: Callable[[], Claim]) -> str | None:
    """Return a message if a Pod on the old node requests a device that the old NodeClaim does not list.

    Karpenter would provision no node for such a device, for example a GPU. Return None if there is no such
    Pod. ``claim`` is a function that fetches the old NodeClaim.
    """
    for pod in reschedulable_pods(pods):
        requests = total_requests((pod,))
        # A device is unknown if the old NodeClaim's allocatable does not list it. Huge pages count as a
        # device. Fetch the NodeClaim only if the Pod requests a device.
        has_device = any(map(is_extended, requests))
        for name in unlisted_extended_resources(claim(), requests) if has_device else ():
            return (
                f"Pod {pod.key} requests the resource {name}, which is missing from the "
                "NodeClaim's status.allocatable. Karpenter would therefore provision no node for "
                "the evicted Pod. Rotate this node with the Surge strategy, which provisions the "
                "successor first"
            )
    return None


def _describe_lack_of_cpu(subject: str, cpu: Fraction, free_cpu: Fraction) -> str | None:
    # An exact fit is not enough, because the kubelet reserves some CPU on each node.
    if cpu < free_cpu:
        return None
    return (
        f"{subject} {format_quantity(cpu)} CPU, but a new node has less than"
        f" {format_quantity(max(free_cpu, Fraction(0)))} CPU left after its DaemonSets."
        " Allow larger instance types in the NodePool's template"
    )


def _check_static_pool(
    pool: Pool, old: Node, pods: Sequence[Pod], label_requirements: LabelRequirements
) -> str | None:
    """Return a message if a static NodePool might create a node on which one of ``pods`` cannot run.

    A static NodePool ignores pending Pods, so it might choose zone b although a Pod's volume is in zone a.
    Return None if there is no such risk.
    """
    possibilities = [
        (label, value) for label in label_requirements for value in _possible_values(pool, label)
    ]
    for key, value in possibilities:
        narrowed_pool = replace(
            pool, requirements=(*pool.requirements, Requirement(key, "In", (value,)))
        )
        for pod in pods:
            if isinstance(combine_pod_constraints(narrowed_pool, old, [pod]), str):
                return (
                    f"Pod {pod.key} depends on the label {key} ({old.labels.get(key)} on this"
                    " node), but a static NodePool ignores Pending Pods and may create a node"
                    f" with the value {value}. In the NodePool's template, allow only values"
                    " that the Pod can use"
                )
    return None


def _possible_values(pool: Pool, key: str) -> list[str]:
    """Return the values of the label ``key`` that a static NodePool might choose for a new node.

    Return an empty list if no value is known. The caller then assumes that the label keeps its old value.
    """
    rules = [rule for rule in pool.requirements if rule.key == key]
    # If the NodePool's template lists no values, assume that the label does not change. The zone is the
    # exception, because a new node may be in any zone. The made-up value "another" represents a zone
    # other than the old node's.
    unlisted = ("another",) if key == names.ZONE_LABEL else ()
    listed = next((rule.values for rule in rules if rule.operator == "In"), unlisted)
    return [value for value in listed if all(labels_satisfy(rule, {key: value}) for rule in rules)]
