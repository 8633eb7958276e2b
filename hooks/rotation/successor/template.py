"""What a NodePool's template says of its next node, which may be unlike the old one.

Instance types are the provider's secret: of a size, only the processors that it asks for are known.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from typing import Final

from hooks import names
from hooks.rotation.model import Mode, Node, Pod, Pool, Requirement
from hooks.rotation.quantity import format_quantity
from hooks.rotation.successor.demands import demands
from hooks.rotation.successor.effective import effective_requests
from hooks.rotation.successor.requirements import bounds, holds

_OF_CORES: Final = ("/instance-cpu", "/sku-cpu")


def cores(pool: Pool) -> tuple[int | None, int | None]:
    """The fewest and the most processors that a new node has, as far as the template says."""
    return bounds(each for each in pool.requirements if each.key.endswith(_OF_CORES))


def unfit_template(pool: Pool, old: Node, pods: Sequence[Pod], mode: Mode) -> str | None:
    """Why the Pods that leave ``old`` would have no use for the next node, and what to change."""
    needed = demands(pool, old, pods, surging=mode is Mode.SURGE)
    if isinstance(needed, str):
        return needed
    blind = pool.static and mode is Mode.RECREATE
    return _too_small(pool, old, pods, mode) or (_by_chance(pool, old, pods) if blind else None)


def _too_small(pool: Pool, old: Node, pods: Sequence[Pod], mode: Mode) -> str | None:
    _, most = cores(pool)
    if most is None or most >= (old.allocatable or {}).get("cpu", 0):
        return None
    wanted = {pod.key: effective_requests(pod).get("cpu", Fraction(0)) for pod in pods}
    # The kubelet keeps some of each node for itself.
    remedy = f"and a new node has less than {most}: allow larger ones in the NodePool's template"
    for key, cpu in wanted.items():
        if cpu >= most:
            return f"Pod {key} needs {format_quantity(cpu)} cpu, {remedy}"
    total = sum(wanted.values(), Fraction(0))
    if mode is Mode.SURGE and total >= most:
        return f"its Pods need {format_quantity(total)} cpu, {remedy}, or write strategy: Recreate"
    return None


def _by_chance(pool: Pool, old: Node, pods: Sequence[Pod]) -> str | None:
    """A static pool makes its node without a look at the Pods that wait."""
    for pod in pods:
        needed = demands(pool, old, [replace(pod, affinity=(), anti_affinity=(), spread=())])
        for key, term in () if isinstance(needed, str) else needed.items():
            if not _is_certain(pool, key, term):
                return (
                    f"Pod {pod.key} depends on {key}, here {old.labels.get(key)}, and a static"
                    " NodePool may bring any other that it allows: allow only that in its template"
                )
    return None


def _is_certain(pool: Pool, key: str, term: Sequence[Requirement]) -> bool:
    """A label that the template leaves open comes as it came before, but for the zone."""
    lists = [set(r.values) for r in pool.requirements if r.key == key and r.operator == "In"]
    if not lists:
        return key != names.ZONE_LABEL
    return all(holds(each, {key: value}) for value in set.intersection(*lists) for each in term)
