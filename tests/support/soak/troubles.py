"""What may befall a fleet once it is up. A new trouble is a function, and a line in ``TROUBLES``.

Each is called once, right before the nodes are asked to go. What comes later it leaves to
``stage.cluster.at``, to a controller of its own, or to a rule in ``stage.hooks.rules``.
"""

from collections.abc import Callable
from datetime import datetime, timedelta
from random import Random
from typing import ClassVar, NamedTuple, override

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.karpenter.provider import drop_taint
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.cluster.scheduling.snapshot import node_name_of
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODES, PODS
from noderotation.simulator.verdict.queries import POOL_LABEL, STATE, SURGE_FOR, annotation, label
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.wishes import CPU, FAMILY, LICENCE, ZONE
from tests.support.scenarios.world import World
from tests.support.soak.fleet import OFFERED, ZONES, Fleet, daemon_set
from tests.support.soak.lanes.move_deeds import NodeFault

LATE = {"key": "example.com/agent-not-ready", "effect": "NoSchedule"}


class Trouble(NamedTuple):
    """What happens, to which part of all worlds, and whether it may rightly keep a node from going."""

    befall: Callable[[EmbeddedStage, Fleet, Random], None]
    chance: float
    may_block: bool = False


def smaller_types_are_allowed(stage: EmbeddedStage, fleet: Fleet, _: Random) -> None:
    for pool in fleet.pools:
        World(stage, pool).allow(CPU, *OFFERED[CPU])


def cheap_capacity_is_gone(stage: EmbeddedStage, fleet: Fleet, lot: Random) -> None:
    for kind in ("reserved", "spot")[: lot.randint(1, 2)]:
        _sell_out(stage, [one.name for one in fleet.catalogue], kind)


def types_are_sold_out(stage: EmbeddedStage, fleet: Fleet, lot: Random) -> None:
    types = lot.sample([one.name for one in fleet.catalogue], lot.randint(1, 6))
    _sell_out(stage, types, lot.choice(("", *ZONES)))


def _sell_out(stage: EmbeddedStage, types: list[str], where: str) -> None:
    cloud = stage.cluster.karpenter.context
    cloud.catalogue = cloud.catalogue.sold_out(*types, where=where)


def a_pool_is_narrowed(stage: EmbeddedStage, fleet: Fleet, lot: Random) -> None:
    key = lot.choice((CPU, FAMILY, ZONE, LICENCE))
    World(stage, lot.choice(fleet.pools)).allow(key, lot.choice(OFFERED[key]))


def a_daemon_set_comes(stage: EmbeddedStage, _: Fleet, lot: Random) -> None:
    stage.api.apply_objects(daemon_set("newcomer", "300m", **lot.choice(({}, {FAMILY: "c"}))))


def taints_come_late(stage: EmbeddedStage, _: Fleet, lot: Random) -> None:
    stage.cluster.add(_Tainter(stage, timedelta(seconds=lot.randint(5, 40))))


def taints_come_to_stay(stage: EmbeddedStage, _fleet: Fleet, _lot: Random) -> None:
    stage.cluster.add(_Tainter(stage, timedelta(days=1)))


class _Tainter(LevelTriggeredController):
    """Taints each new Node for a while, at the worst moment: when a placeholder is bound to it."""

    watches: ClassVar[frozenset[Resource]] = frozenset({PODS})

    def __init__(self, stage: EmbeddedStage, lasting: timedelta) -> None:
        super().__init__(stage.cluster.store, stage.cluster.clock)
        self._cluster, self._lasting = stage.cluster, lasting
        self._spared = {"", *map(name_of, self.store.all(NODES))}

    @override
    def reconcile(self, now: datetime) -> None:
        hosts = {node_name_of(pod) for pod in self.store.all(PODS) if label(pod, SURGE_FOR)}
        for host in sorted(hosts - self._spared):
            self._spared.add(host)
            self._taint(host, now + self._lasting)

    def _taint(self, host: str, until: datetime) -> None:
        def lift() -> None:
            self.store.modify(NODES, "", host, lambda node: drop_taint(node, LATE))

        self.store.modify(
            NODES, "", host, lambda n: n["spec"].setdefault("taints", []).append(LATE)
        )
        self._cluster.at(until, lift)


def pods_fail_on_new_nodes(stage: EmbeddedStage, _: Fleet, lot: Random) -> None:
    key, value = lot.choice(((READY_AFTER, "never"), (MISSING_IMAGES, "work")))
    stage.cluster.add(NodeFault(stage, key, value, stage.now() + timedelta(days=1)))


def a_user_stops_a_move(stage: EmbeddedStage, _: Fleet, lot: Random) -> None:
    stage.cluster.add(_Freezer(stage, timedelta(seconds=lot.randint(0, 4))))


class _Freezer(LevelTriggeredController):
    """Freezes a NodePool for a minute, shortly after the first move has begun."""

    watches: ClassVar[frozenset[Resource]] = frozenset({NODECLAIMS})

    def __init__(self, stage: EmbeddedStage, delay: timedelta) -> None:
        super().__init__(stage.cluster.store, stage.cluster.clock)
        self._stage = stage
        self._delay = delay
        self._is_done = False

    @override
    def reconcile(self, now: datetime) -> None:
        moving = [one for one in self.store.all(NODECLAIMS) if annotation(one, STATE) == "moving"]
        if self._is_done or not moving:
            return
        self._is_done = True
        world = World(self._stage, label(moving[0], POOL_LABEL) or "")
        until = stamp(now + timedelta(minutes=1))
        self._stage.cluster.at(now + self._delay, lambda: world.annotate_pool(freeze=until))


TROUBLES_OF_MOVES = (
    Trouble(pods_fail_on_new_nodes, 0.1, may_block=True),
    Trouble(a_user_stops_a_move, 0.2),
)
TROUBLES = (
    Trouble(smaller_types_are_allowed, 0.5),
    Trouble(cheap_capacity_is_gone, 0.3),
    Trouble(types_are_sold_out, 0.25, may_block=True),
    Trouble(a_pool_is_narrowed, 0.15, may_block=True),
    Trouble(a_daemon_set_comes, 0.15),
    Trouble(taints_come_late, 0.25),
    Trouble(taints_come_to_stay, 0.03, may_block=True),
)
