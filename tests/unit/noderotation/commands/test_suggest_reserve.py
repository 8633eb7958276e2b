"""``noderotation suggest --apply`` lengthens ``expireAfter`` only on request, and only when that is safe."""

import json
from collections.abc import Callable
from random import Random
from typing import Any

import click
import pytest

from hooks.rotation.disruption.budgets import DRIFT_BUDGET
from tests.support.api.standin import Reply, Seen
from tests.support.api.things import POOLS
from tests.support.commands.applying import (
    APPLY,
    BY_HELM,
    DENIED,
    PAUSE,
    cluster,
    empty,
    ordinary,
    undo,
)
from tests.support.commands.doctor_paths import POLICIES, calls
from tests.support.commands.installed import Installed, put, written_name
from tests.support.commands.running import Run
from tests.support.forecast.dumps import NO_DRIFT, Object, policy, pool
from tests.support.forecast.random_fleets import a_fleet
from tests.support.forecast.suggestions import a_pool
from tests.support.rotation.max_age import auto_mode
from tests.support.sizes import sized

pytestmark = pytest.mark.long

__all__ = ["cluster", "empty"]

WITH_RESERVE = (*APPLY, "--yes", "--add-reserve")


def life(cluster: Installed, name: str = "api") -> Any:
    return cluster.stored(POOLS)[name]["spec"]["template"]["spec"]["expireAfter"]


def flat(text: str) -> str:
    return " ".join(text.split())


def type_answers(
    monkeypatch: pytest.MonkeyPatch, typed: str, meanwhile: Callable[[], object] = str
) -> list[str]:
    """Confirm the required changes, and type an answer about the reserve. Return the questions' verbs."""
    asked: list[str] = []
    confirm = click.confirm

    def asking(question: str, **options: Any) -> bool:
        asked.append(question.split(maxsplit=1)[0])
        if question.startswith("Apply"):
            return True
        meanwhile()
        monkeypatch.setattr("click.termui.visible_prompt_func", lambda _: typed)
        return confirm(question, **options)

    monkeypatch.setattr("click.testing._NamedTextIOWrapper.isatty", lambda _: True)
    monkeypatch.setattr("click.confirm", asking)
    return asked


def test_yes_alone_keeps_expire_after_and_names_the_flag(cluster: Installed, run: Run) -> None:
    done = run(*APPLY, "--yes")
    assert (done.exit_code, life(cluster)) == (0, "720h")
    assert "--add-reserve" in done.stdout
    assert "outlives maxAge by up to 28d" in flat(run(*APPLY, "--yes", "--all").stdout)


def test_the_flag_needs_apply(cluster: Installed, run: Run) -> None:
    done = run("suggest", "--add-reserve")
    assert (done.exit_code, cluster.server.seen) == (2, [])


def test_the_flag_adds_four_weeks_after_the_budgets_and_the_policy(
    cluster: Installed, run: Run
) -> None:
    done = run(*WITH_RESERVE)
    assert (done.exit_code, cluster.written()) == (0, ["api", "suggested", "api"])
    assert (cluster.stored(POLICIES)["suggested"]["spec"]["maxAge"], life(cluster)) == (
        "720h",
        "1392h",
    )
    assert DRIFT_BUDGET in cluster.budgets()
    offer = flat(done.stdout.partition("Result: passed")[2])
    for fact in ("up to 28d", "drifts all nodes", "5d (drift.deadline)", "--max-age 552h"):
        assert fact in offer
    assert "Optional: Lengthen" not in offer
    assert json.loads(run("check", "-o", "json").stdout)["findings"] == []


def test_a_second_run_adds_no_second_reserve(cluster: Installed, run: Run) -> None:
    run(*WITH_RESERVE)
    written = cluster.written()
    done = run(*WITH_RESERVE)
    assert (done.exit_code, cluster.written()) == (0, written)
    assert "a reserve already" in done.stdout


@pytest.mark.parametrize(("typed", "expected"), [("y", "1392h"), ("n", "720h"), ("", "720h")])
def test_a_terminal_gets_a_separate_question_whose_default_is_no(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch, typed: str, expected: str
) -> None:
    asked = type_answers(monkeypatch, typed)
    done = run(*APPLY)
    assert (done.exit_code, asked, life(cluster)) == (0, ["Apply", "Lengthen"], expected)
    assert "up to 28d" in flat(done.stdout.partition("[y/N]")[0])


def test_a_later_run_asks_only_about_the_reserve(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    run(*APPLY, "--yes")
    asked = type_answers(monkeypatch, "y")
    assert (run(*APPLY).exit_code, asked, life(cluster)) == (0, ["Lengthen"], "1392h")


def test_an_interrupted_question_keeps_expire_after(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt() -> None:
        raise click.Abort

    type_answers(monkeypatch, "y", interrupt)
    done = run(*APPLY)
    assert (done.exit_code, life(cluster)) == (130, "720h")
    assert "no expireAfter was changed" in done.stderr


@pytest.mark.parametrize("event", ["unblocked", "edited", "deleted", "not ready"])
def test_no_node_drifts_if_the_set_up_breaks_during_the_question(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch, event: str
) -> None:
    def meanwhile() -> None:
        stored = cluster.stored(POLICIES)["suggested"]
        if event == "unblocked":
            cluster.budgets().remove(DRIFT_BUDGET)
        elif event == "edited":
            stored["spec"]["maxAge"] = "552h"
        elif event == "deleted":
            del cluster.server.objects[f"{POLICIES}/suggested"]
        else:
            cluster.syncs = False
            del stored["status"]

    type_answers(monkeypatch, "y", meanwhile)
    assert (run(*APPLY).exit_code, life(cluster)) == (1, "720h")


def test_no_node_drifts_if_the_policy_does_not_become_ready(cluster: Installed, run: Run) -> None:
    cluster.syncs = False
    assert (run(*WITH_RESERVE).exit_code, life(cluster)) == (1, "720h")


def test_no_node_drifts_if_doctor_fails(cluster: Installed, run: Run) -> None:
    cluster.counter = calls(401)
    assert (run(*WITH_RESERVE).exit_code, life(cluster)) == (1, "720h")


def test_a_failed_write_can_be_undone_or_completed(cluster: Installed, run: Run) -> None:
    put(cluster.server, ordinary("web"))
    run(*APPLY, "--yes")
    before = cluster.settings()

    def refuse_web(seen: Seen) -> Reply | None:
        return DENIED if written_name(seen) == "web" else None

    cluster.server.rules.append(refuse_web)
    done = run(*WITH_RESERVE)
    assert (done.exit_code, life(cluster), life(cluster, "web")) == (1, "1392h", "720h")
    assert "Applied: NodePool api.\nNot applied: NodePool web." in done.stderr
    undo(cluster, done)
    assert cluster.settings() == before
    cluster.server.rules.pop()
    done = run(*WITH_RESERVE)
    assert (done.exit_code, life(cluster), life(cluster, "web")) == (0, "1392h", "1392h")


def test_a_managed_nodepool_gets_the_change_for_git_only_after_its_budgets(
    cluster: Installed, run: Run
) -> None:
    put(cluster.server, ordinary("web", **BY_HELM))
    done = run(*WITH_RESERVE, "--all")
    assert (done.exit_code, life(cluster)) == (3, "1392h")
    assert "expireAfter of NodePool web stays" in done.stdout
    assert done.stdout.count("expireAfter: 1392h") == 1
    cluster.budgets("web").extend([DRIFT_BUDGET, PAUSE])
    done = run(*WITH_RESERVE)
    assert (done.exit_code, life(cluster, "web")) == (3, "720h")
    assert "expireAfter: 1392h" in done.stdout.partition("Helm manages NodePool web")[2]
    assert "web" not in cluster.written()


def test_a_skipped_nodepool_keeps_expire_after(cluster: Installed, run: Run) -> None:
    put(cluster.server, ordinary("web"))
    run(*WITH_RESERVE, "--skip-pool=web")
    assert (life(cluster), life(cluster, "web")) == ("1392h", "720h")


def test_a_reserve_of_one_week_is_lengthened_only_with_the_flag(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    run(*APPLY, "--yes")
    cluster.stored(POOLS)["api"]["spec"]["template"]["spec"]["expireAfter"] = "888h"
    cluster.stored(POLICIES)["suggested"]["spec"]["drift"]["deadline"] = "168h"
    before = cluster.settings()
    assert run("check", "--strict").exit_code == 0
    asked = type_answers(monkeypatch, "y")
    done = run(*APPLY)
    assert (done.exit_code, asked, cluster.settings()) == (0, [], before)
    assert "Lengthen" not in done.stdout
    assert (run(*APPLY, "--add-reserve").exit_code, asked, life(cluster)) == (
        0,
        ["Lengthen"],
        "1392h",
    )


def test_a_lower_max_age_for_a_hard_limit_ends_the_offer(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked = type_answers(monkeypatch, "y")
    assert (run(*APPLY, "--max-age=552h").exit_code, asked, life(cluster)) == (0, ["Apply"], "720h")


@pytest.mark.parametrize(
    ("objects", "cause"),
    [
        ([pool(life="Never")], "never expire"),
        ([auto_mode("480h")], "EKS Auto Mode"),
        ([pool(disruption=NO_DRIFT), policy(rotateDrifted=True)], "no maxAge"),
        ([pool(), policy(maxAge="336h", suspend=True)], "Drifted nodes"),
    ],
)
def test_the_flag_says_why_expire_after_stays(
    empty: Installed, run: Run, objects: list[Object], cause: str
) -> None:
    put(empty.server, *objects)
    before = life(empty)
    done = run(*WITH_RESERVE)
    assert life(empty) == before
    assert cause in flat(done.stdout).partition("NodePool api stays, because")[2]


def test_auto_mode_gets_one_week_if_that_fits(empty: Installed, run: Run) -> None:
    put(empty.server, auto_mode("240h"))
    done = run(*WITH_RESERVE)
    assert life(empty) == "408h"
    assert "up to 7d" in flat(done.stdout)


@pytest.mark.parametrize("seed", sized([0, 1, 3], soak=list(range(100))))
def test_only_blocked_nodepools_are_lengthened_and_only_once(
    empty: Installed, run: Run, seed: int
) -> None:
    chance = Random(seed)
    world, flags = a_fleet(chance)
    if seed % 2:
        world = [each for n in range(chance.randint(2, 4)) for each in a_pool(f"p{n}", chance)]
    put(empty.server, *world)
    before = {name: life(empty, name) for name in empty.stored(POOLS)}
    words = ("suggest", "--apply", "--yes", "--add-reserve", *flags.split())
    first = run(*words)
    assert "Error:" not in first.stderr or "no policy to apply" in first.stderr
    for name, old in before.items():
        assert life(empty, name) == old or DRIFT_BUDGET in empty.budgets(name)
    written = empty.written()
    second = run(*words)
    assert empty.written() == written, first.output + second.output
