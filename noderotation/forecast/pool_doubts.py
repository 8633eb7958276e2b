"""Find the changes of NodePools whose effect depends on something that the forecast does not know.

The forecast replaces each node by one node of the same NodePool. It knows neither the cloud's instance
types nor how the scheduler packs Pods.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from typing import Final

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.quantity import Resources, format_quantity
from hooks.rotation.model.selectors import Requirement
from hooks.rotation.policy.unrotatable import is_retired
from hooks.rotation.successor.nodepool_limits import instance_capacity
from hooks.rotation.successor.pod_constraints import is_known_to_karpenter, node_constraints_of
from hooks.rotation.successor.pod_requests import (
    effective_requests,
    max_resources,
    reschedulable_pods,
    sum_resources,
    total_requests,
)
from hooks.rotation.successor.requirements import (
    intersect_requirements,
    is_determined_by,
    labels_satisfy,
)
from hooks.rotation.successor.taints import first_untolerated_taint
from noderotation.forecast.fallback_capacity import allows_label
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.provisioning import (
    as_pending,
    suitable_pools,
    why_unsuitable,
)
from noderotation.forecast.report import Report

_CAPACITY_TYPES: Final = ("on-demand", "spot")
_PLATFORM_LABELS: Final = (names.ARCH_LABEL, names.OS_LABEL)
_ARCHITECTURES: Final = ("amd64", "arm64")
type DisplacedPod = tuple[Pod, Claim, tuple[str, ...]]


def doubts_about_pools(
    before: Report,
    after: Report,
    drifted: Collection[str],
    stranded: Sequence[Pod],
    displaced: Sequence[DisplacedPod],
) -> Iterator[str]:
    """Yield a message for each doubt. The last three arguments are what the change affects."""
    fleet = after.fleet
    lost = {pod.node_name for pod in stranded}
    for old in before.fleet.pools():
        new = fleet.node_pools[old.name]
        # What the new node of a stranded Pod would be like makes no difference.
        claims = [
            c for c in fleet.claims_of(old.name) if c.name in drifted and c.node_name not in lost
        ]
        if not any(claim.node_name in lost for claim in fleet.claims_of(old.name)):
            yield from islice(_limit_doubts(fleet, old, new), 1)
            yield from islice(_template_doubts(fleet, old, new, claims), 1)
            yield from islice(_architecture_doubts(fleet, old, new), 1)
    yield from islice(_spare_node_doubts(fleet, stranded), 1)
    yield from islice(_displacement_doubts(displaced, fleet), 1)
    yield from islice(_destination_doubts(displaced, fleet), 1)
    yield from islice(_later_node_doubts(displaced, after), 1)
    yield from islice(_attraction_doubts(before.fleet, after), 1)


def _pods_of(fleet: Fleet, claim: Claim) -> Sequence[Pod]:
    return reschedulable_pods(fleet.pods_on(claim.node_name))


def _size_of(fleet: Fleet, claims: Iterable[Claim]) -> Resources:
    """Return what the nodes count towards a NodePool's limits, at least."""
    return sum_resources(
        {
            **max_resources(instance_capacity(claim), total_requests(_pods_of(fleet, claim))),
            "nodes": Fraction(1),
        }
        for claim in claims
    )


def _limit_doubts(fleet: Fleet, old: Pool, new: Pool) -> Iterator[str]:
    if new.limits == old.limits or is_retired(new):
        return
    claims = fleet.claims_of(new.name)
    used = max_resources(new.used, _size_of(fleet, claims))
    for name, limit in new.limits.items():
        if limit == old.limits.get(name):
            continue
        largest_node = max((_size_of(fleet, [claim]).get(name, 0) for claim in claims), default=0)
        if used.get(name, 0) > limit:
            yield (
                f"NodePool {new.name} uses {format_quantity(used[name])} {name}, but its limit becomes"
                f" {format_quantity(limit)}. Karpenter then replaces only some nodes, and workloads can go"
                " down for good. The forecast does not model which Pods stay Pending."
            )
        elif not new.used and used.get(name, 0) + largest_node > limit:
            yield (
                f"The new limit for {name} may leave no capacity for a successor, but NodePool {new.name}"
                " has no status.resources in the input. Dump the NodePool with its status."
            )


def _architecture_doubts(fleet: Fleet, old: Pool, new: Pool) -> Iterator[str]:
    """Yield a doubt if Pods can get a further architecture. Such a change drifts no node."""
    for architecture in _ARCHITECTURES:
        was_allowed = allows_label(old, names.ARCH_LABEL, architecture)
        if was_allowed or not allows_label(new, names.ARCH_LABEL, architecture):
            continue
        rule = Requirement(names.ARCH_LABEL, "In", (architecture,))
        narrowed = replace(new, requirements=(*new.requirements, rule))
        for claim in fleet.claims_of(new.name):
            if any(not why_unsuitable(fleet, narrowed, pod) for pod in _pods_of(fleet, claim)):
                yield (
                    f"NodePool {new.name} can now get {architecture} nodes. The forecast does not know"
                    " whether your container images run on them."
                )


def _template_doubts(fleet: Fleet, old: Pool, new: Pool, claims: Sequence[Claim]) -> Iterator[str]:
    if not claims:
        return
    if not fleet.pods and (new.taints, new.requirements) != (old.taints, old.requirements):
        yield f"The input has no Pods, so it does not show whether they can still run in NodePool {new.name}."
    if new.halt is not None or new.returns.moves:
        yield (
            f"Pods have failed on new nodes of NodePool {new.name}. The forecast does not model whether"
            " the new template fixes that."
        )
    added = [rule for rule in new.requirements if rule not in old.requirements]
    for rule in added:
        if intersect_requirements([rule], new.requirements) is None:
            yield f"No node can meet the requirements of NodePool {new.name} for {rule.key}. Correct them."
    removed = {
        rule.key
        for rule in old.requirements
        if not is_known_to_karpenter(rule.key, new.requirements)
    }
    for claim in claims:
        node = fleet.node(claim.node_name) or Node(claim.node_name)
        unmet = [rule for rule in added if not labels_satisfy(rule, node.labels)]
        pods = [pod for pod in _pods_of(fleet, claim) if not why_unsuitable(fleet, new, pod)]
        if pods:
            yield from _daemon_doubts(fleet, old, new, node)
            yield from _topology_doubts(new, pods, removed | {rule.key for rule in unmet})
            for rule in unmet:
                yield from _machine_doubts(fleet, new, rule, pods)


def _daemon_doubts(fleet: Fleet, old: Pool, new: Pool, node: Node) -> Iterator[str]:
    added = tuple(taint for taint in new.taints if taint not in old.taints)
    for pod in fleet.pods_on(node.name):
        if not pod.is_daemon:
            continue
        # The DaemonSet controller pins each Pod to its node, which says nothing about the next node.
        unpinned = replace(pod, required_node_terms=())
        if taint := first_untolerated_taint(pod, added):
            problem = f"does not tolerate the taint {taint}"
        elif why_unsuitable(fleet, old, unpinned):
            continue
        else:
            problem = why_unsuitable(fleet, new, unpinned)
        if problem:
            yield (
                f"{pod.controller_kind} {pod.namespace}/{pod.controller_name} {problem}. The forecast"
                f" does not know whether NodePool {new.name} works without it."
            )


def _topology_doubts(pool: Pool, pods: Sequence[Pod], keys: Collection[str]) -> Iterator[str]:
    for pod in pods:
        for term in (*pod.affinity, *pod.anti_affinity, *pod.spread):
            if term.topology_key in keys:
                yield (
                    f"Pod {pod.key} is placed relative to other Pods by {term.topology_key}, and NodePool"
                    f" {pool.name} will not offer its present value. The forecast does not model whether the"
                    " Pod gets a node."
                )


def _machine_doubts(
    fleet: Fleet, pool: Pool, rule: Requirement, pods: Sequence[Pod]
) -> Iterator[str]:
    """Yield a doubt if the Pods need another kind of machine, and no existing node shows that it suits."""
    if rule.key in _PLATFORM_LABELS:
        yield (
            f"Pods get nodes with another {rule.key} in NodePool {pool.name}. The forecast does not know"
            " whether your container images run on them."
        )
    # Karpenter sets the user's own labels on any machine.
    if not is_known_to_karpenter(rule.key, ()):
        return
    if rule.key == names.CAPACITY_TYPE_LABEL and any(
        labels_satisfy(rule, {rule.key: e}) for e in _CAPACITY_TYPES
    ):
        return
    is_about_type = is_determined_by(rule.key, names.INSTANCE_TYPE_LABEL)
    rules = [rule]
    if is_about_type:
        rules = [e for e in pool.requirements if is_determined_by(e.key, names.INSTANCE_TYPE_LABEL)]
    for pod in pods:
        examples = (
            n for n in fleet.nodes.values() if all(labels_satisfy(e, n.labels) for e in rules)
        )
        if not any(not is_about_type or _suits_type(pod, node) for node in examples):
            yield (
                f"No existing node both meets the requirement of NodePool {pool.name} for {rule.key}"
                f" and suits Pod {pod.key}. The forecast does not know which machines your cloud offers."
            )


def _suits_type(pod: Pod, example: Node) -> bool:
    """Return whether the Pod can run on an empty node of the example's instance type."""
    for constraint in node_constraints_of(pod, example):
        terms = (
            [e for e in term if is_determined_by(e.key, names.INSTANCE_TYPE_LABEL)]
            for term in constraint.terms
        )
        if not any(all(labels_satisfy(rule, example.labels) for rule in term) for term in terms):
            return False
    return _fits(effective_requests(pod), example)


def _fits(requests: Resources, node: Node) -> bool:
    allocatable = node.allocatable
    return not allocatable or all(
        amount <= allocatable.get(name, 0) for name, amount in requests.items()
    )


def _spare_node_doubts(fleet: Fleet, stranded: Sequence[Pod]) -> Iterator[str]:
    claimed = {claim.node_name for claim in fleet.claims.values()}
    for node in fleet.nodes.values() if stranded else ():
        if node.name in claimed or not node.ready:
            continue
        used = total_requests(fleet.pods_on(node.name))
        for pod in stranded:
            if first_untolerated_taint(pod, node.taints):
                continue
            suits = all(
                each.is_met(node) for each in node_constraints_of(as_pending(fleet, pod), node)
            )
            if suits and _fits(sum_resources((used, effective_requests(pod))), node):
                yield (
                    f"Node {node.name}, which Karpenter does not manage, has room for some of the Pods that"
                    " lose their NodePool. The forecast does not model which of them get it."
                )
    for pod in stranded:
        unknown = (
            e for e in as_pending(fleet, pod).volumes if e.node_terms is None and not e.ephemeral
        )
        if any(unknown) and suitable_pools(fleet, replace(pod, volumes=())):
            yield f"The input does not show the zone of the volume of Pod {pod.key}. Add pvc,pv to your dump."


def displaced_pods(before: Fleet, after: Fleet) -> Iterator[DisplacedPod]:
    """Yield each Pod that the change forces out of its NodePool, with the NodePools that can take it."""
    for own in after.pools():
        for claim in after.claims_of(own.name) if own != before.pool(own.name) else ():
            for pod in _pods_of(after, claim):
                if not is_retired(own) and not why_unsuitable(after, own, pod):
                    continue
                others = tuple(pool.name for pool in suitable_pools(after, pod))
                if others and any(pool.name == own.name for pool in suitable_pools(before, pod)):
                    yield pod, claim, others


def _displacement_doubts(displaced: Sequence[DisplacedPod], after: Fleet) -> Iterator[str]:
    """Yield a doubt if Pods have to leave their NodePool, and the others may not take all of them."""
    leaving = defaultdict[tuple[str, ...], dict[str, Claim]](dict)
    for _, claim, others in displaced:
        leaving[others][claim.name] = claim
        own = after.node_pools[claim.pool]
        if is_retired(own) and claim.drifted and not own.drift_is_held:
            yield (
                "The forecast does not model how Karpenter moves the Pods of Drifted nodes out"
                f" of NodePool {own.name} (limit of 0)."
            )
    for others, claims in leaving.items():
        size = _size_of(after, claims.values())
        if not any(_can_grow(after.node_pools[name], size) for name in others):
            yield (
                f"Pods have to move to NodePool {others[0]}, which is static, is not Ready or has limits that"
                " are too low for all their nodes. The forecast does not model which Pods stay Pending."
            )


def _destination_doubts(displaced: Sequence[DisplacedPod], after: Fleet) -> Iterator[str]:
    """Yield a doubt if a Pod has to leave its NodePool, and no other is known to have a machine for it."""
    for pod, _, others in displaced:
        doubts = [next(_move_doubts(after, pod, after.node_pools[name]), "") for name in others]
        if all(doubts):
            yield doubts[0]


def _move_doubts(fleet: Fleet, pod: Pod, destination: Pool) -> Iterator[str]:
    node = fleet.node(pod.node_name) or Node(pod.node_name)
    for rule in destination.requirements:
        # A handwritten Node may lack these labels, which does not show that the platform changes.
        if rule.key in _PLATFORM_LABELS and rule.key not in node.labels:
            continue
        if not labels_satisfy(rule, node.labels):
            yield from _topology_doubts(destination, [pod], {rule.key})
            yield from _machine_doubts(fleet, destination, rule, [pod])


def _later_node_doubts(displaced: Sequence[DisplacedPod], after: Report) -> Iterator[str]:
    """Yield a doubt if the plan drains displaced Pods again, by the settings of the wrong NodePool."""
    pools = after.fleet.node_pools
    drained_again = after.comparison.expected.claims_drained_again()
    for _, claim, others in displaced:
        # The question about a retired NodePool is when it is empty, which the forecast knows.
        if claim.name not in drained_again or is_retired(pools[claim.pool]):
            continue
        own = pools[claim.pool].expire_after, after.policy_of(claim.pool)
        for name in others:
            if (pools[name].expire_after, after.policy_of(name)) != own:
                yield (
                    f"Pods have to leave NodePool {claim.pool}, and may move to {name}, which has another"
                    " policy or expireAfter. The forecast does not model their later drains there. To see"
                    " only their first drain, use a shorter --for."
                )


def _can_grow(pool: Pool, size: Resources) -> bool:
    if pool.static or pool.not_ready is not None:
        return False
    total = sum_resources((pool.used, size))
    return all(total.get(name, 0) <= limit for name, limit in pool.limits.items())


def _attraction_doubts(before: Fleet, after: Report) -> Iterator[str]:
    """Yield a doubt if Karpenter may now prefer another NodePool for the Pods of a node."""
    fleet = after.fleet
    if list(map(_offer_of, before.pools())) == list(map(_offer_of, fleet.pools())):
        return
    drained = {e.life.origin for e in after.comparison.expected.drains if e.life.rotation is None}
    for claim in fleet.claims.values():
        for pod in _pods_of(fleet, claim):
            pools = suitable_pools(fleet, pod)
            if len(pools) <= 1 or all(pool.name != claim.pool for pool in pools):
                continue
            old = _heaviest(suitable_pools(before, pod))
            new = _heaviest(pools)
            others = new - {claim.pool}
            # Consolidation and rollouts move Pods to a heavier NodePool, even if the plan has no drain.
            is_outweighed = new != old and claim.pool not in new
            has_new_rival = claim.name in drained and bool(others - old)
            if is_outweighed or has_new_rival:
                yield (
                    f"Karpenter may now replace nodes of NodePool {claim.pool} in NodePool {min(others)}."
                    " The forecast does not model that choice."
                )


def _offer_of(pool: Pool) -> object:
    return pool.name, pool.weight, pool.taints, pool.requirements, is_retired(pool)


def _heaviest(pools: Sequence[Pool]) -> set[str]:
    weight = max((pool.weight for pool in pools), default=0)
    return {pool.name for pool in pools if pool.weight == weight}
