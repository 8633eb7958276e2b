"""``doctor`` and ``suggest --apply`` print one screen, however many NodePools the cluster has."""

import re

import pytest

from noderotation.doctor.report import print_report
from noderotation.doctor.results import Outcome, Result, Status
from noderotation.forecast.suggest.selectors import POLICY_LABEL
from tests.support.commands.applying import APPLY, empty, ordinary
from tests.support.commands.doctor_paths import POLICIES
from tests.support.commands.installed import Installed, put
from tests.support.commands.running import Run
from tests.support.commands.screens import on_one_screen
from tests.support.forecast.dumps import node, pod, pool

__all__ = ["empty"]
POOLS = [f"team-{number}" for number in range(8)]


@pytest.fixture
def cluster(empty: Installed, monkeypatch: pytest.MonkeyPatch) -> Installed:
    monkeypatch.setenv("COLUMNS", "80")
    for name in POOLS:
        machine = node(f"{name}-a", "500h", of=name, life="720h", grace=None)
        put(empty.server, ordinary(name), machine, pod(name, f"{name}-a"))
    return empty


def test_apply_says_on_one_screen_what_it_creates_and_that_it_works(
    cluster: Installed, run: Run
) -> None:
    done = run(*APPLY, "--yes")
    assert (done.exit_code, cluster.written()) == (0, ["suggested"])
    words = {word.strip(".,:") for word in on_one_screen(done.output).split()}
    assert {"suggested", "02:00-06:00", "Europe/Berlin", "passed"} <= words


def test_apply_shows_the_old_and_the_new_value_of_each_change(cluster: Installed, run: Run) -> None:
    run(*APPLY, "--yes", "--max-age=500h")
    done = run(*APPLY, "--yes", "--max-age=540h")
    assert cluster.written() == ["suggested", "suggested"]
    assert "maxAge: 500h -> 540h" in " ".join(done.stdout.split())


@pytest.mark.usefixtures("cluster")
def test_a_healthy_installation_gets_one_line_from_doctor(run: Run) -> None:
    run(*APPLY, "--yes")
    short, whole = run("doctor"), run("doctor", "--all")
    assert short.stdout.splitlines() == whole.stdout.splitlines()[-1:]
    assert all(f"({name})" in whole.stdout for name in POOLS)


def test_doctor_begins_with_a_failure_and_names_it_once(cluster: Installed, run: Run) -> None:
    run(*APPLY, "--yes")
    cluster.may_evict = False
    done = run("doctor")
    assert done.exit_code == 1
    assert on_one_screen(done.stdout).startswith("FAILED ")
    assert "Result: failed" in done.stdout


def test_several_policies_fit_one_screen(
    empty: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    for name, life in zip(POOLS, ("720h", "60h", "480h"), strict=False):
        machine = node(f"{name}-a", "50h", of=name, life=life)
        put(empty.server, pool(name, life=life), machine, pod(name, f"{name}-a"))
    said = on_one_screen(run(*APPLY, "--yes").stdout)
    policies = empty.stored(POLICIES)
    assert len(policies) == 2
    assert all(name in said for name in (*policies, "minRotationChances", POLICY_LABEL))


def test_doctor_merges_only_the_same_refusals(capsys: pytest.CaptureFixture[str]) -> None:
    refusals = {
        "a": "kyverno denied a-x1",
        "empty": "kyverno denied empty-x2",
        "db": "gatekeeper denied",
    }
    results = (
        Result(
            "node-patch",
            Outcome(Status.FAILED, "Refused.", fix=f"Ask about {name}.", refusal=text),
            name,
        )
        for name, text in refusals.items()
    )
    print_report(results, "text")
    said = capsys.readouterr().out
    assert re.findall(r"FAILED node-patch \((\w+)\)", said) == ["a", "db"]
    assert "NodePool empty" in said


def test_doctor_says_once_that_a_nodepool_has_no_node(cluster: Installed, run: Run) -> None:
    run(*APPLY, "--yes")
    cordoned = node("busy-a", "500h", of="busy", life="720h", grace=None)
    cordoned["items"][1].setdefault("spec", {})["unschedulable"] = True
    put(cluster.server, ordinary("busy"), cordoned)
    said = on_one_screen(run("doctor").stdout)
    assert said.count("has no node") == 1
    assert {"placeholder", "nodeclaim-delete"} <= set(re.findall(r"[a-z-]+", said))
