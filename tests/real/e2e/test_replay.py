"""What gets a second play, and when a run is red; by a real pytest, without a cluster."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.checkout import ROOT
from tests.support.real.e2e.invariants import checked_on_timeout
from tests.support.real.e2e.replay import AT_MOST
from tests.support.simulator.verdict import breaches, histories

CONFTEST = f"""
import pathlib, sys, pytest
sys.path.append({str(ROOT)!r})
from tests.support.real.e2e import replay

def pytest_configure(config):
    replay.register(config, "plane")

@pytest.fixture
def plane(): ...

@pytest.fixture(autouse=True)
def play(request):
    book = pathlib.Path("plays")
    with book.open("a") as plays:
        print(request.node.name, file=plays)
    return book.read_text().split().count(request.node.name)
"""
BY_CHANCE = "def test_a(plane, play):\n if play == 1: raise TimeoutError('too slow')\n"
GOOD = "def test_b(plane): ...\n"


@pytest.fixture(autouse=True)
def _no_plugins(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")


def run(folder: Path, tests: str) -> tuple[int, list[str], str]:
    """The status, what was played in which order, and the report."""
    (folder / "conftest.py").write_text(CONFTEST)
    (folder / "test_it.py").write_text(f"import pytest\n{tests}")
    done = subprocess.run(
        [sys.executable, "-m", "pytest"], cwd=folder, capture_output=True, text=True, check=False
    )
    return done.returncode, (folder / "plays").read_text().split(), done.stdout


def test_what_passes_alone_is_green_and_named_with_its_reason(tmp_path: Path) -> None:
    status, plays, report = run(tmp_path, BY_CHANCE + GOOD)
    assert (status, plays) == (0, ["test_a", "test_b", "test_a"])
    assert "passed alone: test_it.py::test_a\n    TimeoutError: too slow\n" in report
    assert "= 2 passed in" in report


def test_what_fails_again_is_red_and_both_plays_are_shown(tmp_path: Path) -> None:
    fault = "def test_b(plane, play): raise TimeoutError(f'in play {play}')"
    status, plays, report = run(tmp_path, BY_CHANCE + fault)
    assert (status, plays) == (1, ["test_a", "test_b"] * 2)
    assert "failed again: test_it.py::test_b\n    TimeoutError: in play 1\n" in report
    assert "TimeoutError: in play 2" in report


def test_a_stage_that_could_not_be_set_gets_a_second_play(tmp_path: Path) -> None:
    tests = f"@pytest.fixture\ndef plane(play):\n if play == 1: raise TimeoutError\n{GOOD}"
    assert run(tmp_path, tests)[:2] == (0, ["test_b"] * 2)


@pytest.mark.parametrize(
    "tests",
    [
        f"@pytest.mark.once\n{BY_CHANCE}",
        "def test_a(plane, play): assert play > 1, 'an invariant was violated'",
        "def test_a(plane, play):\n if play == 1: raise RuntimeError('a server crashed')",
        BY_CHANCE.replace("plane, ", ""),
        f"@pytest.fixture\ndef plane(play):\n yield\n if play == 1: raise TimeoutError\n{GOOD}",
        f"@pytest.mark.parametrize('plane', range({AT_MOST + 1}))\n{BY_CHANCE}",
    ],
    ids=[
        "marked so",
        "a failed assertion",
        "another error",
        "without a cluster",
        "in clearing up",
        "too many",
    ],
)
def test_what_is_no_chance_is_red_at_once(tmp_path: Path, tests: str) -> None:
    status, plays, _ = run(tmp_path, tests)
    assert (status, len(plays)) == (1, len(set(plays)))


def test_a_sum_is_played_again_after_its_parts(tmp_path: Path) -> None:
    tests = f"{GOOD}@pytest.mark.replayed_with('test_it.py')\n{BY_CHANCE}"
    assert run(tmp_path, tests)[:2] == (0, ["test_b", "test_a"] * 2)


def test_a_second_play_is_judged_by_those_that_come_with_it(tmp_path: Path) -> None:
    tests = (
        "pytestmark = pytest.mark.parametrize('plane', ['x'])\n"
        f"@pytest.mark.replayed_with('test_it.py::test_b[{{id}}]')\n{BY_CHANCE}"
        "def test_b(plane, play): assert play == 1"
    )
    assert run(tmp_path, tests)[:2] == (1, ["test_a[x]", "test_b[x]"] * 2)


def test_a_timeout_after_a_safety_violation_is_a_failed_assertion() -> None:
    unfinished = histories.GOOD[: histories.GOOD.index(histories.drained)]
    with pytest.raises(TimeoutError), checked_on_timeout(lambda: histories.history_of(*unfinished)):
        raise TimeoutError
    unsafe = histories.history_of(
        *histories.also(breaches.host_not_ready, before=histories.deleted)
    )
    with pytest.raises(AssertionError, match="successor_first"), checked_on_timeout(lambda: unsafe):
        raise TimeoutError
