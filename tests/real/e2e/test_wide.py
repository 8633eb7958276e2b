"""A Deployment on every node moves in four lanes, beside the real Karpenter's consolidation."""

from collections.abc import Iterator

import pytest

from hooks import names
from noderotation.simulator.verdict.budgets import budgets_kept
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.queries import anchors, annotation, is_ready
from noderotation.simulator.verdict.rotations import most_at_once, rotations
from noderotation.simulator.verdict.shares import shares_are_kept
from tests.support.real.e2e.bad_night import BadNight
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.nights import Night, playing_nights
from tests.support.real.e2e.plays import Plays
from tests.support.real.e2e.stage import HookServer
from tests.support.scenarios.defaults import minimal_policy
from tests.support.scenarios.wide import (
    CPU,
    PODS_PER_NODE,
    budget_of,
    fewest_ready,
    most_moves_at_once,
    ready_at_deletions,
)

NODES = 16
REPLICAS = NODES * PODS_PER_NODE
LONGEST = 900


def good_night(night: BadNight) -> None:
    """Each Pod moves once, no node is launched in vain, and no node goes while a Pod is missing."""
    old, begun = _fill(night)
    _rotate_all(night)
    night.stage.wait_until(
        "all nodes are rotated",
        lambda: old.isdisjoint(night.world.claims()) and not anchors(night.world.pool()),
        LONGEST,
    )
    _check(night, begun, fewest=REPLICAS * 3 // 4)
    changes = night.stage.changes
    assert set(ready_at_deletions(changes, _app(night), old).values()) == {REPLICAS}
    assert most_moves_at_once(changes, night.stage.name) > 1
    added = [each for each in changes if each.revision > begun and each.type == "ADDED"]
    own = [each for each in added if each.name.startswith(night.stage.name)]
    assert sum(each.kind == "NodeClaim" for each in own) == NODES
    assert sum(each.kind == "Pod" for each in own) == REPLICAS


def no_registry(night: BadNight) -> None:
    """One Pod fails and goes back, and all old nodes stay."""
    old, begun = _fill(night)
    night.registry.is_down = True
    _rotate_all(night)
    night.stage.wait_until(
        "a move has gone back, and the others have ended",
        lambda: (
            bool(annotation(night.world.pool(), names.RETURNS)) and not anchors(night.world.pool())
        ),
        LONGEST,
    )
    night.let_karpenter_act()
    night.stage.wait_until("the successors are gone", lambda: set(night.world.claims()) == old)
    _check(night, begun, fewest=REPLICAS - 1)
    assert ready_at_deletions(night.stage.changes, _app(night), old) == {}


def _app(night: BadNight) -> str:
    return f"{night.stage.name}-wide"


def _fill(night: BadNight) -> tuple[set[str], int]:
    """Return the NodeClaims that the Deployment fills, and the revision at which all its Pods are Ready."""
    night.create_pool(pauses_consolidation=True)
    wide = night.deployment("wide", CPU, REPLICAS)
    night.stage.api.apply_objects(wide, budget_of(wide, "25%"))
    night.stage.wait_until(
        "the Pods fill their nodes",
        lambda: _are_ready(night) and len(night.world.claims()) == NODES,
    )
    # A delayed taint manager may delete a Pod that was Ready.
    night.stage.pause(20)
    night.stage.wait_until("the Pods are still Ready", lambda: _are_ready(night))
    night.stage.catch_up(night.stage.name)
    return set(night.world.claims()), night.stage.changes[-1].revision


def _are_ready(night: BadNight) -> bool:
    return sum(map(is_ready, night.world.pods())) == REPLICAS


def _rotate_all(night: BadNight) -> None:
    policy = minimal_policy(night.stage.name, night.stage.now())
    policy["spec"]["safety"] = {"canarySoak": "0s", "recoveryTimeout": "60s"}
    policy["spec"]["drift"] = {"soak": "0s"}
    policy["spec"]["surge"] = {
        "parallelism": "25%",
        "maxUnavailable": "25%",
        "cooldownAfter": "0s",
    }
    due = {"metadata": {"annotations": {"noderotation.io/due": "true"}}}
    for claim in night.world.claims():
        night.stage.api.patch("NodeClaim", claim, due)
    night.stage.api.apply_objects(policy)


def _check(night: BadNight, begun: int, fewest: int) -> None:
    pool = night.stage.name
    night.stage.wait_until("all Pods are Ready", lambda: _are_ready(night))
    night.stage.catch_up(pool)
    changes = night.stage.changes
    case = Case(changes, pool)
    assert most_at_once(rotations(changes, pool)) == 4
    assert fewest_ready(changes, _app(night), begun) >= fewest
    assert shares_are_kept(case) + budgets_kept(case) == []


NIGHTS: dict[str, Night] = {"wide-good": good_night, "wide-dark": no_registry}


@pytest.fixture(scope="module")
def nights(
    plane: ControlPlane, installation: Installation, history: Recorder, server: HookServer
) -> Iterator[Plays]:
    with playing_nights(NIGHTS, plane, installation, history, server) as plays:
        yield plays


@pytest.mark.parametrize("night", NIGHTS)
def test_four_lanes(night: str, nights: Plays) -> None:
    nights.outcome(night)
