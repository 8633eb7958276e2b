"""``status`` says first if noderotation has stopped syncing, and claims nothing that it cannot know."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from tests.support.scenarios.managed_budgets import DAY, Managed
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.stage import Object

NOT_RUNNING = "noderotation is not running"


@pytest.fixture
def running(stage: Managed) -> Managed:
    stage.add_pool()
    stage.govern()
    stage.pause(300)
    return stage


def from_files(folder: Path, *lists: list[Object], at: str = "") -> str:
    files = [folder / f"{number}.json" for number in range(len(lists))]
    for file, items in zip(files, lists, strict=True):
        file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    done = CliRunner().invoke(group, ["status", *map(str, files), *([f"--at={at}"] if at else [])])
    assert done.exit_code == 0, done.output
    return done.stdout


def nodes_of(stage: Managed) -> list[Object]:
    return [each for kind in ("NodePool", "NodeClaim", "Node") for each in stage.api.find(kind)]


@pytest.mark.parametrize("words", [("status",), ("status", "pa"), ("plan",)])
def test_an_uninstall_is_reported_at_once(running: Managed, words: tuple[str, ...]) -> None:
    at = f"--at={stamp(running.now())}"
    assert NOT_RUNNING not in running.command(*words, at).output
    running.uninstall()
    assert running.command(*words, at).output.startswith(NOT_RUNNING)


@pytest.mark.long
@pytest.mark.parametrize("arguments", [(), ("pa",)])
@pytest.mark.parametrize("dead", ["Metacontroller", "the hook server", "the NodePool controller"])
def test_status_begins_with_the_standstill(
    running: Managed, monkeypatch: pytest.MonkeyPatch, dead: str, arguments: tuple[str, ...]
) -> None:
    assert NOT_RUNNING not in running.status(*arguments).output
    died = running.now()
    if dead == "Metacontroller":
        running.uninstall()
    elif dead == "the hook server":
        monkeypatch.setattr(running, "call_hook", lambda *_: Reply(503, b""))
    else:
        running.api.delete("DecoratorController", "node-rotation")
    running.pause(200)
    text = running.status(*arguments).output
    assert text.startswith(NOT_RUNNING)
    assert "noderotation doctor" in text
    answer = json.loads(running.status(*arguments, "-o", "json").output)
    assert stamp(died - DAY / 24 / 60) <= answer["notRunningSince"] <= stamp(died)
    assert answer["pools"][0]["present"]["nextStep"]["command"] == "noderotation doctor"


def test_only_one_policy_carries_the_heartbeat_and_another_takes_it_over(running: Managed) -> None:
    def carriers() -> list[str]:
        policies = running.api.find("RotationPolicy")
        return [each["metadata"]["name"] for each in policies if "lastSyncAt" in each["status"]]

    running.api.apply_objects(policy("another"))
    running.pause(200)
    assert carriers() == ["nightly"]
    running.api.delete("RotationPolicy", "nightly")
    running.pause(61)
    assert carriers() == ["another"]


def test_a_dump_shows_a_standstill_only_by_its_own_times(running: Managed, tmp_path: Path) -> None:
    earlier = running.api.find("RotationPolicy")
    healthy = [*earlier, *nodes_of(running)]
    assert NOT_RUNNING not in from_files(tmp_path, healthy)
    assert NOT_RUNNING not in from_files(tmp_path, healthy, at=stamp(running.now() + DAY))
    running.uninstall()
    running.pause(600)
    running.add_pool("pb")
    assert NOT_RUNNING not in from_files(tmp_path, earlier, nodes_of(running))
    stale = [*running.api.find("RotationPolicy"), *nodes_of(running)]
    assert from_files(tmp_path, stale).startswith(NOT_RUNNING)


def test_an_older_release_without_a_heartbeat_is_not_called_dead(running: Managed) -> None:
    running.uninstall()
    running.pause(1)
    running.api.patch("RotationPolicy", "nightly", {"status": {"lastSyncAt": None}}, "", "status")
    running.pause(600)
    assert NOT_RUNNING not in running.status().output


def test_pause_says_that_a_dead_installation_holds_nothing_back(running: Managed) -> None:
    running.uninstall()
    running.pause(600)
    assert NOT_RUNNING in " ".join(running.command("pause", "pa", "--for=2h").output.split())


def test_an_installation_that_has_never_synced_is_not_running(stage: Managed) -> None:
    stage.uninstall()
    stage.add_pool()
    stage.govern()
    assert NOT_RUNNING not in stage.status().output
    stage.pause(200)
    assert stage.status().output.startswith(NOT_RUNNING)


@pytest.mark.parametrize(
    "question", [(), ("--pool=pa",), ("--next-window",), ("--new-image", "--by=friday")]
)
def test_plan_begins_with_the_standstill(running: Managed, question: tuple[str, ...]) -> None:
    running.uninstall()
    running.pause(600)
    text = running.command_at_once("plan", f"--at={stamp(running.now())}", *question).output
    assert text.startswith(NOT_RUNNING)
    assert text.count(NOT_RUNNING) == 1


def test_a_cluster_without_nodepools_has_nothing_to_sync(running: Managed) -> None:
    running.api.delete("NodePool", "pa")
    running.pause(600)
    assert NOT_RUNNING not in running.status().output
