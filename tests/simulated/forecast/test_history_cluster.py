"""`history` and `report` against an API server: real records, long lists, and missing CRDs or permissions."""

import json
from collections.abc import Mapping
from datetime import datetime
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from hooks import names
from noderotation.commands.main import group
from noderotation.simulator.cluster.httpapi.bodies import NOT_SERVED, answer
from noderotation.simulator.cluster.httpapi.httpserver import Answer, Request, Stream
from noderotation.simulator.cluster.httpapi.server import ApiServer
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.forecast.dumps import NOW, Object, budget, pod
from tests.support.forecast.histories import healthy, record, running
from tests.support.forecast.served import serving
from tests.support.history.stage import HistoryStage
from tests.support.scenarios.apps import begin_apps
from tests.support.scenarios.driver import begin
from tests.support.scenarios.faults import PROBED_POD, set_image
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.policies import SAFETY

FORBIDDEN = answer({"kind": "Status", "reason": "Forbidden", "message": "not for you"}, 403)
OVERDUE = [running("api-a", "25d", life="720h"), pod("db", "api-a"), budget("db")]


def run(server: ApiServer, folder: Path, words: str, now: datetime = NOW) -> Result:
    flags = ["--at", now.isoformat(), "--kubeconfig", kubeconfig(folder, server.url, {})]
    return CliRunner().invoke(group, [*words.split(), *flags], catch_exceptions=False)


def refuse(monkeypatch: pytest.MonkeyPatch, answers: Mapping[str, Answer]) -> None:
    respond = ApiServer.respond

    def refusing(server: ApiServer, request: Request) -> Answer | Stream:
        return answers.get(request.path.rpartition("/")[2]) or respond(server, request)

    monkeypatch.setattr(ApiServer, "respond", refusing)


@pytest.mark.long
def test_both_commands_explain_what_the_hook_server_has_recorded(tmp_path: Path) -> None:
    with HistoryStage("api") as stage:
        driver = begin(stage, Shape(stateful=0, stateless=1))
        driver.govern()
        stage.pause(1)
        driver.amend(surge={"readyTimeout": "60s", "retryBackoff": "1s"})
        (old,) = driver.originals
        driver.world.register_after("10m")
        driver.ask_for(old)
        driver.failed(old)
        driver.world.register_after("0s")
        driver.gone(old)
        stage.pause(120)
        (new,) = driver.world.claims()
        stage.go_down()
        stage.api.delete("NodeClaim", new)
        stage.pause(400)
        with ApiServer(stage.cluster.store) as server:

            def ask(words: str) -> Result:
                return run(server, tmp_path, words, stage.now())

            def text(words: str) -> str:
                return " ".join(ask(words).stdout.split())

            assert f"gone without a record for 1 node: {new}." in text("history")
            stage.come_back(killed=True)
            stage.pause(130)

            night = text("history")
            for part in (
                "1 rotated, 1 failed",
                "1 failed attempt: No successor was ready",
                "may have been down",
            ):
                assert part in night
            (rotated,) = (each for each in stage.records() if each["outcome"] == "Rotated")
            details = text(f"history --node {rotated['node']['name']}")
            for part in ("Attempt 1: Failed", "Attempt 2: Rotated", f"Successor {new}"):
                assert part in details
            assert "1 rotated" in text(f"history --workload {rotated['workloads'][0].split()[1]}")

            assert ask("report --max-age 21d").exit_code == 0
            assert ask("report --max-age 21d --since 30d").exit_code == 3
            found = json.loads(ask("report --max-age 30s -o json").stdout)
    nodes = {each["nodeClaim"]: each for each in found["nodes"]}
    seen = {
        c.object["metadata"]["name"]
        for c in stage.changes
        if c.kind == "NodeClaim" and c.object.get("status", {}).get("nodeName")
    }
    assert set(nodes) == seen
    assert (nodes[old]["ageSeconds"], nodes[old]["cause"]) == (
        rotated["node"]["ageSeconds"],
        "AttemptsFailed",
    )
    assert nodes[new]["minAgeSeconds"] < nodes[new]["ageSeconds"]
    assert (found["verdict"], found["summary"]["rotatedInWindow"]) == ("over", 1)


def test_a_long_history_is_read_in_compressed_pages_and_without_pods(tmp_path: Path) -> None:
    records = [record(f"api-{n}") for n in range(600)]
    with serving([*healthy(), *records]) as server:
        result = run(server, tmp_path, "report --max-age 21d")
        assert "601 deleted, 1 running" in result.stdout
        assert [call.resource for call in server.calls] == [
            *("nodeinventories", "rotationpolicies", "nodepools", "nodeclaims"),
            *("rotationrecords", "rotationrecords"),
        ]
        assert server.bytes_sent < len(json.dumps(records)) / 3


def test_the_cause_of_a_running_node_is_looked_up(tmp_path: Path) -> None:
    with serving([*healthy(), *OVERDUE]) as server:
        result = run(server, tmp_path, "report --max-age 21d")
    assert (result.exit_code, "DisruptionNotAllowed" in result.stdout) == (1, True)


@pytest.mark.parametrize("command", ["history", "report"])
@pytest.mark.parametrize(
    ("refusal", "advice"),
    [
        (NOT_SERVED, "Apply crds/rotationrecords.yaml"),
        (FORBIDDEN, "allows `list` on rotationrecords"),
    ],
)
def test_without_access_to_the_records_the_error_says_what_to_do(
    command: str, refusal: Answer, advice: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    refuse(monkeypatch, {"rotationrecords": refusal, "nodeinventories": refusal})
    with serving(healthy()) as server:
        result = run(server, tmp_path, command)
    assert (result.exit_code, result.stdout) == (1, "")
    assert advice in result.stderr


@pytest.mark.parametrize(
    ("plural", "more", "status"),
    [("nodeclaims", [], 3), ("nodeinventories", [], 3), ("rotationpolicies", OVERDUE, 1)],
)
def test_another_missing_permission_is_named_and_never_gives_a_clean_verdict(
    plural: str, more: list[Object], status: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    refuse(monkeypatch, {plural: FORBIDDEN})
    with serving([*healthy(), *more]) as server:
        result = run(server, tmp_path, "report --max-age 21d")
    assert result.exit_code == status
    assert f"note: You do not have permission to list {plural}." in result.stdout


@pytest.mark.parametrize(
    ("refused", "more", "status", "words"),
    [
        ({}, [record("api-lost", "Failed")], 0, "api-lost, was deleted between"),
        ({"nodeclaims": FORBIDDEN}, [], 3, "permission to list nodeclaims"),
        ({"rotationrecords": FORBIDDEN}, [], 0, "permission to list rotationrecords"),
        (
            {"nodeinventories": NOT_SERVED},
            [running("a", "9d", image="ami-old")],
            1,
            "not installed",
        ),
    ],
)
def test_the_clusters_nodeclaims_decide_whether_an_image_is_gone(
    *,
    refused: Mapping[str, Answer],
    more: list[Object],
    status: int,
    words: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    refuse(monkeypatch, refused)
    with serving([*healthy(), *more]) as server:
        result = run(server, tmp_path, "report --image ami-old -o html")
        assert f" at {server.url}</p>" in result.stdout
    assert result.exit_code == status
    assert words in result.stdout


@pytest.mark.long
@pytest.mark.parametrize("by_hand", [False, True])
def test_a_failed_verification_its_halt_and_the_resume_are_recorded(
    tmp_path: Path, *, by_hand: bool
) -> None:
    with HistoryStage("api") as stage, stage.probing(), ApiServer(stage.cluster.store) as server:

        def ask(words: str) -> str:
            return " ".join(run(server, tmp_path, words, stage.now()).stdout.split())

        driver = begin_apps(stage, (1,), Shape(grace="2m", pod_annotations=PROBED_POD))
        (old,) = driver.originals
        set_image(driver.world, "never")
        driver.govern(safety=SAFETY | {"recoveryTimeout": "10s"})
        driver.ask_for(old)
        driver.reported("RotationHalted", driver.pool)
        stage.pause(60)
        assert "NodePool api was halted, and has not resumed." in ask("history")
        assert "Deployment default/api-0 failed on new nodes" in ask(f"history --node {old}")
        stage.restart(gracefully=False)
        if by_hand:
            removal = {"metadata": {"annotations": {names.VERIFICATION_FAILED: None}}}
            stage.api.patch("NodePool", "api", removal)
        else:
            set_image(driver.world, None)
        stage.pause(300)
        history = json.loads(ask("history -o json"))
        failed, halt, *healed = history["incidents"]
        assert ["Dead Pods of" in each["message"] for each in healed] == ([] if by_hand else [True])
        assert (failed["type"], failed["nodeClaim"], halt["type"]) == (
            "VerificationFailed",
            old,
            "Halted",
        )
        assert halt["resumedAt"] > halt["at"]
        assert ("have recovered" in halt.get("resumeMessage", "")) is not by_hand
        assert history["records"][-1]["reason"] == "Requested"
        assert "1 failed verification and 1 halt" in ask("report")


@pytest.mark.long
def test_the_status_quotes_an_error_that_only_the_hook_server_gets(tmp_path: Path) -> None:
    with HistoryStage("api") as stage, ApiServer(stage.cluster.store) as server:

        def held_by() -> object:
            return stage.api.find(names.POLICY_KIND)[0]["status"].get("heldBy")

        driver = begin(stage, Shape(stateful=0, stateless=1))
        stage.refused["deployments"] = (403, "cannot get resource deployments")
        driver.govern()
        driver.ask_for(driver.originals[0])
        stage.pause(90)
        text = " ".join(run(server, tmp_path, "status api --all", stage.now()).stdout.split())
        assert "api Idle HealthUnknown" in text
        assert "cannot get resource deployments" in text
        assert held_by() == "healthUnknown"
        before = len(stage.changes)
        stage.pause(180)
        assert [each for each in stage.changes[before:] if each.kind == "NodePool"] == []
        stage.refused.clear()
        driver.gone(driver.originals[0])
        assert not held_by()
