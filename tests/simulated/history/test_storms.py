"""After a storm of faults, the records must match an independent observer, apart from declared gaps.

``NODEROTATION_HISTORY_SEEDS=1-100`` selects other storms. Odd seeds have the MoveFirst strategy.
"""

import os
from collections import Counter
from collections.abc import Callable, Iterator
from random import Random

import pytest

from hooks import names
from hooks.history import model
from noderotation.simulator.verdict.node_history import unfounded
from tests.support.history.stage import FORBIDDEN, HistoryStage, periods
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import policy
from tests.support.sizes import sized
from tests.support.soak.lanes import operators
from tests.support.soak.lanes.move_deeds import NODE_FAULTS
from tests.support.soak.lanes.operators import Operators
from tests.support.soak.lanes.storm import MoveStorm, Storm, moves_first

pytestmark = pytest.mark.long

FIRST, _, LAST = os.environ.get("NODEROTATION_HISTORY_SEEDS", "").partition("-")
USUAL_SEEDS = sized((1, 102), soak=(1, 3, 5, 7, 102, 104, 116, 122))
"""In storm 102, a node ends unseen while the observed periods have no hole. In the later ones, only
Karpenter's Event shows that a node was consolidated."""
SEEDS = range(int(FIRST), int(LAST or FIRST) + 1) if FIRST else USUAL_SEEDS
BRIEF = "brief"
"""A NodePool whose nodes expire after a few minutes, and which Karpenter consolidates."""


def stage_of(driver: RotationDriver) -> HistoryStage:
    assert isinstance(driver.stage, HistoryStage)
    return driver.stage


def cause_an_outage(they: Operators, driver: RotationDriver) -> Iterator[None]:
    stage = stage_of(driver)
    killed = they.lot.random() < 0.6
    stage.go_down()
    if they.lot.random() < 0.5:
        next(operators.delete_a_node(they, driver))
    stage.pause(they.lot.choice((5, 40, 200) if killed else (20, 200)))
    stage.come_back(killed=killed)
    yield


def refuse_writes(they: Operators, driver: RotationDriver) -> Iterator[None]:
    stage, since = stage_of(driver), driver.stage.now()
    stage.refused[they.lot.choice(("rotationrecords", "nodeinventories"))] = FORBIDDEN
    yield
    stage.refused.clear()
    stage.outages.append((since, stage.now()))


def roll_the_servers(_: Operators, driver: RotationDriver) -> Iterator[None]:
    stage_of(driver).restart(gracefully=True)
    yield


def scale_up_and_down(_: Operators, driver: RotationDriver) -> Iterator[None]:
    for replicas in (2, 1):
        driver.stage.api.patch(
            "Deployment", f"{BRIEF}-0", {"spec": {"replicas": replicas}}, NAMESPACE
        )
        yield


DEEDS = (
    cause_an_outage,
    refuse_writes,
    roll_the_servers,
    scale_up_and_down,
    operators.abort,
    operators.delete_a_node,
    operators.slow_machines_down,
    operators.freeze,
    operators.close_the_window,
)


def add_brief_pool(stage: HistoryStage) -> None:
    pool = node_pool(BRIEF, Shape(lifetime="3m"))
    pool["spec"]["disruption"] |= {"consolidateAfter": "0s", "budgets": [{"nodes": "100%"}]}
    stage.api.apply_objects(node_class(BRIEF), pool, lodgers(BRIEF, "0", "2500m", 1), policy(BRIEF))


@pytest.mark.slow_except("1")
@pytest.mark.parametrize("seed", SEEDS)
def test_the_records_match_the_observer(
    seed: int, record_property: Callable[[str, object], None]
) -> None:
    lot = Random(seed)
    with HistoryStage("storm", seed) as stage:
        stage.api.delete("CompositeController", names.COMPOSITE_CONTROLLER)
        add_brief_pool(stage)
        storm: Storm
        if moves_first(seed):
            storm = MoveStorm(stage, lot, (*DEEDS, *NODE_FAULTS))
        else:
            storm = Storm(stage, lot, DEEDS)
        stage.pause(5)
        stage.chance = lot.choice((0, 0.01, 0.03))
        storm.rage(20)
        stage.chance = 0
        # No new node is provisioned, and the back-off after the last refusal ends.
        stage.api.delete("Deployment", f"{BRIEF}-0", NAMESPACE)
        for pool in stage.inventories():
            stage.api.patch("RotationPolicy", pool, {"spec": {"suspend": True}})
        stage.pause(480)
        stage.restart(gracefully=True)
        outcomes = Counter(record["outcome"] for record in stage.records())
        truths = [stage.truth(pool) for pool in stage.inventories()]
        record_property("happened", sum(map(len, truths)))
        record_property("recorded", dict(outcomes))
        assert len(truths) >= 2
        assert outcomes.total() >= 3
        for pool in stage.inventories():
            assert unfounded(periods(stage.gaps(pool, model.NOT_OBSERVED)), stage.outages) == []
            assert stage.gaps(pool, model.NOT_WRITTEN, model.NOT_GOVERNED) == []
        assert [one for pool in stage.inventories() for one in stage.differences(pool)] == []
