"""Follows the steps that ``suggest`` prints for random fleets, one at a time, on the embedded cluster.

``make soak`` runs 200 fleets.
"""

import json
import re
import shlex
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from random import Random

import pytest
import yaml
from click.testing import CliRunner

from noderotation.commands.main import group
from noderotation.simulator.verdict.queries import POOL_LABEL
from tests.support.drain.graceful_drain import install_graceful_drain
from tests.support.forecast.deadlines import HOUR, MINUTE, deadline_of, skip_to
from tests.support.forecast.truth import minimal_for
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World
from tests.support.sizes import sized
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.long

SEEDS = sized([0, 1, 2, 3], soak=list(range(200)))
KINDS = ("NodePool", "NodeClaim", "Node", "Pod", "PodDisruptionBudget", "Deployment", "StatefulSet")
HOLD = {"nodes": "0", "reasons": ["Drifted"]}
BUDGETS = (
    [{"nodes": "10%"}],
    [{"nodes": "10%"}],
    [{"nodes": "100%"}],
    [{"nodes": "10%"}, HOLD],
    [{"nodes": "2"}, HOLD | {"schedule": "0 3 * * *", "duration": "1h"}],
)
WINDOW = 90 * MINUTE
LONGEST_ROTATION = 75 * MINUTE
"""A move may continue for an hour after its window has closed."""


def a_pool(stage: DirectStage, name: str, chance: Random) -> None:
    size = chance.randint(1, 3)
    kind = chance.choice(["usual"] * 3 + ["static", "full", "over its limit", "retired"])
    shape = Shape(
        stateful=chance.randrange(2) if size > 1 else 0,
        lifetime=chance.choice(["30h", "120h", "720h", "720h", "Never"]),
        grace=chance.choice([None, None, "1h"]),
        static=size if kind == "static" else None,
    )
    world = World(stage, name, replace(shape, stateless=size - shape.stateful))
    world.create()
    world.require_available(world.size - 1)
    limit = {"full": 4 * size, "over its limit": 4 * size - 2, "retired": 0}.get(kind)
    spec: Object = {"disruption": {"budgets": chance.choice(BUDGETS)}}
    if limit is not None:
        spec["limits"] = {"cpu": str(limit)}
    stage.api.patch("NodePool", name, {"spec": spec})
    if kind == "retired":
        spare = world.pool()
        del spare["spec"]["limits"], spare["status"]
        stage.api.apply_objects(spare | {"metadata": {"name": f"{name}-next"}})
    # These nodes are Drifted, and only the limit keeps Karpenter from replacing them.
    if kind == "over its limit" and chance.random() < 0.7:
        release_image(stage, name, "waiting")
    if chance.random() < 0.3:
        stage.api.patch("NodePool", name, {"metadata": {"labels": {"pool": None, "rotated": None}}})


def release_image(stage: DirectStage, pool: str, image: str) -> None:
    stage.api.patch("KWOKNodeClass", pool, {"spec": {"image": image}})


@dataclass(frozen=True)
class Advice:
    """What ``suggest`` has printed."""

    policies: list[Object]
    summary: str

    def steps(self) -> Iterator[list[str]]:
        """Yield the words of each command, in the order in which the summary has them."""
        for line in re.findall(r"^#   (kubectl .*|helm .*)$", self.summary, re.MULTILINE):
            yield shlex.split(line)


def advice_for(stage: DirectStage, opens: datetime) -> Advice:
    objects = [each for kind in (*KINDS, "RotationPolicy") for each in stage.api.find(kind)]
    hours = f"--start={opens:%H:%M}", f"--end={opens + WINDOW:%H:%M}"
    words = "suggest", "-", f"--at={stamp(stage.now())}", *hours
    done = CliRunner().invoke(group, words, json.dumps(objects), catch_exceptions=False)
    assert done.exit_code < 2, done.output
    return Advice(list(yaml.safe_load_all(done.stdout)), done.stderr)


def follow(stage: DirectStage, words: list[str], advice: Advice, stack: ExitStack) -> None:
    match words:
        case ["kubectl", "patch", "nodepool", *pools, "--type=merge", "-p", patch]:
            for name in pools:
                stage.api.patch("NodePool", name, json.loads(patch))
        case ["kubectl", "label", "--overwrite", "nodepool", *pools, label]:
            key, value = label.split("=")
            for name in pools:
                stage.api.patch("NodePool", name, {"metadata": {"labels": {key: value}}})
        case ["kubectl", "apply", "-f", "policies.yaml"]:
            stage.api.apply_objects(*advice.policies)
        case ["helm", "install", *_]:
            stack.callback(install_graceful_drain(stage, protect_last_replica=True).die)
        case _:
            pytest.fail(f"The test does not know the command {words}.")


def drains(stage: DirectStage, since: datetime) -> dict[str, tuple[str, datetime]]:
    """Return the NodePool and the time of each NodeClaim that was deleted before it expired."""
    claims = {change.name: change.object for change in stage.changes if change.kind == "NodeClaim"}
    found = {}
    for name, claim in claims.items():
        if deleted := claim["metadata"].get("deletionTimestamp"):
            at = datetime.fromisoformat(deleted)
            if since <= at < (deadline_of(claim) or at + HOUR):
                found[name] = claim["metadata"]["labels"][POOL_LABEL], at
    return found


@pytest.mark.parametrize("seed", SEEDS)
def test_no_step_makes_karpenter_drain_a_node_outside_a_window(seed: int) -> None:
    chance = Random(seed)
    with DirectStage("w", seed=seed) as stage, ExitStack() as stack:
        pools = [f"w{n}" for n in range(chance.randint(1, 3))]
        for name in pools:
            a_pool(stage, name, chance)
        skip_to(stage, stage.now() + chance.randrange(120, 600) * MINUTE)
        opens = (stage.now() + chance.randrange(4, 12) * HOUR).replace(
            minute=0, second=0, microsecond=0
        )
        if chance.random() < 0.25:
            window = {"timezone": "UTC", "days": ["Sun"], "start": "01:00", "end": "02:00"}
            stage.api.apply_objects(minimal_for("w0", window, minRotationChances=1))
        advice = advice_for(stage, opens)
        began = stage.now()

        for words in advice.steps():
            follow(stage, words, advice, stack)
            stage.pause(600)
            assert drains(stage, began) == {}, (words, advice.summary)

        # The next image must wait for the window too, in each NodePool that has got a policy.
        governed = {
            pool
            for each in stage.api.find("RotationPolicy")
            if each["spec"]["maintenanceWindows"][0]["start"] == f"{opens:%H:%M}"
            for entry in each["status"].get("nodePools", ())
            if (pool := entry["name"]) in pools
        }
        left_out = " ".join(re.findall(r"will not rotate NodePools? ([^.]*)", advice.summary))
        governed -= set(re.findall(r"w\d", left_out))
        for name in governed:
            release_image(stage, name, "next")
        stage.pause(600)
        skip_to(stage, opens - 2 * MINUTE)
        assert drains(stage, began) == {}, advice.summary
        stage.pause((WINDOW + LONGEST_ROTATION + timedelta(minutes=30)).total_seconds())
        drained = drains(stage, began)

    for _, at in drained.values():
        assert opens <= at < opens + WINDOW + LONGEST_ROTATION, drained
    assert governed <= {pool for pool, _ in drained.values()}, advice.summary
