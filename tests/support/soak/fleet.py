"""A tiny fleet drawn by lot: instance types, one or two pools, and Pods with wishes."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from random import Random

from noderotation.simulator.cluster.karpenter.instancetypes import (
    Catalogue,
    InstanceType,
    Offering,
    instance_type,
)
from tests.support.scenarios import wishes
from tests.support.scenarios.manifests import ZONES as ALL_ZONES
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import CAPACITY, CPU, FAMILY, LICENCE, ZONE, rule

NAME = "fleet"
ZONES = ALL_ZONES[:2]
FAMILIES = {"c": 2, "m": 8}
"""GiB of memory for each CPU."""
OFFERED = {
    CPU: ("1", "2", "4"),
    FAMILY: tuple(FAMILIES),
    ZONE: ZONES,
    CAPACITY: ("reserved", "spot", "on-demand"),
    LICENCE: ("free", "paid"),
}
DEDICATED = {"key": "example.com/dedicated", "value": "yes", "effect": "NoSchedule"}


@dataclass(frozen=True, slots=True)
class Fleet:
    """What is there before anything is rotated; the ``waves`` of objects come one after the other."""

    catalogue: Catalogue
    pools: tuple[str, ...]
    waves: tuple[list[Object], ...]


def strategy_of(seed: int) -> str:
    """Return the strategy of the fleet with this seed."""
    return "MoveFirst" if seed % 2 == 1 else "Surge"


def draw_fleet(lot: Random) -> Fleet:
    """Draw one. Each pool allows all that a Pod may wish for."""
    types = [_type(lot, family, int(cpu)) for family in FAMILIES for cpu in OFFERED[CPU]]
    pools = (f"{NAME}-a", f"{NAME}-b")[: lot.choice((1, 1, 1, 2))]
    taints = lot.choice(([], [], [DEDICATED]))
    first = [one for pool in pools for one in (node_class(pool), _pool(lot, pool, taints))]
    if lot.random() < 0.5:
        first.append(daemon_set("agent", "100m"))
    later: list[Object] = []
    for number in range(lot.randint(2, 3)):
        (lot.choice((first, later)) if number else first).extend(_work(lot, number, pools))
    return Fleet(Catalogue(types), pools, (first, later))


def daemon_set(name: str, cpu: str, **selector: str) -> Object:
    """One for all pools."""
    return lodgers(
        NAME, name, cpu, None, nodeSelector=selector, tolerations=[{"operator": "Exists"}]
    )


def _type(lot: Random, family: str, cpu: int) -> InstanceType:
    slots = {"pods": str(cpu * lot.choice((3, 16)))}
    memory = f"{cpu * FAMILIES[family]}Gi"
    usual = instance_type(f"{family}-{cpu}x", cpu=cpu, memory=memory, zones=ZONES, more=slots)
    reserved = [Offering(lot.choice(ZONES), "reserved", 0.0)] if lot.random() < 0.1 else []
    return replace(usual, offerings=(*usual.offerings, *reserved))


def _pool(lot: Random, name: str, taints: list[Object]) -> Object:
    # Nodes that are too large for their Pods leave room for a placeholder.
    narrowed = {key: OFFERED[key][lot.randrange(3) :] for key in (CPU, CAPACITY)}
    pool = node_pool(name, Shape(allowed=OFFERED | narrowed))
    pool["spec"]["template"]["spec"]["taints"] = taints
    return pool


def _work(lot: Random, number: int, pools: tuple[str, ...]) -> Iterator[Object]:
    name = f"{NAME}-{number}"
    own, first = {"app": name}, {"app": f"{NAME}-0"}
    key = lot.choice((FAMILY, ZONE, LICENCE))
    value = lot.choice(OFFERED[key])
    of_nodes: list[Object] = [
        {},
        {},
        {"nodeSelector": {key: value}},
        {"nodeSelector": {CAPACITY: "on-demand"}},
        {"nodeSelector": {"pool": pools[-1]}},
        wishes.on_any_of(rule(key, "NotIn", value)),
        wishes.on_any_of(rule(CPU, "Gt", "2"), rule(key, "In", value)),
        wishes.mounting(name),
    ]
    of_pods: list[Object] = [
        {},
        {},
        wishes.apart_from(own),
        wishes.apart_from(first, namespaceSelector={}),
        wishes.apart_from(own, ZONE),
        wishes.spread(own),
        wishes.spread(own, ZONE),
        wishes.beside(first, ZONE),
        wishes.beside(first),
    ]
    node, pod = lot.choice(of_nodes), lot.choice(of_pods)
    spec: Object = {"nodeSelector": {}, "tolerations": [DEDICATED], **node, **pod}
    spec["affinity"] = node.get("affinity", {}) | pod.get("affinity", {})
    many = not pod and lot.random() < 0.4
    cpu = "20m" if many else lot.choice(("100m", "400m", "700m", "1500m"))
    work = lodgers(NAME, str(number), cpu, 5 if many else lot.choice((1, 2, 2, 3)), **spec)
    (container,) = work["spec"]["template"]["spec"]["containers"]
    if not many:
        container["resources"]["requests"]["memory"] = lot.choice(("64Mi", "64Mi", "3Gi"))
        container["ports"] = [{"containerPort": 80, "hostPort": 80}] if lot.random() < 0.15 else []
    if "volumes" in spec:
        yield from wishes.zonal_volume(name, lot.choice(ZONES))
        work["kind"] = "StatefulSet"
        work["spec"] |= {"serviceName": name, "replicas": 1}
    yield work
