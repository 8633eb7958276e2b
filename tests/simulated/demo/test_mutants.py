"""With a fault in the software the demo fails, and names what was broken."""

from pathlib import Path

import pytest

from noderotation.simulator.demo import manifests
from tests.support.mutants import (
    Mutant,
    Substitution,
    mutate,
)
from tests.support.simulator.demo.mutants import EVERY, RESTLESS
from tests.support.simulator.demo.runs import LONGEST, Ran, run
from tests.support.sizes import sized

SAMPLE = ("the cordon is left out", "every eviction is allowed", "the webhook isn't registered")
"""The fixtures kill the mutants in seconds. That the demo finds each of them too takes minutes to show."""
PLAYED = sized([mutant for mutant in EVERY if mutant.name in SAMPLE], soak=list(EVERY))
pytestmark = [pytest.mark.long, pytest.mark.timeout(2 * LONGEST)]


def demo(mutant: Mutant, folder: Path) -> Ran:
    faulty = mutate(mutant, folder / "copy")
    return run(folder, "--output", "json", package=faulty, until=[mutant.found_by])


@pytest.mark.slow_except("the-cordon-is-left-out")
@pytest.mark.parametrize("mutant", PLAYED, ids=lambda mutant: mutant.name.replace(" ", "-"))
def test_it_is_found(mutant: Mutant, tmp_path: Path) -> None:
    ran = demo(mutant, tmp_path)
    assert (ran.status, ran.stderr) == (1, "")
    assert ran.said["verdict"] == "fail"
    named = {violation.split(":")[0] for violation in ran.said["violations"]}
    assert mutant.found_by in named


BROKEN = Mutant(
    "the hooks fail",
    "all_replaced",
    (
        Substitution(
            "hooks/rotation/reconcile.py",
            "    view = View(obs, CachingReader(reader))\n",
            "    raise RuntimeError(TABLE)\n",
        ),
    ),
)


@pytest.mark.slow
def test_hooks_that_never_rest_are_named_soon(tmp_path: Path) -> None:
    ran = demo(RESTLESS, tmp_path)
    assert (ran.status, ran.stderr) == (1, "")
    (named,) = [one for one in ran.said["violations"] if one.startswith(RESTLESS.found_by)]
    assert named.startswith(f"comes_to_rest: NodePool {manifests.POOL} was changed ")


@pytest.mark.slow
def test_hooks_that_fail_are_named_before_all_that_follows(tmp_path: Path) -> None:
    log = tmp_path / "hooks.log"
    flags = ("--scenario", "faults", "--no-page", "--log", str(log))
    ran = run(tmp_path, *flags, package=mutate(BROKEN, tmp_path / "copy"))
    assert (ran.status, ran.stderr) == (1, "")
    told = [text for _, _, text in ran.messages]
    expired = [one for one in told if one.endswith(" expires, because it was not rotated in time.")]
    assert len(expired) == manifests.SIZE
    assert any("A call to noderotation failed" in line for line in told)
    before, failed, _ = ran.stdout.rpartition("\n\n")[2].partition("\nFAIL: ")
    assert failed
    assert before.startswith("Calls to noderotation failed ")
    assert "500" in before
    assert max(map(len, ran.stdout.splitlines())) <= 80
    assert "RuntimeError" in log.read_text()
