"""``noderotation status``."""

import json
import time
from pathlib import Path

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.forecast.dumps import KEPT, at, budget, dump, node, ours, pod, policy, pool, run
from tests.support.forecast.safety import job_pod
from tests.support.forecast.status import status
from tests.support.scenarios.driver import begin
from tests.support.scenarios.embedded_stage import EmbeddedStage


def test_skipped_nodes_that_do_not_fit_are_listed_with_all() -> None:
    names = [f"busy-{number}" for number in range(9)]
    busy = [each for name in names for each in (node(name, "40h"), job_pod(name))]
    short, whole = (
        run(command, policy(), pool(), pool("db"), *busy).stdout
        for command in ("status", "status --all")
    )
    assert 0 < short.count(" is blocked.") < whole.count(" is blocked.") == len(names)


def test_a_pool_that_waits_for_its_window() -> None:
    nodes = (node("a", "20h"), node("b", "21h"), node("c", "22h", marks=KEPT), node("d", "300h"))
    shown = status(policy(), pool(), *nodes)
    present = shown.pop("present")
    assert present["stoppedBy"][0].startswith("NodeClaim c expires on Mon 2026-11-02 22:00 UTC")
    assert "kubectl annotate node c karpenter.sh/do-not-disrupt-" in present["nextStep"]["message"]
    assert shown == {
        "nodePool": "api",
        "policy": "nightly",
        "windowOpen": False,
        "phase": "Idle",
        "nodeClaim": None,
        "rotations": [],
        "reason": "OutsideWindow",
        "detail": None,
        "candidates": 2,
        "blockers": [
            (
                "NodeClaim c cannot be rotated. Its Node c has the annotation karpenter.sh/do-not-disrupt."
            )
        ],
        "nextEdge": at("2h"),
        "left": 3,
        "willExpire": 1,
        "doneAt": at("2h40m"),
        "halt": None,
        "verifications": [],
        "skipped": [],
        "brokenWorkloads": [],
        "brokenNodeClaims": [],
        "driftLoop": None,
        "driftedNodes": 0,
        "driftFindings": [],
    }


def test_a_drain_tells_its_time_its_successor_and_who_holds_it() -> None:
    marks = ours(state="draining", started_at=at("-25m"), surge_claim="new")
    draining = pool(marks=ours(active_rotation="a", active_rotation_state="draining"))
    nodes = (node("a", "20h", marks=marks, deleted="-20m"), node("new", "300h"))
    world = (policy(), draining, *nodes, pod("web", "a"), budget("web"))
    text = " ".join(run("status", *world).stdout.split())
    facts = (
        "drain ends within 40m",
        "draining for 20m",
        "NodeClaim new",
        "Pod shop/web-a (PodDisruptionBudget web",
    )
    assert [fact for fact in facts if fact not in text] == []
    told = status(*world)
    assert (told["phase"], told["nextEdge"], told["doneAt"]) == ("Draining", at("40m"), at("40m"))


def test_a_start_that_no_pass_has_made_yet_is_told_as_such() -> None:
    told = run("status --all", policy("00:00-03:00"), pool(), node("a", "20h")).stdout
    assert "Idle   RotationStarted" in told
    assert "A rotation is about to start." in told


def test_a_long_name_gets_its_own_line_of_80_columns(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    name = "long-" * 12 + "end"
    lines = run(
        "status", policy(), pool(), pool(name), node("a", "1h", of=name)
    ).stdout.splitlines()
    assert max(map(len, lines)) <= 80
    assert lines[lines.index(name) + 1].split()[:2] == ["Between", "windows"]


def test_a_pool_that_is_not_there() -> None:
    done = run("status apj", policy(), pool(), node("a", "9h"))
    assert (done.exit_code, done.stderr) == (
        1,
        "Error: NodePool 'apj' was not found. The available NodePools are: api.\n",
    )


def test_a_watch_outlasts_a_failed_reading(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = tmp_path / "dump.json"
    file.write_text(dump(policy(), pool()))
    later = ["{", dump(policy(suspend=True), pool())]

    def meanwhile(_seconds: float) -> None:
        if not later:
            raise KeyboardInterrupt
        file.write_text(later.pop(0))

    monkeypatch.setattr(time, "sleep", meanwhile)
    flags = ["status", "--watch", "-f", str(file), "--at", at("0s"), "--output", "json"]
    done = CliRunner().invoke(group, flags)
    reasons = [json.loads(line)["pools"][0]["reason"] for line in done.stdout.splitlines()]
    assert (done.exit_code, reasons) == (0, ["OutsideWindow", "Suspended"])
    assert "the command will try again" in done.stderr


def test_a_surge_on_a_cluster() -> None:
    with EmbeddedStage("status") as stage:
        driver = begin(stage)
        driver.world.register_after("2m")
        driver.govern()
        driver.ask()
        stage.pause(60)
        said = stage.command("status", "--output=json", f"--at={stage.now().isoformat()}")
        (told,) = json.loads(said.output)["pools"]
        (surge,) = told["rotations"]
        assert (told["phase"], told["left"], told["candidates"]) == ("Surging", 2, 1)
        assert (surge["nodeClaim"], [surge["successor"]]) == (
            driver.rotations()[0].claim,
            driver.brought(),
        )
        assert (surge["elapsedSeconds"], surge["boundSeconds"]) == (60, 300)


def test_a_conflict_of_policies_is_explained_in_a_sentence() -> None:
    other = policy()
    other["metadata"]["name"] = "other"
    printed = " ".join(run("status api", policy(), other, pool(), node("a", "20h")).stdout.split())
    assert "with equally specific selectors: nightly, other. Make the nodePoolSelector" in printed


@pytest.mark.parametrize(
    ("arguments", "shown"),
    [
        ("dump.json policy.yaml", ["api", "web"]),
        ("policy.yaml -f dump.json", ["api", "web"]),
        ("./api policy.yaml", ["api", "web"]),
        ("Dump_1 policy.yaml", ["api", "web"]),
        ("api dump.json policy.yaml", ["api"]),
        ("dump.json policy.yaml api", ["api"]),
        ("api -f dump.json -f policy.yaml", ["api"]),
        ("api web policy.yaml", ["web"]),
    ],
)
def test_arguments_are_files_or_a_pool(
    arguments: str, shown: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for name in ("dump.json", "api", "Dump_1"):
        Path(name).write_text(dump(pool(), pool("web")), encoding="utf-8")
    Path("policy.yaml").write_text(dump(policy()), encoding="utf-8")
    done = CliRunner().invoke(group, ["status", *arguments.split(), "-o", "json"])
    assert [each["nodePool"] for each in json.loads(done.stdout)["pools"]] == shown


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ("dumps", "To read the file or folder of that name, write ./dumps."),
        ("absent.json", "absent.json: No such file or directory"),
        ("api web", "Neither 'api' nor 'web' is a file."),
    ],
)
def test_arguments_that_are_neither_a_file_nor_a_pool(
    arguments: str, problem: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("dumps").mkdir()
    assert problem in run(f"status {arguments}", policy(), pool()).stderr
