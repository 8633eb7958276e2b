"""A new start check is one function and one entry in a list. The controller and the plan both obey it.

A copy of the code gets one check of each kind. It then plans and rotates a NodePool with two lanes, whose two
due nodes are in different zones and share no workload.
"""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pytest

from hooks import names
from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.checks.may_start.start import NODE_CHECKS, START_CHECKS, NodeCheck
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.nodes import Taint
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.status import status_of
from noderotation.forecast.model.engine.simulated_node import Assumptions
from tests.support.checkout import ROOT
from tests.support.forecast import dumps
from tests.support.forecast.added_checks import MINUTE, ZONES
from tests.support.mutants import Mutant, Substitution, mutate
from tests.support.scenarios.foreseen import foresee, happened, planned, snapshot_of
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.world import World
from tests.support.soak.lanes.direct import DirectStage

type Starts = dict[str, float]
"""The seconds after which the rotation of each zone's node starts."""

START = "hooks/rotation/checks/may_start/start.py"
SECOND = timedelta(seconds=1)
ADDED = {
    "Pool": "a_request_waits_five_minutes",
    "Claim": "a_node_lives_five_minutes",
    "Node": "the_second_zone_is_left_alone",
    "Workload": "never_two_zones_at_once",
    "Health": "the_first_app_stays",
    "Capacity": "one_new_node_at_a_time",
}
SURGE, DRAIN = 64, 6
"""The seconds that the machines of the embedded cluster take."""
A, B = ZONES
EXPECTED: dict[str, Starts] = {
    "none": {A: 0, B: 0},
    "pool": {A: 300, B: 300},
    "claim": {A: 300 - 20, B: 300 - 10},
    "node": {A: 0},
    "workload": {A: 0, B: SURGE + DRAIN},
    "health": {B: 0},
    "capacity": {A: 0, B: SURGE},
}


def plan_and_play(name: str) -> dict[str, object]:
    """Return the starts in a plan and on the embedded cluster, and the policy's ``status.heldBy``."""
    with DirectStage(name) as stage:
        stage.api.apply_objects(node_class(name), node_pool(name, Shape()))
        for app, zone in (("first", A), ("second", B)):
            place = {"pool": name, names.ZONE_LABEL: zone}
            stage.api.apply_objects(lodgers(name, app, "2500m", nodeSelector=place))
            stage.pause(10)
        world = World(stage, name)
        world.register_after("1m")
        zones = {c: world.claim(c)["metadata"]["labels"][names.ZONE_LABEL] for c in world.claims()}
        world.annotate_pool(due_before=stamp(stage.now()))
        stage.api.apply_objects(policy(name, surge={"parallelism": 2}))
        fleet = snapshot_of(stage).fleet
        status = status_of(fleet.policies[0], fleet.policies, fleet.pools(), None, stage.now())
        made = foresee(stage, Assumptions(8 * MINUTE, SURGE * SECOND, DRAIN * SECOND))
        stage.pause(8 * 60)
        plan, cluster = (
            {zones[each.claim]: (each.at - made.now).total_seconds() for each in starts}
            for starts in (planned(made), happened(stage.changes, name))
        )
    return {"plan": plan, "cluster": cluster, "heldBy": status.held_by}


@pytest.fixture(scope="module")
def seen(tmp_path_factory: pytest.TempPathFactory) -> Any:
    last = "    CapacityCheck(capacity_checks.annotations_have_room),\n"
    entries = "".join(f"    {kind}Check(added.{check}),\n" for kind, check in ADDED.items())
    first = "from collections.abc import Callable, Iterable\n"
    edits = (
        Substitution(START, last, last + entries),
        Substitution(
            START, first, f"{first}from tests.support.forecast import added_checks as added\n"
        ),
    )
    copy = mutate(Mutant("one check of each kind", "", edits), tmp_path_factory.mktemp("copy"))
    script = (
        "import json; from tests.simulated.forecast.test_start_checks import EXPECTED, plan_and_play;"
        "print(json.dumps({name: plan_and_play(name) for name in EXPECTED}))"
    )
    env = os.environ | {"PYTHONPATH": f"{copy}{os.pathsep}{ROOT}"}
    output = subprocess.check_output([sys.executable, "-P", "-c", script], env=env)
    return json.loads(output.splitlines()[-1])


def test_every_kind_of_check_is_added() -> None:
    assert {type(check).__name__ for check in START_CHECKS} == {f"{kind}Check" for kind in ADDED}


@pytest.mark.long
@pytest.mark.parametrize("obeyed_by", ["cluster", "plan"])
@pytest.mark.parametrize("kind", EXPECTED)
def test_a_new_check_is_obeyed(seen: Any, kind: str, obeyed_by: str) -> None:
    assert seen[kind][obeyed_by] == pytest.approx(EXPECTED[kind], abs=2)


def test_a_new_check_of_the_nodepool_appears_in_the_status_of_the_policy(seen: Any) -> None:
    assert {name: each["heldBy"] for name, each in seen.items() if each["heldBy"]} == {
        "pool": ["frozen"]
    }


def add_node_check(
    monkeypatch: pytest.MonkeyPatch, check: Callable[[Candidate], StartBlocker | None]
) -> None:
    checks = (*NODE_CHECKS, NodeCheck(check))
    monkeypatch.setattr("hooks.rotation.selection.search.NODE_CHECKS", checks)


def test_a_check_sees_the_age_and_the_taints_of_a_future_node(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    checked: list[Candidate] = []
    add_node_check(monkeypatch, checked.append)
    pool = dumps.pool()
    pool["spec"]["template"]["spec"]["taints"] = [{"key": "team", "effect": "NoSchedule"}]
    pod = dumps.pod("web", "a", tolerations=[{"key": "team", "operator": "Exists"}])
    dumps.planned(dumps.policy(), pool, dumps.node("a", "30h"), pod, flags="--for 20d")
    _, future = checked
    born = dumps.NOW + 120 * MINUTE
    assert (future.node.created, future.node.taints) == (born, (Taint("team", "NoSchedule"),))
    assert [(each.node_name, each.created, each.started) for each in future.pods] == [
        (future.node.name, born, born)
    ]


@pytest.mark.parametrize("reason", [Reason.OPTED_OUT, Reason.WORKLOAD_DEGRADED])
def test_the_plan_names_a_new_check_as_the_cause_even_in_full_windows(
    monkeypatch: pytest.MonkeyPatch, reason: Reason
) -> None:
    blocker = StartBlocker(reason, detail="A team has reserved the node")
    add_node_check(monkeypatch, lambda each: blocker if each.claim.name == "a" else None)
    plan = dumps.planned(dumps.policy(), dumps.pool(), *(dumps.node(n, "20h") for n in "abcde"))
    missed = {each["nodeClaim"]: each for each in plan["missed"]}
    assert {name: each["reason"] for name, each in missed.items()} == {
        "a": reason,
        "e": "WindowsFull",
    }
    assert blocker.detail in missed["a"]["message"]
