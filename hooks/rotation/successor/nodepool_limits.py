"""Functions that check whether a NodePool's ``spec.limits`` leave enough capacity for one more node."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from math import ceil
from typing import Final

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.quantity import Resources
from hooks.rotation.model.reader import Reader
from hooks.rotation.successor.placeholder_size import compute_placeholder_size
from hooks.rotation.successor.pod_constraints import combine_pod_constraints
from hooks.rotation.successor.pod_requests import max_resources, reschedulable_pods, sum_resources
from hooks.rotation.successor.template_checks import cpu_count_range

_NODES: Final = "nodes"
_CPU_COUNT: Final = re.compile(r"[1-9][0-9]{0,3}")
_MAX_INSTANCE_TYPES: Final = 10


def exceeded_limits(pool: Pool, requests: Resources) -> tuple[str, ...]:
    """Return the sorted names of the NodePool's limits, such as "cpu", that one more node would exceed.

    ``requests`` is the capacity of that node.
    """
    # The new node also counts as one toward a limit on `nodes`.
    added = {**requests, _NODES: Fraction(1)}
    return tuple(
        name
        for name in sorted(pool.limits)
        # A resource missing from the NodePool's status counts as unused.
        if pool.used.get(name, Fraction(0)) + added.get(name, Fraction(0)) > pool.limits[name]
    )


def instance_capacity(claim: Claim) -> Resources:
    """Return the amount of each resource that this NodeClaim's instance counts toward ``spec.limits``.

    Karpenter counts the capacity of the whole instance, regardless of what Pods request.
    """
    return max_resources(claim.capacity, claim.allocatable)


def with_minimum_cpus(pool: Pool, capacity: Resources) -> Resources:
    """Return a node's ``capacity`` with at least as many CPUs as the NodePool's template requires.

    For example, 2 CPUs become 4 if the template allows only instances with 4 or more.
    """
    min_cpus, _ = cpu_count_range(pool)
    if min_cpus is None or min_cpus <= ceil(capacity.get("cpu", min_cpus)):
        return capacity
    return {**capacity, "cpu": Fraction(min_cpus)}


def has_no_room_for(pool: Pool, node: Node) -> bool:
    """Return whether the NodePool's limits leave no room for another node like ``node``."""
    return bool(exceeded_limits(pool, with_minimum_cpus(pool, node.allocatable)))


def with_successors_of(pool: Pool, claims: Iterable[Claim]) -> Pool:
    """Return the NodePool with one more node in use for each of the NodeClaims, of that NodeClaim's size."""
    nodes = (
        {**with_minimum_cpus(pool, instance_capacity(claim)), _NODES: Fraction(1)}
        for claim in claims
    )
    return replace(pool, used=sum_resources((pool.used, *nodes)))


def limits_blocking_successor(
    obs: Observation, reader: Reader, claim: Claim, *, in_its_place: bool = False
) -> tuple[str, ...]:
    """Return the NodePool's limits, such as "cpu", that a replacement for ``claim`` would exceed.

    An empty result means that a new node fits. Set ``in_its_place`` if the old node is deleted before
    the new node is created.
    """
    pool = obs.pool
    # Read from the API server only if the NodePool has limits.
    if not pool.limits or (current := reader.claim(claim.name)) is None:
        return ()
    node = reader.node(claim.node_name)
    if node is None:
        return ()
    pods = reader.pods_on(claim.node_name)
    old_size = max_resources(
        instance_capacity(current), compute_placeholder_size(pool, current, node, pods).requests
    )
    # Deleting the old node first frees its share of the limits.
    if in_its_place:
        freed = {name: -amount for name, amount in {**old_size, _NODES: Fraction(1)}.items()}
        pool = replace(pool, used=sum_resources((pool.used, freed)))
    exceeded = exceeded_limits(pool, with_minimum_cpus(pool, old_size))
    if not exceeded:
        return ()
    sizing = compute_placeholder_size(pool, current, node, pods, reader.daemon_sets())
    needed = sum_resources((sizing.requests, sizing.daemons))
    label_requirements = combine_pod_constraints(pool, node, reschedulable_pods(pods))
    pod_requirements = (
        ()
        if isinstance(label_requirements, str)
        else (requirement for term in label_requirements.values() for requirement in term)
    )
    pool = replace(pool, requirements=(*pool.requirements, *pod_requirements))
    # The old node's size does not fit. The cloud provider's instance types cannot be listed, so try the
    # other known sizes. One size that fits the Pods and stays within the limits is enough.
    for capacity, allocatable in _other_instance_sizes(obs, reader, current):
        fits_pods = all(amount <= allocatable.get(name, 0) for name, amount in needed.items())
        if fits_pods and not exceeded_limits(pool, with_minimum_cpus(pool, capacity)):
            return ()
    return exceeded


def _other_instance_sizes(
    obs: Observation, reader: Reader, old: Claim
) -> Iterator[tuple[Resources, Resources]]:
    """Yield (capacity, allocatable) for each other instance size that might replace the NodeClaim ``old``.

    The sizes come from the CPU counts in the NodePool's template, and from the NodePool's other NodeClaims.
    """
    capacity = instance_capacity(old)
    allocatable = old.allocatable
    cpu_requirements = (
        r for r in obs.pool.requirements if r.key.endswith("-cpu") and r.operator == "In"
    )
    cpu_counts = (
        int(value)
        for requirement in cpu_requirements
        for value in requirement.values
        if _CPU_COUNT.fullmatch(value)
    )
    _, max_cpus = cpu_count_range(obs.pool)
    # First estimate sizes, by scaling the old node's resources to each CPU count that the NodePool's
    # template names.
    for count in filter(None, (*cpu_counts, max_cpus)) if capacity.get("cpu") else ():
        scale = Fraction(count, ceil(capacity["cpu"]))
        yield (
            {k: v * scale for k, v in capacity.items()},
            {k: v * scale for k, v in allocatable.items()},
        )
    # Then add up to ten instance types that the NodePool's other NodeClaims use.
    others = {c.instance_type: c.name for c in obs.claims if c.instance_type != old.instance_type}
    other_claims = (reader.claim(name) for name in islice(others.values(), _MAX_INSTANCE_TYPES))
    yield from (
        (instance_capacity(other), other.allocatable)
        for other in other_claims
        if other and other.allocatable
    )
