"""``examples/surge`` behaves as node-rotation-controller's specification says for its worked example.

Nodes expire after 14 days and drain within an hour. Windows of four hours open on Wednesday and Saturday.
Three nodes become due five minutes into a window, and a fourth is too young for that window.
"""

import json
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from itertools import pairwise

import pytest
import yaml
from click.testing import CliRunner

from hooks import names
from noderotation.commands.main import group
from noderotation.simulator.cluster.objects import annotations_of
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.rotations import Rotation, rotations
from noderotation.simulator.verdict.times import parse_time
from tests.support.checkout import ROOT
from tests.support.scenarios.embedded_stage import START
from tests.support.scenarios.foreseen import grow
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, Shape
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.long

FOLDER = ROOT / "examples" / "surge"
POLICY = yaml.safe_load((FOLDER / "policy.yaml").read_text(encoding="utf-8"))
POOL = yaml.safe_load((FOLDER / "nodepool.yaml").read_text(encoding="utf-8"))
SECOND, MINUTE, DAY = timedelta(seconds=1), timedelta(minutes=1), timedelta(days=1)
LONGEST_GAP = 4 * DAY
LONGEST_ROTATION = (15 + 60 + 2) * MINUTE
DUE_AGE = 14 * DAY - 2 * LONGEST_GAP - LONGEST_ROTATION
OPENS = datetime(2026, 12, 8, 17, tzinfo=UTC)
"""Wednesday, 02:00 in Tokyo."""
KARPENTERS_DEFAULTS: Object = {
    "consolidationPolicy": "WhenEmptyOrUnderutilized",
    "consolidateAfter": "0s",
    "budgets": [{"nodes": "10%"}],
}


@dataclass(frozen=True)
class Night:
    """The history from the policy's creation on, and the objects that were there before and after."""

    changes: list[Change]
    rotations: list[Rotation]
    claims: dict[str, Object]
    pool_before: Object
    left: list[Object]

    def first(self, kind: str, name: str, key: str, value: str) -> Change:
        """Return the change with which an object got an annotation."""
        its = (each for each in self.changes if (each.kind, each.name) == (kind, name))
        return next(each for each in its if annotations_of(each.object).get(key) == value)


def time_of(change: Change | None) -> datetime:
    assert change is not None
    return START + change.at * SECOND


def created(claim: Object) -> datetime:
    return parse_time(claim["metadata"]["creationTimestamp"])


@pytest.fixture(scope="module")
def night() -> Night:
    stage = DirectStage("api")

    def pause_until(at: datetime) -> None:
        stage.pause((at - stage.now()).total_seconds())

    template = POOL["spec"]["template"]["spec"]
    life, grace = template["expireAfter"], template["terminationGracePeriod"]
    world = World(stage, "api", Shape(stateful=1, stateless=0, lifetime=life, grace=grace))
    pause_until(OPENS + 5 * MINUTE - DUE_AGE)
    world.create()
    for pause in (MINUTE, MINUTE, DAY):
        stage.pause(pause.total_seconds())
        grow(world, life)
    world.require_available(world.size - 1)
    stage.api.patch("NodePool", "api", POOL | {"spec": {"disruption": KARPENTERS_DEFAULTS}})
    pause_until(OPENS - 5 * MINUTE)
    claims, pool = {name: world.claim(name) for name in world.claims()}, world.pool()
    with stage:
        begun = len(stage.changes)
        stage.api.apply_objects(POLICY)
        pause_until(OPENS + 50 * MINUTE)
        left = [each for kind in ("Node", "NodeClaim", "Pod") for each in stage.api.find(kind)]
        changes = list(stage.changes)
    return Night(changes[begun:], rotations(changes, "api"), claims, pool, left)


def test_check_derives_the_figures_of_the_worked_example() -> None:
    done = CliRunner().invoke(group, ["check", str(FOLDER), f"--at={START:%FT%TZ}", "-o", "json"])
    said = json.loads(done.stdout)
    (pool,) = said["pools"]
    assert pool["periodSeconds"] == LONGEST_GAP / SECOND
    assert pool["tRotSeconds"] == LONGEST_ROTATION / SECOND
    assert pool["ageThresholdSeconds"] == DUE_AGE / SECOND
    assert (pool["chances"], pool["capacity"], pool["strategy"]) == (2, 10, "Surge")
    assert (done.exit_code, said["findings"]) == (0, [])


def test_the_due_nodes_are_rotated_from_their_due_age_in_the_order_of_expiry(night: Night) -> None:
    *due, young = sorted(night.claims, key=lambda name: created(night.claims[name]))
    assert [each.claim for each in night.rotations] == due
    age = time_of(night.rotations[0].anchored) - created(night.claims[due[0]])
    assert DUE_AGE < age <= DUE_AGE + 2 * SECOND
    assert [each for each in night.changes if each.name == young] == []


def test_one_node_is_rotated_at_a_time_with_the_cooldown_in_between(night: Night) -> None:
    pauses = [time_of(b.anchored) - time_of(a.gone) for a, b in pairwise(night.rotations)]
    # The cooldown counts from a time that is stored in whole seconds.
    assert [abs(pause - 10 * MINUTE) <= SECOND for pause in pauses] == [True, True]


def test_each_rotation_takes_its_steps_in_order(night: Night) -> None:
    assert len(night.rotations) == 3
    for each in night.rotations:
        host = next(
            c.object["status"]["nodeName"]
            for c in night.changes
            if c.name == each.host and c.object.get("status", {}).get("nodeName")
        )
        steps = [
            each.anchored,
            night.first("NodeClaim", each.claim, names.STATE, "pending"),
            night.first("Node", each.node, DO_NOT_DISRUPT, "true"),
            each.cordoned,
            each.placeholder,
            night.first("Node", host, DO_NOT_DISRUPT, "true"),
            night.first("NodeClaim", each.claim, names.STATE, "draining"),
            each.deleted,
            each.gone,
            each.cleared,
        ]
        revisions = [step.revision for step in steps if step is not None]
        assert len(revisions) == len(steps)
        assert revisions == sorted(revisions)
        assert time_of(each.held) <= time_of(each.deleted)


def test_the_placeholder_asks_for_the_old_nodes_zone_architecture_and_capacity_type(
    night: Night,
) -> None:
    for each in night.rotations:
        assert each.placeholder is not None
        pod, old = each.placeholder.object, night.claims[each.claim]["metadata"]["labels"]
        affinity = pod["spec"]["affinity"]["nodeAffinity"]
        (term,) = affinity["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"]
        required = {rule["key"]: rule.get("values") for rule in term["matchExpressions"]}
        for key in (names.ZONE_LABEL, names.ARCH_LABEL, names.CAPACITY_TYPE_LABEL):
            assert required[key] == [old[key]]
        assert pod["spec"]["nodeSelector"][names.NODEPOOL_LABEL] == "api"
        assert pod["spec"]["preemptionPolicy"] == "Never"


def test_no_pod_stops_before_karpenter_drains_its_node(night: Night) -> None:
    for each in night.rotations:
        assert each.deleted is not None
        stops = [
            c.revision
            for c in night.changes
            if c.kind == "Pod"
            and c.object["spec"].get("nodeName") == each.node
            and "deletionTimestamp" in c.object["metadata"]
        ]
        assert min(stops) > each.deleted.revision


def test_the_nodepools_spec_is_not_written(night: Night) -> None:
    specs = [each.object["spec"] for each in night.changes if each.kind == "NodePool"]
    assert specs
    assert [spec for spec in specs if spec != night.pool_before["spec"]] == []


def test_nothing_but_the_policys_status_is_written_before_a_node_is_due(night: Night) -> None:
    before = (
        each for each in night.changes if each.revision < night.rotations[0].anchored.revision
    )
    assert {each.kind for each in before} == {"RotationPolicy"}


def test_no_mark_and_no_placeholder_is_left(night: Night) -> None:
    assert sum(each["kind"] == "Node" for each in night.left) == 4
    for each in night.left:
        keys = [*annotations_of(each), *each["metadata"].get("labels", ())]
        assert [key for key in keys if key == DO_NOT_DISRUPT or "noderotation.io/" in key] == []
        assert not each["spec"].get("unschedulable")
