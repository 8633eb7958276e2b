"""Whether a NodePool's limits leave room for one more node."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from math import ceil
from typing import Final

from hooks.rotation.model.objects import Claim, Observation, Pool, Resources
from hooks.rotation.model.reader import Reader
from hooks.rotation.successor.demands import demands
from hooks.rotation.successor.effective import larger, reschedulable, summed
from hooks.rotation.successor.size import size
from hooks.rotation.successor.template import cores

_NODES: Final = "nodes"
_CORES: Final = re.compile(r"[1-9][0-9]{0,3}")
_MOST_TYPES: Final = 10


def headroom(pool: Pool, requests: Resources) -> tuple[str, ...]:
    """Name the limited resources that have no room for ``requests``, sorted; empty means it fits.

    What the pool doesn't report as used counts as zero. A limit on ``nodes`` needs room for one.
    """
    added = {**requests, _NODES: Fraction(1)}
    return tuple(
        name
        for name in sorted(pool.limits)
        if pool.used.get(name, Fraction(0)) + added.get(name, Fraction(0)) > pool.limits[name]
    )


def instance(claim: Claim) -> Resources:
    """What a node like this one counts towards the limits: Karpenter counts whole instances."""
    return larger(claim.capacity or {}, claim.allocatable or {})


def as_allowed(pool: Pool, whole: Resources) -> Resources:
    """An instance with as many processors as the template wants at least."""
    fewest, _ = cores(pool)
    grown = fewest is not None and fewest > ceil(whole.get("cpu", fewest))
    return {**whole, "cpu": Fraction(fewest or 0)} if grown else whole


def short_of(
    obs: Observation, reader: Reader, claim: Claim, *, in_its_place: bool = False
) -> tuple[str, ...]:
    """Name the limited resources that have no room for a candidate's successor; () when it fits.

    Instance types are the provider's secret. So there is room where one that the pool is known to
    allow would take the Pods: the candidate's own, another node's, or a size that it lists.
    One that comes ``in_its_place`` has the candidate's share as well.
    Reads live, and only when the pool is limited at all.
    """
    pool = obs.pool
    live = reader.claim(claim.name) if pool.limits else None
    node = None if live is None else reader.node(claim.node_name)
    if live is None or node is None:
        return ()
    pods = reader.pods_on(claim.node_name)
    own = larger(instance(live), size(pool, live, node, pods).requests)
    if in_its_place:
        freed = {name: -amount for name, amount in {**own, _NODES: Fraction(1)}.items()}
        pool = replace(pool, used=summed((pool.used, freed)))
    short = headroom(pool, as_allowed(pool, own))
    if not short:
        return ()
    room = size(pool, live, node, pods, reader.daemon_sets())
    needed = summed((room.requests, room.daemons))
    wishes = demands(pool, node, reschedulable(pods))
    asked = () if isinstance(wishes, str) else (each for term in wishes.values() for each in term)
    pool = replace(pool, requirements=(*pool.requirements, *asked))
    for whole, usable in _smaller(obs, reader, live):
        takes = all(amount <= usable.get(name, 0) for name, amount in needed.items())
        if takes and not headroom(pool, as_allowed(pool, whole)):
            return ()
    return short


def _smaller(obs: Observation, reader: Reader, own: Claim) -> Iterator[tuple[Resources, Resources]]:
    """Capacity and allocatable of the other instances that the pool is known to allow."""
    whole, usable = instance(own), own.allocatable or {}
    sizes = (r for r in obs.pool.requirements if r.key.endswith("-cpu") and r.operator == "In")
    listed = (int(value) for each in sizes for value in each.values if _CORES.fullmatch(value))
    _, most = cores(obs.pool)
    for count in filter(None, (*listed, most)) if whole.get("cpu") else ():
        share = Fraction(count, ceil(whole["cpu"]))
        yield ({k: v * share for k, v in whole.items()}, {k: v * share for k, v in usable.items()})
    others = {c.instance_type: c.name for c in obs.claims if c.instance_type != own.instance_type}
    read = (reader.claim(name) for name in islice(others.values(), _MOST_TYPES))
    yield from (
        (instance(other), other.allocatable) for other in read if other and other.allocatable
    )
