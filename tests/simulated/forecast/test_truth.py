"""Random worlds are planned, and then played on the embedded cluster with the true hooks.

``NODEROTATION_FORECASTS=100`` plays that many.
"""

import json
import os
from dataclasses import replace
from datetime import timedelta
from random import Random

import pytest

from hooks import names
from noderotation.forecast.model.engine.simulated_node import Assumptions
from tests.support.forecast.truth import (
    ASSUMED,
    MINUTE,
    compare,
    share_a_budget,
    window,
)
from tests.support.scenarios.apps import begin_apps
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.foreseen import foresee, grow, happened, planned
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, Shape
from tests.support.scenarios.policies import ALWAYS_OPEN, closed_window, policy, stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World
from tests.support.sizes import sized
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.long

USUAL_SEEDS = sized((0, 14, 19), soak=(0, 1, 2, 4, 11, 14, 19, 195, 263))
"""Together they have all modes, lanes, two pools, misses and a workload that is still recovering."""
SEEDS = range(int(os.environ.get("NODEROTATION_FORECASTS", "0"))) or USUAL_SEEDS


def a_pool(stage: EmbeddedStage, name: str, chance: Random) -> World:
    lifetimes = [
        f"{chance.choice([chance.randrange(900, 4800), 90_000, 2_000_000])}s" for _ in range(3)
    ]
    world = World(
        stage,
        name,
        Shape(
            stateful=chance.randrange(2), lifetime=f"{chance.randrange(1500, 4200)}s", grace="10m"
        ),
    )
    world.create()
    for lifetime in lifetimes:
        grow(world, lifetime)
    world.live_for("720h")
    world.register_after("1m")
    if chance.random() < 0.3:
        world.annotate_node(chance.choice(world.ready_nodes()), {DO_NOT_DISRUPT: "true"})
    return world


def govern(stage: EmbeddedStage, world: World, chance: Random) -> None:
    now, spec = stage.now(), dict[str, object]()
    if chance.random() < 0.7:
        edges = [f"{now + n * MINUTE:%H:%M}" for n in sorted(chance.sample(range(0, 75, 4), 4))]
        spec["maintenanceWindows"] = [
            ALWAYS_OPEN | {"start": edges[n], "end": edges[n + 1]} for n in (0, 2)
        ]
    else:
        world.live_for(f"{chance.randrange(3000, 4000)}s")
    if chance.random() < 0.3:
        start = now + chance.randrange(40) * MINUTE
        spec["exclusions"] = [{"start": stamp(start), "end": stamp(start + 13 * MINUTE)}]
    if chance.random() < 0.3:
        world.annotate_pool(freeze=stamp(now + chance.randrange(30) * MINUTE))
    if chance.random() < 0.5:
        world.annotate_pool(due_before=stamp(now))
    surge: Object = {
        "cooldownAfter": f"{chance.randrange(90, 500)}s",
        "forcefulFallback": {"enabled": chance.random() < 0.5},
    }
    if chance.random() < 0.2:
        spec["strategy"] = "Recreate"
    elif world.shape.stateful:
        surge["parallelism"] = 2
        stage.api.delete("PodDisruptionBudget", world.name, NAMESPACE)
    stage.api.apply_objects(policy(world.name, name=world.name, surge=surge, **spec))


@pytest.mark.slow_except("0")
@pytest.mark.parametrize("seed", SEEDS)
def test_same_order_same_modes_same_misses_and_starts_within_a_minute(seed: int) -> None:
    chance = Random(seed)
    with DirectStage("w", seed=seed) as stage:
        worlds = [a_pool(stage, f"w{n}", chance) for n in range(1 + (seed % 4 == 3))]
        if worlds[1:]:
            share_a_budget(stage, *worlds)
        for world in worlds:
            govern(stage, world, chance)
        stage.pause(chance.choice([0, 30]))
        compare(stage, worlds, ASSUMED)


@pytest.mark.slow
@pytest.mark.parametrize(("choice", "rotated"), [("Rotate", 2), ("Expire", 0)])
def test_nodes_under_a_closed_pdb_wait_for_their_last_chance(choice: str, rotated: int) -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=2, lifetime="50m", grace="2m"))
        world.create()
        world.live_for("720h")
        world.register_after("1m")
        world.require_available(world.size)
        world.annotate_pool(due_before=stamp(stage.now() + timedelta(seconds=1)))
        stage.pause(10)
        safety = {"onLastChance": choice, "recoveryTimeout": "2m", "canarySoak": "0s"}
        stage.api.apply_objects(policy(world.name, safety=safety))
        made = compare(stage, [world], replace(ASSUMED, span=55 * MINUTE))
    forced = [life.rotation.last_chance for life in made.lives if life.rotation]
    assert forced == [True] * rotated


@pytest.mark.slow
def test_the_rotation_after_a_canary_waits_for_the_soak() -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=3))
        world.create()
        world.register_after("1m")
        world.live_for("700h")
        stage.pause(30)
        world.annotate_pool(due_before=stamp(stage.now()))
        stage.api.apply_objects(policy(world.name, safety={"canarySoak": "8m"}))
        made = compare(stage, [world], replace(ASSUMED, span=20 * MINUTE))
    rotations = [life.rotation for life in made.lives if life.rotation]
    assert [each.canary for each in rotations] == [True, False, False]
    assert rotations[1].start - rotations[0].start > 8 * MINUTE


@pytest.mark.slow
def test_a_rollout_waits_for_the_drift_soak_after_its_first_node() -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=3))
        world.create()
        world.register_after("1m")
        budgets = [{"nodes": "0", "reasons": ["Drifted"]}]
        template = {"metadata": {"labels": {"image": "new"}}}
        change = {"disruption": {"budgets": budgets}, "template": template}
        stage.api.patch("NodePool", world.name, {"spec": change})
        stage.pause(30)
        stage.api.apply_objects(policy(world.name, rotateDrifted=True, drift={"soak": "12m"}))
        made = compare(stage, [world], replace(ASSUMED, span=20 * MINUTE))
    first, second, third = (each.at for each in planned(made))
    # The soak begins with the first Pod, after the minute in which the node starts.
    assert 13 * MINUTE <= second - first < 14 * MINUTE
    assert third - second < 5 * MINUTE


@pytest.mark.slow
def test_only_the_nodes_of_rotate_now_are_rotated_outside_the_windows() -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=3))
        world.create()
        world.register_after("1m")
        now = stage.now()
        urgent = world.claims()[1:]
        request = {"since": stamp(now), "until": stamp(now + 30 * MINUTE), "claims": urgent}
        world.annotate_pool(due_before=stamp(now), rotate_now=json.dumps(request))
        stage.api.apply_objects(policy(world.name, maintenanceWindows=[closed_window(now)]))
        made = compare(stage, [world], replace(ASSUMED, span=10 * MINUTE))
    assert sorted(each.claim for each in planned(made)) == urgent


@pytest.mark.slow
def test_drifted_nodes_of_the_largest_workload_go_first() -> None:
    with DirectStage("w") as stage:
        world = begin_apps(stage, (1, 1, 3)).world
        world.register_after("1m")
        budgets = [{"nodes": "0", "reasons": ["Drifted"]}]
        template = {"metadata": {"labels": {"image": "new"}}}
        change = {"disruption": {"budgets": budgets}, "template": template}
        stage.api.patch("NodePool", world.name, {"spec": change})
        stage.pause(30)
        surge = {"parallelism": 2, "cooldownAfter": "2m"}
        stage.api.apply_objects(policy(world.name, surge=surge, rotateDrifted=True))
        made = compare(stage, [world], replace(ASSUMED, span=12 * MINUTE))
    workloads = {life.claim.name: life.load.workloads for life in made.lives}
    order = [workloads[start.claim] for start in planned(made)]
    assert [order.count(each) for each in order] == [3, 1, 3, 1, 3]


@pytest.mark.slow
@pytest.mark.parametrize(("ahead", "missed"), [(True, 0), (False, 2)])
def test_nodes_that_expire_together_are_saved_by_rotating_ahead(
    *, ahead: bool, missed: int
) -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=4, lifetime="50m", grace="1m"))
        world.create()
        world.live_for("720h")
        world.register_after("1m")
        surge = {"cooldownAfter": "5m", "provisioningEstimate": "64s", "drainEstimate": "6s"}
        stage.api.apply_objects(policy(world.name, surge=surge, rotateAhead=ahead))
        made = compare(stage, [world], replace(ASSUMED, span=55 * MINUTE))
        notes = [event.get("note") or event["message"] for event in stage.api.find("Event")]
    early = [life for life in made.lives if life.is_rotated_early]
    assert sum(life.missed for life in made.lives) == missed
    assert bool(early) is ahead
    assert sum("(rotateAhead)" in note for note in notes) == len(early)


@pytest.mark.slow
@pytest.mark.parametrize("ahead", [True, False])
def test_nodes_that_never_expire_are_rotated_for_max_age(*, ahead: bool) -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=4, lifetime="Never", grace="1m"))
        world.create()
        world.register_after("1m")
        surge = {"cooldownAfter": "450s", "provisioningEstimate": "64s", "drainEstimate": "6s"}
        stage.api.apply_objects(policy(world.name, surge=surge, maxAge="50m", rotateAhead=ahead))
        made = compare(stage, [world], replace(ASSUMED, span=55 * MINUTE))
    assert any(life.overdue_cause for life in made.lives) is not ahead


@pytest.mark.slow
@pytest.mark.parametrize("always_open", [True, False])
def test_blocked_nodes_that_never_expire_are_forced_after_the_drift_deadline(
    *, always_open: bool
) -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=2, lifetime="Never", grace="2m"))
        world.create()
        world.register_after("1m")
        world.require_available(world.size)
        budgets = [{"nodes": "0", "reasons": ["Drifted"]}]
        template = {"metadata": {"labels": {"image": "new"}}}
        change = {"disruption": {"budgets": budgets}, "template": template}
        stage.api.patch("NodePool", world.name, {"spec": change})
        stage.pause(30)
        windows = [window(stage.now(), 10), window(stage.now() + 25 * MINUTE, 30)]
        spec: Object = {
            "maintenanceWindows": [ALWAYS_OPEN] if always_open else windows,
            "rotateDrifted": True,
            "drift": {"deadline": "15m"},
            "safety": {"onLastChance": "Rotate", "recoveryTimeout": "2m", "canarySoak": "0s"},
        }
        stage.api.apply_objects(policy(world.name, **spec))
        made = compare(stage, [world], replace(ASSUMED, span=60 * MINUTE))
    assert [life.rotation.last_chance for life in made.lives if life.rotation] == [True, True]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(sized(3, soak=60)))
def test_the_timetable_comes_true(seed: int) -> None:
    """Nodes of one Deployment live for a few of many short windows, some of which are excluded."""
    chance = Random(seed)
    with DirectStage("w", seed=seed) as stage:
        life = f"{chance.randrange(2400, 4200)}s"
        world = World(stage, "w0", Shape(stateful=0, stateless=3, lifetime=life, grace="1m"))
        world.create()
        world.register_after("1m")
        now = stage.now().replace(second=0, microsecond=0)
        begins = now + chance.randrange(20, 60) * MINUTE
        estimates = {"provisioningEstimate": "64s", "drainEstimate": "6s"}
        rules = policy(
            world.name,
            surge={"cooldownAfter": "90s", "parallelism": chance.choice([1, 3]), **estimates},
            ageThreshold="calendar",
            minRotationChances=chance.choice([1, 2]),
            rotateAhead=seed % 2 == 1,
            maintenanceWindows=[
                window(now + n * MINUTE, chance.choice([2, 4, 7])) for n in range(2, 190, 12)
            ],
            exclusions=[
                {"start": stamp(begins), "end": stamp(begins + chance.randrange(5, 50) * MINUTE)}
            ],
        )
        stage.api.apply_objects(rules)
        assert planned(compare(stage, [world], replace(ASSUMED, span=95 * MINUTE)))


@pytest.mark.slow
def test_capacity_that_returns_in_the_last_window_saves_the_node() -> None:
    with EmbeddedStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=1, lifetime="6h"))
        world.create()
        world.live_for("336h")
        world.register_after("24h")
        (old,), first = world.claims(), stage.now().replace(second=0, microsecond=0) + MINUTE
        last, surge = first + 150 * MINUTE, {"readyTimeout": "15m", "failurePause": "10m"}
        windows = [window(first, 90), window(last, 90)]
        stage.api.apply_objects(policy(world.name, surge=surge, maintenanceWindows=windows))
        failing = foresee(stage, Assumptions(190 * MINUTE, failure_rate=1))
        stage.pause((last + 20 * MINUTE - stage.now()).total_seconds())
        # The whole back-off after a third failure would last for two hours.
        assert world.claim(old)["metadata"]["annotations"][names.RETRY_COUNT] == "3"
        status = " ".join(stage.command("status", "--at", stamp(stage.now())).output.split())
        assert f"The next attempt can start at {last + 25 * MINUTE:%FT%H:%M}" in status
        stage.pause(20 * 60)
        world.register_after("1m")
        stage.pause(20 * 60)
        (rotation,) = happened(stage.changes, "w")
        marks = (
            c.object["metadata"].get("annotations") or {} for c in stage.changes if c.name == old
        )
        attempts = sorted({each[names.STARTED_AT] for each in marks if names.STARTED_AT in each})
        (missed,) = (e for e in stage.api.find("Event") if e["reason"] == names.WINDOW_MISSED)
    assert (rotation.claim, (rotation.at - last) // MINUTE) == (old, 50)
    foreseen = [stamp(attempt.start) for life in failing.lives for attempt in life.attempts]
    assert [each[:16] for each in foreseen] == [each[:16] for each in attempts[:-1]]
    note = missed.get("note") or missed["message"]
    assert "has 1 usable window(s) left" in note
    assert "Reason: RotationFailed" in note


def test_a_retry_whose_whole_back_off_would_miss_the_window_starts_in_it() -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=1, lifetime="336h"))
        world.create()
        world.register_after("24h")
        (old,), opens = world.claims(), stage.now().replace(second=0, microsecond=0) + MINUTE
        surge = {"readyTimeout": "5m", "retryBackoff": "10m"}
        windows = [window(opens, 75)]
        stage.api.apply_objects(
            policy(world.name, surge=surge, maintenanceWindows=windows, ageThreshold="1s")
        )
        failing = foresee(stage, Assumptions(80 * MINUTE, failure_rate=1))
        stage.pause(80 * 60)
        marks = (
            c.object["metadata"].get("annotations") or {} for c in stage.changes if c.name == old
        )
        attempts = sorted({each[names.STARTED_AT] for each in marks if names.STARTED_AT in each})
    # The third attempt fails in minute 45. Its whole back-off of 40 minutes would end after the window.
    expected = [stamp(opens + minutes * MINUTE)[:16] for minutes in (0, 15, 40, 65)]
    assert [each[:16] for each in attempts] == expected
    foreseen = [stamp(attempt.start) for life in failing.lives for attempt in life.attempts]
    assert [each[:16] for each in foreseen] == expected
