"""The storms find each broken promise. It takes minutes, so only ``make soak`` names this file."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.checkout import ROOT
from tests.support.mutants import Mutant, mutate
from tests.support.soak.lanes.mutants import BROKEN_MOVES, BROKEN_PROMISES


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("mutant", BROKEN_PROMISES, ids=lambda one: one.name.replace(" ", "-"))
def test_a_storm_finds_it(mutant: Mutant, tmp_path: Path) -> None:
    path = os.pathsep.join(map(str, (mutate(mutant, tmp_path), ROOT)))
    storms = "--move-first" if mutant in BROKEN_MOVES else "--no-move-first"
    options = [storms, "--rotations=2000", "--until", mutant.found_by]
    ran = subprocess.run(
        [sys.executable, "-Pm", "tests.support.soak.lanes", *options],
        env=os.environ | {"PYTHONPATH": path},
        capture_output=True,
        text=True,
        check=False,
    )
    assert f"  {mutant.found_by}: " in ran.stdout, ran.stderr
