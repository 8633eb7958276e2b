"""Could each Pod that moves run on this host now? The scheduler's filters, for one node.

The Pods are put there one after the other. It errs towards "no": where the answer would take the
rest of the cluster to know, only a host that is as good as a new one passes. What even a new one can't
promise is left to :mod:`hooks.rotation.successor.caveats`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from fractions import Fraction
from itertools import product

from hooks import names
from hooks.rotation.model.objects import HostPort, Node, Pod, PodTerm, Resources
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.model.selectors import matches
from hooks.rotation.successor.demands import needs
from hooks.rotation.successor.effective import (
    FINISHED,
    SLOTS,
    effective_requests,
    is_extended,
    total,
)
from hooks.rotation.successor.taints import keeping_off


class Cause(StrEnum):
    """Why a Node is no successor; the values of the label ``avoid``."""

    CANDIDATE = "candidate"
    DUE = "due"
    UNPREPARED = "unprepared"
    """A taint, a label or a driver: on a new node that may pass by itself."""
    OCCUPIED = "occupied"
    """Other Pods there take the room or a port, or may not be neighbours."""
    SMALL = "small"
    """Too few Pods or volumes for what no request can ask."""


@dataclass(frozen=True, slots=True)
class Misfit:
    """The first Pod that couldn't run there, and why."""

    pod: Pod
    cause: Cause
    why: str


@dataclass(frozen=True, slots=True)
class Host:
    """A Node with its Pods and, where its CSINode tells, how many volumes each driver attaches."""

    node: Node
    pods: Sequence[Pod] = ()
    volume_limits: Mapping[str, int | None] | None = None


def misfit(
    movers: Sequence[Pod], old: Node, host: Host, shortfall: Resources | None = None
) -> Misfit | None:
    """None when all ``movers``, which leave ``old``, could run on the host together.

    ``shortfall`` is what they ask beyond any node like the old one, which the clamp has told.
    """
    there = [pod for pod in host.pods if pod.phase not in FINISHED and pod.surge_for is None]
    found = (
        _unprepared(movers, old, host.node, there),
        _slots(movers, host.node, there, int((shortfall or {}).get(SLOTS, 0))),
        _volumes(movers, host.volume_limits, there),
        _ports(movers, there),
        _foes(movers, host.node, there),
        _neighbours(movers, there),
        _room(movers, host.node, there, shortfall or {}),
    )
    return next((each for kind in found for each in kind), None)


def _unprepared(
    movers: Sequence[Pod], old: Node, host: Node, there: Sequence[Pod]
) -> Iterator[Misfit]:
    for pod in (*movers, *there):
        if pod.unreadable:
            yield Misfit(pod, Cause.UNPREPARED, f"can't be read: {pod.unreadable}")
    for pod in movers:
        taint = keeping_off(pod, host.taints)
        if taint is not None:
            yield Misfit(pod, Cause.UNPREPARED, f"doesn't tolerate the taint {taint}")
        unmet = (need for need in needs(pod, old) if not need.is_met(host))
        yield from (Misfit(pod, Cause.UNPREPARED, need.worded) for need in unmet)


def _slots(movers: Sequence[Pod], host: Node, there: Sequence[Pod], short: int) -> Iterator[Misfit]:
    slots = (host.allocatable or {}).get(SLOTS)
    free = len(movers) if slots is None else max(int(slots) - len(there), 0)
    why = f"finds no Pod slot: {len(movers)} Pods move, {free} of {slots} slots are free"
    return (Misfit(pod, Cause.SMALL, why) for pod in movers[free + short :])


def _volumes(
    movers: Sequence[Pod], limits: Mapping[str, int | None] | None, there: Sequence[Pod]
) -> Iterator[Misfit]:
    if limits is None:
        return
    attached = {(each.driver, pod.namespace, each.claim) for pod in there for each in pod.volumes}
    for pod, volume in ((one, each) for one in movers for each in one.volumes if each.driver):
        driver, most = volume.driver, limits.get(volume.driver)
        attached.add((driver, pod.namespace, volume.claim))
        if driver not in limits:
            yield Misfit(pod, Cause.UNPREPARED, f"needs the CSI driver {driver}")
        elif most is not None and sum(each[0] == driver for each in attached) > most:
            why = f"can't have volume {volume.claim}: {driver} attaches {most} volumes at most"
            yield Misfit(pod, Cause.SMALL, why)


def _ports(movers: Sequence[Pod], there: Sequence[Pod]) -> Iterator[Misfit]:
    return (
        Misfit(pod, Cause.OCCUPIED, f"needs host port {port.port}, which Pod {other.key} has")
        for index, pod in enumerate(movers)
        for port in pod.host_ports
        for other in (*there, *movers[:index])
        if any(_collide(port, taken) for taken in other.host_ports)
    )


def _collide(one: HostPort, other: HostPort) -> bool:
    same = (one.port, one.protocol) == (other.port, other.protocol)
    return same and (not one.address or other.address in {"", one.address})


def _foes(movers: Sequence[Pod], host: Node, there: Sequence[Pod]) -> Iterator[Misfit]:
    """Who shares a host shares its zone, too. Each term is asked once, however many Pods have it."""
    owners: dict[PodTerm, list[Pod]] = {}
    for pod in (*movers, *there):
        for term in pod.anti_affinity:
            if term.topology_key == names.HOSTNAME_LABEL or term.topology_key in host.labels:
                owners.setdefault(term, []).append(pod)
    moves = {pod.key for pod in movers}
    for term, pods in owners.items():
        meant = [pod for pod in (*movers, *there) if selects(term, pod, doubt=True)]
        for one, other in product(pods, meant):
            pod, foe = (one, other) if one.key in moves else (other, one)
            # Who shares the old node with it, as DaemonSets do, has the benefit of the doubt.
            doubt = foe.key not in moves and foe.controller_kind != "DaemonSet"
            if pod.key in moves and pod is not foe and selects(term, other, doubt=doubt):
                yield Misfit(
                    pod, Cause.OCCUPIED, f"may not run beside Pod {foe.key} (anti-affinity)"
                )


def _neighbours(movers: Sequence[Pod], there: Sequence[Pod]) -> Iterator[Misfit]:
    for term, pod in {t: p for p in movers for t in by_host(p.affinity)}.items():
        if not any(selects(term, other, doubt=True) for other in (*there, *movers)):
            yield Misfit(pod, Cause.UNPREPARED, "lacks the Pod that its affinity asks for")
    for term, pod in {t: p for p in movers for t in by_host(p.spread)}.items():
        # No successor is without its DaemonSets; where they skew the spread, a caveat says so.
        staying = (p for p in there if not p.deleting and p.controller_kind != "DaemonSet")
        alike = sum(selects(term, other) for other in staying)
        if alike and alike + sum(selects(term, other) for other in movers) > term.max_skew:
            why = f"is spread by host (maxSkew {term.max_skew}), and {alike} like it run there"
            yield Misfit(pod, Cause.OCCUPIED, why)


def by_host(terms: Sequence[PodTerm]) -> list[PodTerm]:
    """The terms whose domain is one node."""
    return [term for term in terms if term.topology_key == names.HOSTNAME_LABEL]


def selects(term: PodTerm, pod: Pod, *, doubt: bool = False) -> bool:
    """Whether the term means this Pod; ``doubt`` where that rests on its namespace's labels."""
    spaces = term.namespace_selector
    if not matches(term.selector, pod.labels):
        return False
    if spaces is None or pod.namespace in term.namespaces:
        return pod.namespace in term.namespaces
    known = {"kubernetes.io/metadata.name": pod.namespace}
    keys = {*dict(spaces.match_labels), *(each.key for each in spaces.match_expressions)}
    return matches(spaces, known) if keys <= known.keys() else doubt


def _room(
    movers: Sequence[Pod], host: Node, there: Sequence[Pod], shortfall: Resources
) -> Iterator[Misfit]:
    nothing, used = Fraction(0), total(there)
    free = {name: has - used.get(name, nothing) for name, has in (host.allocatable or {}).items()}
    left = dict(free)
    for pod in movers:
        for name, amount in sorted(effective_requests(pod).items()):
            has = left.get(name, nothing)
            left[name] = has - amount
            if amount > max(
                min(has + shortfall.get(name, nothing), free.get(name, nothing)), nothing
            ):
                asked, rest = format_quantity(amount), format_quantity(max(has, nothing))
                # A device plugin offers its resource some time after the node has come.
                absent = is_extended(name) and not (host.allocatable or {}).get(name)
                cause = Cause.UNPREPARED if absent else Cause.OCCUPIED
                yield Misfit(pod, cause, f"requests {asked} of {name}, and {rest} is left")
