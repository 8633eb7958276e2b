"""Whenever Pods fit a host by the guard, without a caveat, the embedded scheduler places every one of them.

The two share no code: both read the same objects, each in its own way.
"""

from dataclasses import dataclass, replace
from itertools import permutations
from random import Random

from hooks.protocol.core import parse_node, parse_pod
from hooks.protocol.storage import parse_volume, parse_volume_limits
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.selectors import Selector, matches
from hooks.rotation.successor.node_fit import Host, first_fit_failure
from hooks.rotation.successor.scheduling_warnings import pending_pod_risks
from noderotation.simulator.cluster.scheduling.podaffinity import affinity_terms
from noderotation.simulator.cluster.scheduling.snapshot import NAMESPACE_NAME, Snapshot
from noderotation.simulator.cluster.scheduling.volumes import Volumes
from tests.support.scenarios import wishes
from tests.support.scenarios.stage import Object
from tests.support.scenarios.usable import unplaced
from tests.support.scenarios.wishes import CPU, DRIVER, HOST, LICENCE, ZONE, rule
from tests.support.sizes import sized

CASES = sized(1000, soak=4000)
SPACES = ("shop", "bank")
NAMESPACES = [
    {"metadata": {"name": one, "labels": {NAMESPACE_NAME: one, "team": one}}} for one in SPACES
]
DISKS = {
    f"{space}-{n}": wishes.zonal_volume(f"{space}-{n}", "a", space)
    for space in SPACES
    for n in "12"
}
EFFECTS = ("NoSchedule", "NoExecute", "PreferNoSchedule")
RULES = (
    rule(CPU, "Gt", "2"),
    rule(CPU, "Lt", "8"),
    rule(LICENCE, "Exists"),
    rule(LICENCE, "DoesNotExist"),
    rule(LICENCE, "NotIn", "free"),
    rule(LICENCE, "Gt", "1"),
    rule(ZONE, "In", "a", "c"),
    rule(HOST, "NotIn", "host"),
)
SCOPES: tuple[Object, ...] = (
    {},
    {},
    {"namespaces": ["bank"]},
    {"namespaceSelector": {}},
    {"namespaceSelector": {"matchLabels": {"team": "shop"}}},
    {"namespaceSelector": {"matchLabels": {NAMESPACE_NAME: "shop"}}},
)


def a_node(lot: Random, name: str) -> Object:
    labels = {HOST: name, ZONE: lot.choice("aaab"), CPU: lot.choice("248")}
    labels |= lot.choice(({}, {LICENCE: "paid"}, {LICENCE: "free"}))
    taint = {"key": "t", "value": lot.choice("xy"), "effect": lot.choice(EFFECTS)}
    room = {"cpu": labels[CPU], "pods": lot.choice("3999"), "example.com/gpu": lot.choice("012")}
    return {
        "metadata": {"name": name, "labels": labels},
        "spec": {"taints": [taint] if lot.random() < 0.2 else []},
        "status": {"allocatable": room},
    }


def a_container(lot: Random) -> Object:
    amount = lot.choice(
        ({"cpu": "100m"}, {"cpu": "0.5"}, {"cpu": "1"}, {}, {"example.com/gpu": "1"})
    )
    port = {"containerPort": 80, "hostPort": 80, "protocol": lot.choice(("TCP", "UDP"))}
    port |= lot.choice(({}, {"hostIP": "192.0.2.1"}, {"hostIP": "192.0.2.2"}))
    return {
        "name": "work",
        "resources": {lot.choice(("requests", "limits")): amount},
        "ports": [port] if lot.random() < 0.2 else [],
    }


def a_pod(lot: Random, name: str, node: str) -> Object:
    space, whom = lot.choice(SPACES), {"app": lot.choice("ab")}
    borne = lot.choice(({"operator": "Exists"}, {"key": "t", "value": "x"}))
    parts: list[Object] = [
        {"nodeSelector": {LICENCE: "paid"}},
        {"tolerations": [borne | lot.choice(({}, {"effect": lot.choice(EFFECTS)}))]},
        {"initContainers": [a_container(lot) | lot.choice(({}, {"restartPolicy": "Always"}))]},
        {"overhead": {"cpu": "250m"}},
        {"resources": {"requests": {"cpu": "2"}}},
        wishes.on_any_of(*lot.sample(RULES, lot.randint(1, 2))),
        wishes.apart_from(whom, lot.choice((HOST, HOST, ZONE)), **lot.choice(SCOPES)),
        wishes.beside(whom, lot.choice((HOST, HOST, ZONE)), **lot.choice(SCOPES)),
        wishes.spread(whom, lot.choice((HOST, HOST, ZONE)), maxSkew=lot.randint(1, 2)),
        wishes.mounting(f"{space}-{lot.choice('12')}"),
    ]
    spec: Object = {"nodeName": node, "containers": [a_container(lot)]}
    for part in lot.sample(parts, lot.randint(0, 2)):
        spec |= part
    return {
        "metadata": {"name": name, "namespace": space, "labels": {"app": lot.choice("ab")}},
        "spec": spec,
        "status": {"phase": "Running"},
    }


@dataclass(frozen=True)
class Move:
    old: Object
    host: Object
    drivers: Object
    movers: list[Object]
    there: list[Object]

    def passes_the_guard(self) -> bool:
        there, limits = list(map(read, self.there)), parse_volume_limits(self.drivers)
        host = Host(parse_node(self.host), there, limits)
        movers, old = list(map(read, self.movers)), parse_node(self.old)
        return first_fit_failure(movers, old, host) is None and not pending_pod_risks(
            old, movers, self
        )

    def node(self, name: str) -> Node | None:
        return next((each for each in self.some_nodes(Selector(), 2) if each.name == name), None)

    def some_nodes(self, selector: Selector, most: int) -> tuple[Node, ...]:
        nodes = parse_node(self.old), parse_node(self.host)
        return tuple(each for each in nodes if matches(selector, each.labels))[:most]

    def active_pods(self, namespace: str | None, selector: Selector, most: int) -> tuple[Pod, ...]:
        pods = (p for p in map(read, (*self.movers, *self.there)) if p.namespace == namespace)
        return tuple(p for p in pods if matches(selector, p.labels))[:most]

    def is_thinkable(self) -> bool:
        """Pods that have shared a node don't shun each other."""
        nobody = Snapshot.of([], [], NAMESPACES)
        return not any(
            term.means(other, nobody)
            for one, other in permutations(self.movers, 2)
            for term in affinity_terms(one, "podAntiAffinity")
        )

    def refusals(self) -> list[str]:
        disks, claims = zip(*DISKS.values(), strict=True)
        volumes = Volumes(claims, disks, [self.drivers])
        snapshot = Snapshot.of([self.old, self.host], self.there, NAMESPACES, volumes)
        return unplaced(self.movers, "host", snapshot)


def read(pod: Object) -> Pod:
    value = parse_pod(pod)
    return replace(value, volumes=tuple(parse_volume(v, DISKS[v.claim][0]) for v in value.volumes))


def a_move(lot: Random) -> Move:
    driver = {"name": DRIVER, "allocatable": {"count": lot.randint(1, 2)}}
    return Move(
        a_node(lot, "old"),
        a_node(lot, "host"),
        {"metadata": {"name": "host"}, "spec": {"drivers": [driver]}},
        [a_pod(lot, f"mover-{n}", "old") for n in range(lot.randint(1, 3))],
        [a_pod(lot, f"there-{n}", "host") for n in range(lot.randint(0, 2))],
    )


def test_what_passes_the_guard_is_placed_and_little_else_would_be() -> None:
    moves = {seed: move for seed in range(CASES) if (move := a_move(Random(seed))).is_thinkable()}
    passed = {seed for seed, move in moves.items() if move.passes_the_guard()}
    refused = {seed: why for seed, move in moves.items() if (why := move.refusals())}

    assert {seed: refused[seed] for seed in passed & refused.keys()} == {}
    assert len(passed) > 0.8 * (len(moves) - len(refused)) > CASES / 5
