"""Finds out beforehand whether a workload has room for one more Pod than it runs now."""

from collections.abc import Iterable, Sequence

from hooks import names
from hooks.rotation.model.pods import Pod, PodTerm
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.selectors import Requirement, Selector, matches
from hooks.rotation.successor.node_fit import term_matches_pod
from hooks.rotation.successor.pod_requests import quota_usage, sum_resources


def exceeded_quota(reader: Reader, pods: Sequence[Pod]) -> str:
    """Return a clause that names a ResourceQuota that would refuse a copy of each of the Pods, or ""."""
    usage = sum_resources(map(quota_usage, pods))
    wanted = f"{len(pods)} extra Pods, one for each Deployment" if pods[1:] else "an extra Pod"
    for quota in reader.quotas(pods[0].namespace):
        for name, left in quota.left.items():
            if name in usage and usage[name] > left:
                return f"ResourceQuota {quota.name} has too little of {name} left for {wanted}"
    return ""


def full_topology(reader: Reader, pod: Pod) -> str:
    """Return a clause about a required anti-affinity that leaves no zone for another Pod, or ""."""
    for term in pod.anti_affinity:
        # The successor is a new host.
        if term.topology_key == names.HOSTNAME_LABEL or not term_matches_pod(term, pod):
            continue
        if not _has_free_domain(reader, pod, term):
            return f"its required podAntiAffinity leaves no {term.topology_key} for an extra Pod"
    return ""


def _has_free_domain(reader: Reader, pod: Pod, term: PodTerm) -> bool:
    key = term.topology_key
    hosts = (
        reader.node(each.node_name) for each in reader.active_pods(pod.namespace, term.selector)
    )
    taken = sorted({host.labels.get(key, "") for host in hosts if host is not None})
    free = (Requirement(key, "Exists"), Requirement(key, "NotIn", tuple(taken)))
    if reader.some_nodes(Selector(match_expressions=free), 1):
        return True
    # Karpenter launches a node in an empty zone if a NodePool lists that zone.
    return any(_listed_values(pool.requirements, key) - set(taken) for pool in reader.pools())


def _listed_values(requirements: Iterable[Requirement], key: str) -> set[str]:
    own = Selector(match_expressions=tuple(each for each in requirements if each.key == key))
    named = (value for each in own.match_expressions for value in each.values)
    return {value for value in named if matches(own, {key: value})}
