"""Describes a choice of NodePools as one NodePool, so that one placeholder Pod suits them all."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.selectors import Requirement
from hooks.rotation.successor.requirements import requires_label


def merge_pools(own: Pool, choice: Sequence[Pool]) -> Pool:
    """Return ``own`` with a template that allows every node that a NodePool in ``choice`` allows."""
    pool_names = tuple(pool.name for pool in choice)
    if pool_names == (own.name,):
        return own
    first = choice[0]
    return replace(
        own,
        name=first.name,
        requirements=(*_common(choice), Requirement(names.NODEPOOL_LABEL, "In", pool_names)),
        # Every Pod that moves tolerates the taints of all these NodePools.
        taints=tuple(dict.fromkeys(taint for pool in choice for taint in pool.taints)),
        # Karpenter passes over a NodePool that has reached its limits.
        limits=first.limits if len(choice) == 1 else {},
        used=first.used,
    )


def choice_of(pool: Pool) -> tuple[Requirement, ...]:
    """Return the requirement that lists the NodePools that ``pool`` stands for, if it is merged."""
    # Karpenter refuses this label in the template of a real NodePool.
    return tuple(rule for rule in pool.requirements if rule.key == names.NODEPOOL_LABEL)


def _common(pools: Sequence[Pool]) -> Iterator[Requirement]:
    """Yield requirements that the nodes of all the NodePools meet."""
    for key in dict.fromkeys(rule.key for rule in pools[0].requirements):
        per_pool = [[rule for rule in pool.requirements if rule.key == key] for pool in pools]
        lists = [[v for e in rules if e.operator == "In" for v in e.values] for rules in per_pool]
        if all(rules == per_pool[0] for rules in per_pool):
            yield from per_pool[0]
        elif all(lists):
            yield Requirement(key, "In", tuple(dict.fromkeys(v for each in lists for v in each)))
        elif all(any(map(requires_label, rules)) for rules in per_pool):
            yield Requirement(key, "Exists")
