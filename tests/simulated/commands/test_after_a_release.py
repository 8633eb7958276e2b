"""What the commands do with an old node that is kept because a release in mid-move may hide a bad image."""

import json

import pytest

from hooks import names
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.records import Workload
from hooks.rotation.state.records import to_annotation
from tests.support.api.interference import annotations_of
from tests.support.api.standin import StandIn
from tests.support.api.things import CLAIMS, POOLS, claim, pool
from tests.support.commands.policies import POLICIES, POOL, THEN, policy
from tests.support.commands.running import Run
from tests.support.moves.nights import BAD_IMAGE, at, hosts, old_nodes, service
from tests.support.moves.troubles import release
from tests.support.scenarios.policies import stamp
from tests.support.twin.apps import App
from tests.support.twin.clusters import HOUR, MINUTE, Cluster
from tests.support.twin.playing import TwinStage, play
from tests.support.twin.situations import minimal

RELEASED = FailedWorkload("web", workload=Workload("shop", "Deployment", "web"))
KEPT = Return("api-1", "n1", THEN, failures=(RELEASED,), superseded=True)
WENT_BACK = Return("api-2", "n2", THEN, workloads=("db",), cause="It hung.")


def put(server: StandIn, *entries: Return) -> None:
    server.put(POOLS, pool("api", {names.RETURNS: to_annotation(Returns(entries))}))
    server.put(POLICIES, policy())
    server.put(CLAIMS, claim("api-1", {}))


def test_resume_has_no_wait_to_end(server: StandIn, run: Run) -> None:
    put(server, KEPT)
    text = " ".join(run("resume", "api").stdout.split())
    assert annotations_of(server, POOL) == {names.RETURNS: to_annotation(Returns((KEPT,)))}
    assert "went back" not in text
    assert "Node n1 keeps do-not-disrupt until the new version of Deployment shop/web" in text


def test_resume_ends_only_the_waits_of_other_nodes(server: StandIn, run: Run) -> None:
    put(server, KEPT, WENT_BACK)
    run("resume", "api", "--dry-run")
    assert server.writes() == []
    result = json.loads(run("resume", "api", "-o", "json").stdout)
    assert [each["nodeClaim"] for each in result["endedWaits"]] == ["api-2"]
    assert annotations_of(server, POOL) == {names.RETURNS: to_annotation(Returns((KEPT,)))}


def test_sweep_names_the_node_that_it_releases(server: StandIn, run: Run) -> None:
    put(server, KEPT)
    warning = " ".join(run("sweep", "--dry-run").stderr.split())
    assert "Deployment shop/web" in warning
    assert "Node n1" in warning


@pytest.mark.long
def test_status_names_the_release_and_resume_causes_no_outage() -> None:
    stages: list[TwinStage] = []
    statuses: list[str] = []

    def make_stage(cluster: Cluster) -> TwinStage:
        stages.append(TwinStage(cluster))
        return stages[0]

    def look_and_resume(_: App) -> None:
        (stage,) = stages
        statuses.append(stage.command_at_once("status", f"--at={stamp(stage.now())}").output)
        assert stage.command_at_once("resume", "twin").status == 0

    cluster = minimal(
        service("app"),
        BAD_IMAGE,
        release("app", "Deployment", "1s", HOUR + 2 * MINUTE),
        at(HOUR + 40 * MINUTE, look_and_resume),
        until=8 * HOUR,
        safety={"detachPods": False},
    )
    run = play(cluster, make_stage=make_stage)
    assert hosts(run, "app") == old_nodes(run)
    assert "until the new version of Deployment app/app works" in " ".join(statuses[0].split())
