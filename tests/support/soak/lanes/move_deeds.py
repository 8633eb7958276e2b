"""The deeds that make the moves of a storm stop or go back. They need the embedded cluster."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import ClassVar, override

from hooks import names
from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.cluster.store.kinds import NODES
from noderotation.simulator.verdict.queries import (
    POOL_LABEL,
    anchors,
    annotation,
    returns_of,
)
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.stage import Object
from tests.support.soak.lanes.operators import Deed, Operators, publish_an_image


class NodeFault(LevelTriggeredController):
    """Gives each new Node an annotation that keeps Pods from starting, and repairs the Nodes at ``until``."""

    watches: ClassVar[frozenset[Resource]] = frozenset({NODES})

    def __init__(self, stage: EmbeddedStage, key: str, value: str, until: datetime) -> None:
        super().__init__(stage.cluster.store, stage.cluster.clock)
        self._api = stage.api
        self._key = key
        self._value = value
        self._until = until
        self._old = set(map(name_of, self.store.all(NODES)))
        self._faulty: set[str] = set()

    @override
    def reconcile(self, now: datetime) -> None:
        nodes = set(map(name_of, self.store.all(NODES)))
        if now >= self._until:
            self._annotate(self._faulty & nodes, None)
            self._faulty = set()
            return
        self._annotate(nodes - self._old - self._faulty, self._value)
        self._faulty = nodes - self._old
        self.wake_at(self._until)

    def _annotate(self, nodes: set[str], value: str | None) -> None:
        for node in sorted(nodes):
            self._api.patch("Node", node, {"metadata": {"annotations": {self._key: value}}})


def publish_a_bad_image(they: Operators, driver: RotationDriver) -> Iterator[None]:
    if they.is_repaired():
        break_new_nodes(they, driver, READY_AFTER, "never")
        publish_an_image(driver)
    yield


def take_the_registry_down(they: Operators, driver: RotationDriver) -> Iterator[None]:
    if they.is_repaired():
        break_new_nodes(they, driver, MISSING_IMAGES, "work")
    yield


def break_new_nodes(
    they: Operators, driver: RotationDriver, key: str, value: str, seconds: int = 0
) -> None:
    """Give new Nodes a fault for so many seconds, or for about half a minute."""
    stage = driver.stage
    assert isinstance(stage, EmbeddedStage)
    they.repaired_at = stage.now() + timedelta(seconds=seconds or they.lot.randint(20, 45))
    stage.cluster.add(NodeFault(stage, key, value, they.repaired_at))


def change_the_strategy(_: Operators, driver: RotationDriver) -> Iterator[None]:
    driver.amend(strategy="Surge")
    yield
    driver.amend(strategy="MoveFirst")


def skip_to_the_next_window(driver: RotationDriver) -> None:
    """Give the usual back-off to failed moves, which would otherwise wait for a day."""
    api = driver.stage.api
    for claim in api.find("NodeClaim", labelSelector=f"{POOL_LABEL}={driver.pool}"):
        if annotation(claim, names.MOVED_IN_VAIN):
            api.patch(
                "NodeClaim",
                name_of(claim),
                {"metadata": {"annotations": {names.MOVED_IN_VAIN: None}}},
            )


def resume(driver: RotationDriver) -> None:
    """End the NodePool's halt and the waits after its returns, as ``noderotation resume`` does."""
    pool = driver.world.pool()
    removed: Object = {}
    if annotation(pool, names.VERIFICATION_FAILED):
        removed[names.VERIFICATION_FAILED] = None
    returned = {each["claim"] for each in returns_of(pool)}
    if returned and returned.isdisjoint(anchors(pool).values()):
        removed[names.RETURNS] = None
    if removed:
        driver.stage.api.patch("NodePool", driver.pool, {"metadata": {"annotations": removed}})


NODE_FAULTS: tuple[Deed, ...] = (publish_a_bad_image, take_the_registry_down)
