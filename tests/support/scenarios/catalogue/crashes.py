"""The hook server dies, its answers get lost, the API server is away."""

import threading
from collections.abc import Callable, Sequence
from functools import partial

from hooks import names
from noderotation.simulator.verdict.lifecycle import (
    all_replaced,
    marks_go_with_the_anchor,
    one_new_node_each,
    placeholder_leaves_with_the_delete,
)
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.interposer import Action, Rule, Sent
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.registry import Beside, scenario
from tests.support.scenarios.stage import LONGEST, Stage

type Spot = Callable[[RotationDriver, str, Action], Rule]
"""The rule that kills at one spot in the rotation of a claim."""
DOWN = 0.5
"""Seconds for which the hook server stays dead."""


@scenario(own_server=True, takes=150)
def killed_while_the_surge_waits(stage: Stage) -> None:
    """The hook server is killed after each write of a surge; each node is rotated once."""
    _killed_at(
        stage,
        (
            lambda s, claim, kill: s.patch('"pending"', claim, after=kill),
            lambda s, _, kill: s.node_patch("unschedulable", after=kill),
            lambda s, claim, kill: s.patch("surge-claim", claim, after=kill),
        ),
    )


@scenario(own_server=True, takes=150)
def killed_around_the_delete(stage: Stage) -> None:
    """The hook server is killed around the two writes that delete; each node is rotated once."""
    _killed_at(
        stage,
        (
            lambda s, claim, kill: s.patch('"draining"', claim, before=kill, withheld=True),
            lambda s, claim, kill: s.patch('"draining"', claim, after=kill),
            lambda s, _, kill: s.deletion(after=kill),
        ),
    )


@scenario(own_server=True, takes=120)
def killed_at_the_end(stage: Stage) -> None:
    """The hook server is killed after each write that ends a rotation; each is counted once."""
    _killed_at(
        stage,
        (
            lambda s, _, kill: s.node_patch("remove", after=kill),
            lambda s, claim, kill: s.event(f"NodeClaim {claim} was rotated", after=kill),
        ),
    )


@scenario(own_server=True, takes=110)
def killed_while_rolling_back(stage: Stage) -> None:
    """The hook server is killed after two writes of a failing attempt, which fails only once."""
    driver = begin(stage, Shape(stateful=0))
    (claim,) = driver.originals
    driver.world.register_after("60m")
    driver.govern(surge={"readyTimeout": "20s", "retryBackoff": "1h"})
    _kill_at(stage, lambda kill: driver.deletion(after=kill), driver.ask)
    _kill_at(stage, lambda kill: driver.patch('"failed"', claim, after=kill), stage.hooks.start)
    stage.hooks.start()
    driver.failed(claim)
    driver.world.register_after("0s")
    driver.amend(surge={"readyTimeout": "5m", "retryBackoff": "1s"})
    driver.finish()

    reaped = driver.brought()[:-1]
    assert driver.complaints(excused=[f"{one} was deleted" for one in reaped]) == []
    assert driver.states(claim) == ["pending", "failed", "pending", "draining"]
    assert driver.reports() == [("RotationFailed", claim), ("RotationCompleted", claim)]


@scenario()
def answers_get_lost(stage: Stage) -> None:
    """The hook server doesn't hear that its take and its delete have landed."""
    driver = begin(stage)
    first, second = driver.in_turn()
    driver.govern()
    with stage.intercept(
        driver.patch('"draining"', first, lose_the_answer=True),
        driver.patch('"pending"', second, lose_the_answer=True),
        driver.deletion(lose_the_answer=True),
    ):
        driver.ask()
        driver.finish()

    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


@scenario(own_server=True, takes=60)
def an_abandoned_rotation(stage: Stage) -> None:
    """An anchor is removed by hand while nobody looks: what it left behind is swept at the start."""
    driver = begin(stage, Shape(stateful=0))
    (claim,) = driver.originals
    driver.world.register_after("60m")
    driver.govern()
    driver.ask()
    driver.launched()
    stage.hooks.kill()
    stage.api.delete("RotationPolicy", driver.pool)
    driver.world.annotate_pool(active_rotation=None, active_rotation_uid=None)
    stage.hooks.start()
    stage.wait_until("the placeholder is gone", driver.no_placeholder)
    driver.state("failed", claim)
    # Only a sync's response clears the NodePool, and Metacontroller may apply it after the other writes.
    stage.wait_until(
        "the NodePool is cleared",
        lambda: names.MOVING not in (driver.world.pool()["metadata"].get("annotations") or {}),
    )
    driver.rest()

    assert not driver.world.node_of(claim)["spec"].get("unschedulable")
    assert driver.reports() == []
    kept = [f"on NodeClaim {claim}"]
    without = [all_replaced, marks_go_with_the_anchor]
    assert driver.complaints(without=without, excused=kept) == []


@scenario(beside=Beside.NOTHING, takes=80)
def the_api_server_restarts(stage: Stage) -> None:
    """The API server is away for some seconds, once before a delete and once after it."""
    driver = begin(stage)
    world = driver.world
    driver.hold_with_a_successor()
    stage.restart_api_server()
    world.block_drains()
    driver.thaw()
    driver.deleted()
    stage.wait_until("the placeholder is gone", driver.no_placeholder)
    stage.restart_api_server()
    world.require_available(world.size - 1)
    driver.finish()

    # While everybody finds their way back, Karpenter may see old news, and Metacontroller be late.
    late = (one_new_node_each, placeholder_leaves_with_the_delete)
    assert driver.complaints(without=late, excused=["the NodePool grew"]) == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


def _killed_at(stage: Stage, spots: Sequence[Spot]) -> None:
    driver = begin(stage, Shape(stateful=1, stateless=len(spots) - 1))
    driver.govern()
    for claim, spot in zip(driver.originals, spots, strict=True):
        _kill_at(stage, partial(spot, driver, claim), partial(driver.ask_for, claim))
        stage.hooks.start()
        driver.finish([claim])

    assert driver.complaints() == []
    assert driver.reports() == [("RotationCompleted", one) for one in driver.originals]


def _kill_at(stage: Stage, rule: Callable[[Action], Rule], trigger: Callable[[], None]) -> None:
    """Let the rule kill the hook server at a write that follows ``trigger``, and leave the server down."""
    dead: list[str] = []
    triggered = threading.Event()

    def kill(sent: Sent) -> None:
        # A server can write before its start has returned, but cannot be killed until then.
        triggered.wait(LONGEST)
        stage.hooks.kill()
        dead.append(sent.name)

    with stage.intercept(rule(kill)):
        trigger()
        triggered.set()
        stage.wait_until("the hook server is dead", lambda: bool(dead))
    stage.pause(DOWN)
