"""Random fleets get their policies from ``suggest``, and then run on the embedded cluster for five days.

``NODEROTATION_SUGGESTIONS=200`` runs that many fleets, and ``100-200`` runs the second half of them.
"""

import json
import os
from dataclasses import replace
from datetime import datetime
from random import Random

import pytest

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy, Window
from hooks.rotation.policy.windows import occurrences
from noderotation.simulator.verdict.queries import POOL_LABEL, is_leaving
from tests.support.forecast.deadlines import HOUR, MINUTE, deadline_of, skip_to
from tests.support.forecast.truth import share_a_budget
from tests.support.scenarios.embedded_machines import PACE
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.foreseen import grow
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, Shape
from tests.support.scenarios.policies import closed_window, policy, stamp
from tests.support.scenarios.world import World

_FIRST, _, _LAST = os.environ.get("NODEROTATION_SUGGESTIONS", "0").rpartition("-")
SEEDS = range(int(_FIRST or 0), int(_LAST)) or (3,)
SPAN = 121 * HOUR
"""This is longer than the life of every node."""
MACHINES = replace(PACE, instance_stop=9 * MINUTE)
"""With these machines, a drain takes nearly as long as a policy assumes by default."""
NODE_CAUSES = {"OptedOut", "DrainCannotEnd"}


def a_pool(stage: EmbeddedStage, name: str, chance: Random) -> World:
    size, kind = chance.randint(1, 4), chance.choice(["usual"] * 4 + ["static", "full"])
    lifetime = chance.choice(["20h", "60h", "96h", "120h", "120h", "120h", "Never"])
    grows = kind == "usual" and chance.random() < 0.5
    shape = Shape(
        stateful=chance.randrange(2) if size > 1 else 0,
        lifetime=lifetime,
        grace=chance.choice([None, "20m", "1h", "1h"]),
        static=size if kind == "static" else None,
        limits={"cpu": str(4 * size)} if kind == "full" else {},
        pod_annotations={DO_NOT_DISRUPT: "true"} if chance.random() < 0.07 else {},
    )
    world = World(stage, name, replace(shape, stateless=size - shape.stateful))
    world.create()
    if grows:
        grow(world, f"{chance.randrange(10, 110)}h")
        world.live_for(lifetime)
    world.register_after("4m")
    world.require_available(world.size - (chance.random() > 0.1))
    if chance.random() < 0.15:
        world.annotate_node(chance.choice(world.ready_nodes()), {DO_NOT_DISRUPT: "true"})
    if chance.random() < 0.3:
        stage.api.patch("NodePool", name, {"metadata": {"labels": {"pool": None, "rotated": None}}})
    return world


def a_fleet(stage: EmbeddedStage, chance: Random) -> None:
    worlds = [a_pool(stage, f"w{n}", chance) for n in range(chance.randint(1, 3))]
    if worlds[1:] and chance.random() < 0.4:
        share_a_budget(stage, *worlds[:2])
        worlds[0].require_available(worlds[0].size + worlds[1].size - 1)
    elif chance.random() < 0.5:
        stage.api.delete("PodDisruptionBudget", worlds[0].name, NAMESPACE)
    skip_to(stage, stage.now() + chance.randrange(10, 540) * MINUTE)
    if chance.random() < 0.25:
        windows = [closed_window(stage.now())]
        stage.api.apply_objects(policy("w0", maintenanceWindows=windows, minRotationChances=1))


def some_hours(chance: Random) -> list[str]:
    start = chance.randrange(0, 1440, 10)
    end = (start + chance.choice([10, 20, 30, 45, 90])) % 1440
    return [
        f"--days={chance.choice(['daily', 'daily', 'daily', 'Mon-Sat', 'Mon-Fri'])}",
        f"--start={start // 60}:{start % 60:02}",
        f"--end={end // 60}:{end % 60:02}",
        f"--timezone={chance.choice(['UTC', 'Asia/Kolkata', 'America/New_York'])}",
    ]


def live(stage: EmbeddedStage, windows: tuple[Window, ...]) -> None:
    """Run the cluster through each window and until its rotations have ended, and skip the time between."""

    def is_quiet() -> bool:
        marks = [pool["metadata"].get("annotations") or {} for pool in stage.api.find("NodePool")]
        return not any(key.endswith("/active-rotation") for each in marks for key in each)

    end = stage.now() + SPAN
    for window in occurrences(windows, stage.now(), end):
        # Karpenter gets the time to replace the nodes that expire outside the windows.
        for deadline in sorted({at for at in deadlines(stage).values() if at < window.start}):
            if deadline > stage.now():
                skip_to(stage, deadline)
                stage.pause(300)
        skip_to(stage, window.start - 2 * MINUTE)
        stage.pause(max((window.end - stage.now()).total_seconds(), 0))
        stage.wait_until("the rotations have ended", is_quiet, 3 * 3600)
        stage.pause(360)
    skip_to(stage, end)


def deadlines(stage: EmbeddedStage) -> dict[str, datetime]:
    claims = (claim for claim in stage.api.find("NodeClaim") if not is_leaving(claim))
    return {c["metadata"]["name"]: at for c in claims if (at := deadline_of(c))}


def expired(stage: EmbeddedStage) -> dict[str, str]:
    """Return the NodePool of each NodeClaim that was not deleted before its deadline."""
    claims = {change.name: change.object for change in stage.changes if change.kind == "NodeClaim"}
    return {
        name: claim["metadata"]["labels"][POOL_LABEL]
        for name, claim in claims.items()
        if (at := deadline_of(claim))
        and stamp(at) <= claim["metadata"].get("deletionTimestamp", stamp(stage.now()))
    }


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_no_node_expires_unless_suggest_said_so(seed: int) -> None:
    chance = Random(seed)
    with EmbeddedStage("w", pace=MACHINES, seed=seed) as stage:
        a_fleet(stage, chance)
        at, today = f"--at={stamp(stage.now())}", set(deadlines(stage))
        result = json.loads(stage.command("suggest", at, "-ojson", *some_hours(chance)).output)
        excused = set(result["summary"]["dependsOnChangesTo"])
        if chance.random() < 0.8:
            excused = set()
            for change in result["nodePoolChanges"]:
                for name in change["nodePools"]:
                    stage.api.patch("NodePool", name, change["patch"])
        stage.api.apply_objects(*result["policies"])
        findings = json.loads(stage.command("check", at, "-ojson").output)["findings"]
        fatal = [f for f in findings if f["severity"] == "fatal" and f["policy"] != "w0"]
        assert fatal == []
        parsed = [p for p in map(parse_policy, result["policies"]) if isinstance(p, Policy)]
        assert len(parsed) == len(result["policies"])
        live(stage, tuple(window for each in parsed for window in each.windows))
        missed = expired(stage)

    for each in (each for each in result["unsolved"] if each["outcome"] != "forced"):
        excused |= {node["nodeClaim"] for node in each["nodes"]}
        if each["reason"] not in NODE_CAUSES:
            excused.add(each["nodePool"])
        elif any(node["generation"] for node in each["nodes"]):
            excused |= {c for c, pool in missed.items() if pool == each["nodePool"]} - today
    assert {c: pool for c, pool in missed.items() if not {c, pool} & excused} == {}, result
