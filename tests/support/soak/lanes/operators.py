"""What people do to a pool at any moment. Each deed lasts until its ``yield`` and is undone after it."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from random import Random

from hooks import names
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.case import CORDON, DO_NOT_DISRUPT, OperatorMark
from noderotation.simulator.verdict.queries import (
    DO_NOT_DISRUPT_OWNED,
    POOL_LABEL,
    SURGE_FOR,
    anchors,
    annotation,
    lane_key,
)
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.policies import ALWAYS_OPEN, closed_window, stamp
from tests.support.scenarios.stage import Object

type Deed = Callable[["Operators", RotationDriver], Iterator[None]]


@dataclass
class Operators:
    """They remember what a history can't tell: which marks and which deletes were theirs."""

    lot: Random
    drivers: Sequence[RotationDriver]
    deeds: Sequence[Deed]
    marks: list[OperatorMark] = field(default_factory=list)
    deleted: set[str] = field(default_factory=set)
    done: int = 0
    """How many deeds they have begun."""
    repaired_at: datetime | None = None
    """When the latest fault of new Nodes ends."""
    _lasting: dict[Deed, Iterator[None]] = field(default_factory=dict)

    def act(self, but: Sequence[Deed] = ()) -> None:
        """Do one thing, unless it still lasts."""
        deed = self.lot.choice(self.deeds)
        if deed not in self._lasting and deed not in but:
            self.done += 1
            self._lasting[deed] = deed(self, self.lot.choice(self.drivers))
            next(self._lasting[deed], None)

    def undo(self, chance: float) -> None:
        """End each deed with this chance."""
        for deed in [one for one in self._lasting if self.lot.random() < chance]:
            next(self._lasting.pop(deed), None)

    def is_repaired(self) -> bool:
        """Return whether Pods can start on all Nodes."""
        return self.repaired_at is None or self.repaired_at < self.drivers[0].stage.now()

    def one_of(self, things: Sequence[Object]) -> list[str]:
        """The name of one, if there is any."""
        return self.lot.sample(sorted(map(name_of, things)), min(1, len(things)))


def publish_an_image(driver: RotationDriver) -> None:
    """Change the NodePool's template, so that its nodes drift."""
    image = {"metadata": {"annotations": {"example.com/image": stamp(driver.stage.now())}}}
    driver.stage.api.patch("NodePool", driver.pool, {"spec": {"template": image}})


def freeze(_: Operators, driver: RotationDriver) -> Iterator[None]:
    driver.freeze()
    yield
    driver.thaw()


def suspend(_: Operators, driver: RotationDriver) -> Iterator[None]:
    driver.amend(suspend=True)
    yield
    driver.amend(suspend=False)


def close_the_window(_: Operators, driver: RotationDriver) -> Iterator[None]:
    driver.amend(maintenanceWindows=[closed_window(driver.stage.now())])
    yield
    driver.amend(maintenanceWindows=[ALWAYS_OPEN])


def change_parallelism(they: Operators, driver: RotationDriver) -> Iterator[None]:
    driver.amend(surge={"parallelism": they.lot.randint(1, 4)})
    yield


def abort(they: Operators, driver: RotationDriver) -> Iterator[None]:
    for lane, claim in sorted(anchors(driver.world.pool()).items()):
        if they.lot.random() < 0.5:
            note = {lane_key(lane, names.ABORT): claim}
            driver.stage.api.patch("NodePool", driver.pool, {"metadata": {"annotations": note}})
    yield


def slow_machines_down(they: Operators, driver: RotationDriver) -> Iterator[None]:
    driver.world.register_after(they.lot.choice(("15s", "70s")))
    yield
    driver.world.register_after("0s")


def roll_out(they: Operators, driver: RotationDriver) -> Iterator[None]:
    api = driver.stage.api
    template = {"metadata": {"annotations": {"example.com/release": stamp(driver.stage.now())}}}
    for name in they.one_of(api.find("Deployment", labelSelector="!budgeted")):
        api.patch("Deployment", name, {"spec": {"template": template}}, NAMESPACE)
    yield


def delete_the_placeholders(_: Operators, driver: RotationDriver) -> Iterator[None]:
    for claim in anchors(driver.world.pool()).values():
        driver.stage.api.delete("Pod", names.PLACEHOLDER_PREFIX + claim, names.NAMESPACE)
    yield


def delete_a_node(they: Operators, driver: RotationDriver) -> Iterator[None]:
    for claim in they.one_of(driver.stage.api.find("NodeClaim")):
        if not driver.world.is_deleting(claim):
            they.deleted.add(claim)
            driver.stage.api.delete("NodeClaim", claim)
    yield


def cordon(they: Operators, driver: RotationDriver) -> Iterator[None]:
    on, off = ({"spec": {"unschedulable": value}} for value in (True, None))
    return _mark(they, driver, CORDON, on, off)


def protect(they: Operators, driver: RotationDriver) -> Iterator[None]:
    on, off = ({"metadata": {"annotations": {names.DO_NOT_DISRUPT: v}}} for v in ("true", None))
    return _mark(they, driver, DO_NOT_DISRUPT, on, off)


def _mark(
    they: Operators, driver: RotationDriver, what: str, on: Object, off: Object
) -> Iterator[None]:
    """Only on a Node that has none of ours: there it couldn't be told from ours."""
    api, unmarked = driver.stage.api, f"{POOL_LABEL}={driver.pool},!{SURGE_FOR}"
    for node in they.one_of(api.find("Node", labelSelector=unmarked)):
        # A closed Node has our do-not-disrupt, although it belongs to no rotation.
        if what == DO_NOT_DISRUPT and annotation(api.get("Node", node), DO_NOT_DISRUPT_OWNED):
            continue
        since, until = int(api.patch("Node", node, on)["metadata"]["resourceVersion"]), None
        yield
        if api.find_one("Node", node) is not None:
            until = int(api.patch("Node", node, off)["metadata"]["resourceVersion"])
        they.marks.append(OperatorMark(node, what, since, until))


def kill_the_server(_: Operators, driver: RotationDriver) -> Iterator[None]:
    driver.stage.hooks.kill()
    driver.stage.hooks.start()
    yield


OF_THE_POLICY: tuple[Deed, ...] = (suspend, close_the_window, change_parallelism)
"""A pass goes by the policy of its request: an edit counts from the next pass on."""
DEEDS: tuple[Deed, ...] = (
    freeze,
    *OF_THE_POLICY,
    abort,
    slow_machines_down,
    roll_out,
    delete_the_placeholders,
    delete_a_node,
    cordon,
    protect,
)
IN_REAL_TIME: tuple[Deed, ...] = (abort, slow_machines_down, kill_the_server)
"""Any other may fall between the last read of a pass and its write, where nothing can be promised."""
