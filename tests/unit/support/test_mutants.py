"""The software with one fault each can be made, and a fault that no longer applies is noticed."""

from pathlib import Path

import pytest

from noderotation.simulator.verdict.checks import (
    ALWAYS,
    AT_THE_END,
    IN_THEIR_TIME,
    ROOM,
    SINGLETONS,
)
from tests.support.mutants import (
    DRAIN_MUTANTS,
    MORE_MUTANTS,
    MUTANTS,
    Mutant,
    MutantError,
    Substitution,
    changed_files,
    mutate,
)
from tests.support.soak.lanes.mutants import BROKEN_PROMISES

EVERY = (*MUTANTS, *MORE_MUTANTS, *DRAIN_MUTANTS, *BROKEN_PROMISES)


@pytest.mark.parametrize("mutant", EVERY, ids=lambda mutant: mutant.name.replace(" ", "-"))
def test_each_mutant_can_be_made(mutant: Mutant) -> None:
    texts = changed_files(mutant)
    for file, text in texts.items():
        compile(text, file, "exec")
    for one in mutant.substitutions:
        changed = texts[one.file]
        assert one.old not in changed if one.new == "" else one.new in changed


def test_each_mutant_is_to_be_found_by_a_check_that_exists() -> None:
    assert {mutant.found_by for mutant in MUTANTS} <= {check.__name__ for check in ALWAYS}
    every = {check.__name__ for check in (*ALWAYS, *AT_THE_END, *IN_THEIR_TIME, *ROOM)}
    assert {mutant.found_by for mutant in MORE_MUTANTS} <= every
    of_drains = {check.__name__ for check in SINGLETONS}
    assert {mutant.found_by for mutant in DRAIN_MUTANTS} <= of_drains


def test_a_mutant_without_its_text_fails_loudly(tmp_path: Path) -> None:
    stale = Mutant("stale", "nobody", (Substitution("hooks/names.py", "no such text", ""),))
    with pytest.raises(MutantError, match=r"stale: hooks/names\.py has 0 times 'no such text'"):
        mutate(stale, tmp_path)
