"""What happens to a rotation when the word of its policy changes."""

from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.policies import ALWAYS_OPEN, closed_window, policy
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage

ONE_NODE = Shape(stateful=0)


@scenario()
def a_policy_is_deleted(stage: Stage) -> None:
    """Without its policy a surge is taken back; with a new one it begins anew."""
    driver = _pending(stage)
    stage.api.delete("RotationPolicy", driver.pool)
    _is_taken_back(driver)
    driver.govern()
    _ends_well(driver)


@scenario()
def a_policy_goes_while_draining(stage: Stage) -> None:
    """A drain goes on without its policy and is counted; nothing else starts."""
    driver = begin(stage)
    world = driver.world
    world.block_drains()
    driver.govern()
    driver.ask()
    first = driver.deleted().name
    stage.api.delete("RotationPolicy", driver.pool)
    driver.stays("the gate is held", lambda: not driver.unanchored())
    world.require_available(world.size - 1)
    driver.reported("RotationCompleted", first)
    driver.cleared(after=driver.gone(first).revision)
    world.await_settled()
    driver.stays("nothing starts", driver.unanchored)
    driver.govern()
    driver.finish()

    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


@scenario(long=True)
def a_second_policy_ties(stage: Stage) -> None:
    """Two policies with equal claims govern nobody: the surge is taken back until one goes."""
    driver = _pending(stage)
    twin = f"{driver.pool}-twin"
    stage.api.apply_objects(policy(driver.pool, name=twin))
    _is_taken_back(driver)
    stage.api.delete("RotationPolicy", twin)
    _ends_well(driver)


@scenario(long=True)
def a_policy_becomes_invalid(stage: Stage) -> None:
    """A policy that can't be read still wins by its selector: no weaker one takes over."""
    driver = _pending(stage)
    strict = f"{driver.pool}-strict"
    labels = {"matchLabels": {"pool": driver.pool, "rotated": "yes"}}
    broken = {**ALWAYS_OPEN, "timezone": "Mars/Olympus"}
    stage.api.apply_objects(
        policy(driver.pool, name=strict, nodePoolSelector=labels, maintenanceWindows=[broken])
    )
    _is_taken_back(driver)
    whole = {"spec": {"maintenanceWindows": [ALWAYS_OPEN]}}
    stage.api.patch("RotationPolicy", strict, whole)
    _ends_well(driver)


@scenario(takes=90, long=True)
def a_policy_is_edited(stage: Stage) -> None:
    """A shorter readyTimeout holds for the attempt in flight, which fails at once."""
    driver = begin(stage, ONE_NODE)
    (claim,) = driver.originals
    driver.world.register_after("60m")
    driver.govern(surge={"retryBackoff": "1h"})
    driver.ask()
    driver.launched()
    driver.amend(surge={"readyTimeout": "1s"})
    driver.failed(claim)
    driver.world.register_after("0s")
    driver.amend(surge={"readyTimeout": "5m", "retryBackoff": "1s"})
    driver.finish()

    reaped = driver.brought()[:-1]
    assert driver.complaints(excused=[f"{one} was deleted" for one in reaped]) == []
    assert driver.states(claim) == ["pending", "failed", "pending", "draining"]
    assert driver.reports() == [("RotationFailed", claim), ("RotationCompleted", claim)]


@scenario(takes=80, long=True)
def a_window_closes_in_flight(stage: Stage) -> None:
    """A rotation goes on past the end of its window, and the next one waits for a new window."""
    driver = begin(stage)
    driver.govern()
    driver.ask()
    first = driver.anchor()
    driver.placeholder()
    driver.amend(maintenanceWindows=[closed_window(stage.now())])
    driver.cleared(after=driver.gone(first).revision)
    driver.world.await_settled()
    driver.stays("nothing starts", driver.unanchored)
    driver.amend(maintenanceWindows=[ALWAYS_OPEN])
    driver.finish()

    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


def _pending(stage: Stage) -> RotationDriver:
    """A pool of one node whose successor is on its way."""
    driver = begin(stage, ONE_NODE)
    driver.world.register_after("60m")
    driver.govern()
    driver.ask()
    driver.state("pending")
    driver.launched()
    return driver


def _is_taken_back(driver: RotationDriver) -> None:
    (claim,) = driver.originals
    driver.cleared(after=driver.anchored().revision)
    driver.stage.wait_until("the placeholder is gone", driver.no_placeholder)
    driver.stays("nothing starts", driver.unanchored)
    assert not driver.world.node_of(claim)["spec"].get("unschedulable")
    assert driver.kept(claim)()
    (reaped,) = driver.brought()
    driver.gone(reaped)
    driver.world.register_after("0s")


def _ends_well(driver: RotationDriver) -> None:
    (claim,) = driver.originals
    driver.finish()
    assert driver.complaints(excused=[f"{driver.brought()[0]} was deleted"]) == []
    assert driver.states(claim) == ["pending", "", "pending", "draining"]
    assert driver.reports() == [("RotationCompleted", claim)]
