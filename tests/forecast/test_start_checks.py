"""The forecast accounts for every start check, and a new check reaches it without further code."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from forecast.model.start_checks import (
    CAPACITY_MODELS,
    HEALTH_MODELS,
    POOL_MODELS,
    TREATMENTS,
    WORKLOAD_MODELS,
    Ignored,
    Modelled,
)
from hooks.rotation.checks.start import START_CHECKS
from tests.support.mutants import Mutant, Substitution, mutate

FLEET = Path(__file__).parents[2] / "examples" / "fleet"


def test_the_forecast_runs_models_or_explicitly_ignores_every_start_check() -> None:
    missing = [check.run.__name__ for check in START_CHECKS if check.run not in TREATMENTS]
    assert not missing, "add these start checks to TREATMENTS in forecast/model/start_checks.py"
    assert list(TREATMENTS) == [check.run for check in START_CHECKS]


def test_every_model_is_called_and_every_omission_has_a_reason() -> None:
    called = (*POOL_MODELS, *WORKLOAD_MODELS, *HEALTH_MODELS, *CAPACITY_MODELS)
    for check in START_CHECKS:
        treatment = TREATMENTS.get(check.run)
        if isinstance(treatment, Modelled):
            assert treatment.model in called
        if isinstance(treatment, Ignored):
            assert treatment.why


@pytest.mark.parametrize("kind", ["Pool", "Claim", "Node", "Workload", "Health", "Capacity"])
def test_a_new_start_check_blocks_the_nodes_of_a_plan(kind: str, tmp_path: Path) -> None:
    last = "    CapacityCheck(limits_allow_a_new_node),\n"
    added = f"{last}    {kind}Check(lambda *_: StartBlocker(Reason.CONFLICT)),\n"
    mutate(
        Mutant(kind, "", (Substitution("hooks/rotation/checks/start.py", last, added),)), tmp_path
    )
    done = subprocess.run(
        [
            sys.executable,
            "-c",
            "from noderotation.commands.main import main; main()",
            "plan",
            FLEET,
            "--output=json",
        ],
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
        cwd=tmp_path,
        capture_output=True,
        check=False,
    )
    plan = json.loads(done.stdout)
    today = (each for each in plan["rotations"] if each["generation"] == 0)
    assert [each for each in today if each["start"] > plan["at"]] == []
    assert "Conflict" in {each["reason"] for each in plan["missed"]}
