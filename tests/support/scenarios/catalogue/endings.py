"""Deadlines: Karpenter's own expiry, and the fallback that comes before it."""

from datetime import datetime

from noderotation.simulator.verdict.deadlines import before_the_deadline
from noderotation.simulator.verdict.lifecycle import (
    all_replaced,
    cordoned_first,
    one_new_node_each,
    successor_first,
)
from noderotation.simulator.verdict.protection import protected_meanwhile
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.interposer import Sent
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.policies import ALWAYS_OPEN, closed_window
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Object, Stage

LIFETIME = 100.0
EXPIRES_SOON = Shape(stateful=0, lifetime=f"{LIFETIME:.0f}s")
NEAR_ITS_DEADLINE = Shape(lifetime="10m", grace="10s")
ONE_NEAR_ITS_DEADLINE = Shape(stateful=0, lifetime="10m", grace="10s")
FALLBACK: Object = {"readyTimeout": "9m", "forcefulFallback": {"enabled": True}}
"""With the 10 s and two minutes more, a surge can't be sure to end before the deadline."""
WITHOUT_A_SURGE = (successor_first, cordoned_first, protected_meanwhile)
"""What a fallback doesn't promise: it has no successor, and nothing is done to the node before."""
EXPIRED = (all_replaced, before_the_deadline)
"""What can't hold where Karpenter's expiry is the scenario: a node goes that wasn't rotated."""


@scenario(takes=150)
def it_expires_while_pending(stage: Stage) -> None:
    """Karpenter expires the candidate before its successor is up: counted as expired, and undone."""
    driver = begin(stage, EXPIRES_SOON)
    (claim,) = driver.originals
    driver.world.live_for("720h")
    born = datetime.fromisoformat(driver.world.claim(claim)["metadata"]["creationTimestamp"])
    left = LIFETIME - (stage.now() - born).total_seconds()
    driver.world.register_after(f"{left + 15:.0f}s")
    driver.govern()
    driver.ask()
    driver.reported("RotationExpired", claim)
    driver.finish()

    assert driver.complaints(without=EXPIRED, excused=[f"{claim} was deleted"]) == []
    assert driver.states(claim) == ["pending", "expired"]
    assert driver.reports() == [("RotationExpired", claim)]


@scenario(takes=140, long=True)
def it_expires_while_failed(stage: Stage) -> None:
    """Karpenter expires a node whose attempt has failed: nobody rotates it, and nothing is left."""
    driver = begin(stage, EXPIRES_SOON)
    (claim,) = driver.originals
    driver.world.live_for("720h")
    driver.world.register_after("60m")
    driver.govern(surge={"retryBackoff": "1h", "failurePause": "1h"})
    driver.ask()
    driver.launched()
    assert stage.command("abort", driver.pool).status == 0
    driver.reported("RotationFailed", claim)
    driver.world.register_after("0s")
    driver.gone(claim)
    driver.finish()

    deletes = [f"{one} was deleted" for one in (claim, *driver.brought())]
    # The rotation was over, its marks taken back, long before the node went.
    without = [*EXPIRED, one_new_node_each, protected_meanwhile]
    assert driver.complaints(without=without, excused=deletes) == []
    assert driver.states(claim) == ["pending", "failed"]
    assert driver.reports() == [("RotationFailed", claim)]


@scenario()
def near_the_deadline(stage: Stage) -> None:
    """Nodes too near to their deadline are deleted one by one without a successor."""
    driver = begin(stage, NEAR_ITS_DEADLINE)
    _allow_a_fallback(driver)
    driver.finish()

    assert driver.complaints(without=WITHOUT_A_SURGE) == []
    assert [driver.states(one) for one in driver.originals] == [["draining"], ["draining"]]
    assert not [
        c for c in driver.changes if c.name.startswith(f"noderotation-surge-{driver.pool}-")
    ]
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


@scenario(own_server=True, takes=80, long=True)
def a_fallback_loses_its_window(stage: Stage) -> None:
    """The window closes between the anchor and the take: the fallback is withdrawn."""
    _withdrawn(stage, withheld=True, states=["draining"])


@scenario(own_server=True, takes=80)
def a_taken_fallback_loses_its_window(stage: Stage) -> None:
    """The window closes between the take and the delete: the fallback is withdrawn."""
    _withdrawn(stage, withheld=False, states=["draining", "", "draining"])


def _withdrawn(stage: Stage, *, withheld: bool, states: list[str]) -> None:
    driver = begin(stage, ONE_NEAR_ITS_DEADLINE)
    (claim,) = driver.originals
    dead: list[str] = []

    def kill(sent: Sent) -> None:
        stage.hooks.kill()
        dead.append(sent.name)

    taking = driver.patch('"draining"', claim, withheld=withheld, after=kill)
    if withheld:
        taking.before, taking.after = kill, None
    with stage.intercept(taking):
        _allow_a_fallback(driver)
        stage.wait_until("the hook server is dead", lambda: bool(dead))
    begun = driver.anchored(claim)
    driver.amend(maintenanceWindows=[closed_window(stage.now())])
    stage.hooks.start()
    driver.cleared(after=begun.revision)
    driver.stays("the candidate is kept", driver.kept(claim))
    assert driver.reports() == []
    driver.amend(maintenanceWindows=[ALWAYS_OPEN])
    driver.finish()

    assert driver.complaints(without=WITHOUT_A_SURGE) == []
    assert driver.states(claim) == states
    assert driver.reports() == [("RotationCompleted", claim)]


def _allow_a_fallback(driver: RotationDriver) -> None:
    """The nodes that are there have ten minutes, and are due at once; future ones have a month."""
    driver.world.live_for("720h")
    driver.govern(surge=FALLBACK)
