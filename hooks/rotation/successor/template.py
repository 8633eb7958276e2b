"""What a NodePool's template says of its next node, which may be unlike the old one.

Instance types are the provider's secret: of a size, only the processors that it asks for are known.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from fractions import Fraction
from math import ceil
from typing import Final

from hooks import names
from hooks.rotation.model.objects import Claim, Mode, Node, Pod, Pool, Requirement, Toleration
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.successor.demands import Demands, demands
from hooks.rotation.successor.effective import (
    Skipped,
    daemon_overhead,
    effective_requests,
    is_extended,
    reschedulable,
    total,
    why_skipped,
)
from hooks.rotation.successor.fit import by_host, selects
from hooks.rotation.successor.requirements import (
    bounds,
    follows_from,
    holds,
    needs_the_label,
    ruling_out,
)
from hooks.rotation.successor.size import coming, unplanned

_OF_CORES: Final = ("/instance-cpu", "/sku-cpu")


def cores(pool: Pool) -> tuple[int | None, int | None]:
    """The fewest and the most processors that a new node has, as far as the template says."""
    return bounds(each for each in pool.requirements if each.key.endswith(_OF_CORES))


def unfit_template(
    pool: Pool, old: Node, pods: Sequence[Pod], mode: Mode, daemon_sets: Callable[[], Iterable[Pod]]
) -> str | None:
    """Why the Pods of ``old`` would have no use for the next node, and what to change."""
    movers = reschedulable(pods)
    needed = demands(pool, old, movers, surging=mode is Mode.SURGE)
    if isinstance(needed, str):
        return needed
    blind = pool.static and mode is Mode.RECREATE
    why = (
        _bound_here(pool, old, pods)
        or _is_out(pool, old, needed)
        or (None if mode is Mode.SURGE else _in_doubt(pool, old, needed))
        or (_by_chance(pool, old, movers, needed) if blind else None)
    )
    (_, most), had = cores(pool), ceil((old.allocatable or {}).get("cpu", 0))
    if why or most is None or most > had:
        return why
    room = most - daemon_overhead(pods, coming(pool, old, daemon_sets())).get("cpu", Fraction(0))
    return _too_small(movers, room, together=most < had and (blind or mode is Mode.SURGE))


def _bound_here(pool: Pool, old: Node, pods: Sequence[Pod]) -> str | None:
    """Pods that don't move, or not to a successor: a local volume, a neighbour that is elsewhere."""
    for pod in (each for each in pods if why_skipped(each) is Skipped.NODE_PINNED):
        of_volumes = Pod(pod.name, pod.namespace, tolerations=(Toleration(),), volumes=pod.volumes)
        if isinstance(why := demands(pool, old, [of_volumes]), str):
            return why
    for term, pod in {t: p for p in reschedulable(pods) for t in by_host(p.affinity)}.items():
        if not any(selects(term, other, doubt=True) for other in pods):
            return (
                f"Pod {pod.key} must share its node with a Pod that runs elsewhere: restart it, or"
                " make its affinity a preferred one"
            )
    return None


def _is_out(pool: Pool, old: Node, needed: Demands) -> str | None:
    """Of one instance type and of one zone all labels are known: the old node's."""
    for key in needed:
        same = Requirement(key, "In", (old.labels.get(key, ""),))
        rule = ruling_out(key, old.labels, pool.requirements) if same in needed[key] else None
        if rule is not None:
            return (
                f"its Pods need {key} {old.labels[key]}, whose {rule.key} is"
                f" {old.labels[rule.key]}: allow that in the NodePool's template, or change the Pods"
            )
    return None


def _in_doubt(pool: Pool, old: Node, needed: Demands) -> str | None:
    """The old instance type is out, and only a successor could show that another has a label."""
    kind, named = names.INSTANCE_TYPE_LABEL, {each.key for each in pool.requirements}
    for key in needed if ruling_out(kind, old.labels, pool.requirements) else ():
        if follows_from(key, kind) and key not in named and _is_choosy(needed[key]):
            return (
                f"its Pods depend on {key}, here {old.labels.get(key)}, and the NodePool allows only"
                f" other instance types than {old.labels[kind]}: name that label in its template"
            )
    return None


def _is_choosy(term: Sequence[Requirement]) -> bool:
    """Not if it only rules some values out, or takes each architecture that there is."""
    each_arch = all(holds(r, {names.ARCH_LABEL: arch}) for r in term for arch in ("amd64", "arm64"))
    return any(map(needs_the_label, term)) and not each_arch


def unknown_device(pods: Sequence[Pod], claim: Callable[[], Claim]) -> str | None:
    """A Pod for which Karpenter would bring no node; ``claim`` is asked only if one has a device."""
    for pod in reschedulable(pods):
        requests = total((pod,))
        for name in unplanned(claim(), requests) if any(map(is_extended, requests)) else ():
            return (
                f"Pod {pod.key} requests {name}, which the NodeClaim doesn't list, so Karpenter"
                " would bring no node for it: let a surge renew this node"
            )
    return None


def _too_small(pods: Sequence[Pod], room: Fraction, *, together: bool) -> str | None:
    wanted = {f"Pod {p.key} needs": effective_requests(p).get("cpu", Fraction(0)) for p in pods}
    if together:
        wanted["its Pods need"] = sum(wanted.values(), Fraction(0))
    for who, cpu in wanted.items():
        # The kubelet keeps some of each node for itself.
        if cpu >= room:
            return (
                f"{who} {format_quantity(cpu)} cpu, and a new node has less than"
                f" {format_quantity(max(room, Fraction(0)))} beside its DaemonSets: allow larger ones"
                " in the NodePool's template"
            )
    return None


def _by_chance(pool: Pool, old: Node, pods: Sequence[Pod], needed: Demands) -> str | None:
    """A static pool makes its node without a look at the Pods that wait."""
    draws = [(label, value) for label in needed for value in _possible(pool, label)]
    for key, value in draws:
        drawn = replace(pool, requirements=(*pool.requirements, Requirement(key, "In", (value,))))
        for pod in pods:
            if isinstance(demands(drawn, old, [pod]), str):
                return (
                    f"Pod {pod.key} depends on {key}, here {old.labels.get(key)}, and a static"
                    f" NodePool may bring {value}: allow in its template only what the Pod can use"
                )
    return None


def _possible(pool: Pool, key: str) -> list[str]:
    """A label that the template leaves open comes as it came before, but for the zone."""
    rules = [each for each in pool.requirements if each.key == key]
    unlisted = ("another",) if key == names.ZONE_LABEL else ()
    listed = next((each.values for each in rules if each.operator == "In"), unlisted)
    return [value for value in listed if all(holds(each, {key: value}) for each in rules)]
