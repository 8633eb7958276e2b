"""Find out which NodePools can provision a node for an evicted Pod. A Pod that has none is *stranded*.

Karpenter considers all NodePools for such a Pod, whatever a RotationPolicy selects.
"""

from dataclasses import replace

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod, is_node_pinned
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.policy.unrotatable import is_retired
from hooks.rotation.successor.pod_constraints import combine_pod_constraints
from hooks.rotation.successor.pod_requests import effective_requests
from hooks.rotation.successor.taints import first_untolerated_taint
from hooks.rotation.successor.template_checks import cpu_count_range
from noderotation.forecast.model.engine.fleet import Fleet


def why_stranded(fleet: Fleet, claim: Claim, pod: Pod) -> str:
    """Return why no NodePool provisions a node for the Pod, as a phrase after its name, or else ""."""
    own = fleet.node_pools.get(claim.pool)
    if own is None or pod.unreadable:
        return ""
    if is_retired(own):
        return _why_confined(fleet, own, pod)
    # Karpenter never provisions a node for such a Pod, so the template makes no difference.
    if is_node_pinned(pod):
        return ""
    problem = why_unsuitable(fleet, own, pod)
    if not problem or suitable_pools(fleet, pod):
        return ""
    return f"{problem}, and no other NodePool suits it"


def may_strand(fleet: Fleet, claim: Claim) -> bool:
    """Return whether the NodePool may be unable to provision such a node again. This test is cheap."""
    pool = fleet.node_pools.get(claim.pool)
    if pool is None:
        return False
    if claim.drifted:
        return True
    used = {**(claim.capacity or {}), **pool.used}
    return any(used.get(name, 0) > limit or not limit for name, limit in pool.limits.items())


def suitable_pools(fleet: Fleet, pod: Pod) -> list[Pool]:
    """Return the NodePools whose new nodes can run the Pod."""
    return [pool for pool in _growing_pools(fleet) if not why_unsuitable(fleet, pool, pod)]


def why_unsuitable(fleet: Fleet, pool: Pool, pod: Pod) -> str:
    """Return why no new node of the NodePool can run the Pod, as a phrase after its name, or else ""."""
    if taint := first_untolerated_taint(pod, pool.taints):
        return f"does not tolerate the taint {taint} of NodePool {pool.name}"
    if pod.node_selector or pod.required_node_terms or pod.volumes:
        node = fleet.node(pod.node_name) or Node(pod.node_name)
        problem = combine_pod_constraints(pool, node, [as_pending(fleet, pod)])
        if isinstance(problem, str):
            return problem.removeprefix(f"Pod {pod.key} ").partition(". ")[0]
    return _why_too_large(pool, pod)


def as_pending(fleet: Fleet, pod: Pod) -> Pod:
    """Return the Pod with its volumes, and without the rules for which only a rotation keeps a label."""
    volumes = tuple(fleet.volume(pod, volume) for volume in pod.volumes)
    return replace(
        pod, volumes=volumes, affinity=(), anti_affinity=(), spread=(), claims_devices=False
    )


def _why_too_large(pool: Pool, pod: Pod) -> str:
    _, max_cpus = cpu_count_range(pool)
    if max_cpus is None and not pool.limits:
        return ""
    for name, amount in effective_requests(pod).items():
        # The kubelet reserves some of each node's CPU.
        exceeds_node = name == "cpu" and max_cpus is not None and amount >= max_cpus
        if exceeds_node or amount > pool.limits.get(name, amount):
            field = "requirements" if exceeds_node else "limits"
            return (
                f"requests {format_quantity(amount)} {name}, which the {field} of NodePool"
                f" {pool.name} do not allow"
            )
    return ""


def _growing_pools(fleet: Fleet) -> list[Pool]:
    return [pool for pool in fleet.pools() if not is_retired(pool) and not pool.deleting]


def _why_confined(fleet: Fleet, retired: Pool, pod: Pod) -> str:
    """Return why the Pod cannot leave a NodePool with a limit of 0, or "" if it can."""
    requirement = ""
    for other in _growing_pools(fleet):
        problem = why_unsuitable(fleet, other, pod)
        if not problem:
            return ""
        # A taint explains less than a selector, because that NodePool is probably meant for other Pods.
        if not requirement or not first_untolerated_taint(pod, other.taints):
            requirement = problem
    phrase = f"can run only in NodePool {retired.name} (limit of 0)"
    return f"{phrase}, because it {requirement}" if requirement else phrase
