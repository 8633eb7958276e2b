"""The examples that a new user meets first write only a selector and windows, and need nothing else."""

import json
import os
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.checkout import ROOT

FLEET = ROOT / "examples" / "fleet"
each_example = pytest.mark.parametrize("folder", [FLEET.parent, FLEET], ids=["examples", "fleet"])


def spec_of(kind: str, folder: Path) -> Any:
    """Return the ``spec`` of the folder's only object of that kind."""
    objects = []
    for file in folder.glob("*.yaml"):
        for document in yaml.safe_load_all(file.read_text(encoding="utf-8")):
            objects += document.get("items", [document])
    (spec,) = [each["spec"] for each in objects if each["kind"] == kind]
    return spec


def printed(*words: str) -> str:
    """Return the output of a command that must succeed."""
    done = CliRunner().invoke(group, [*words, "--at=2026-11-02T16:00:00Z"])
    assert done.exit_code == 0
    return done.stdout


@each_example
def test_the_policy_has_only_a_selector_and_windows(folder: Path) -> None:
    assert list(spec_of("RotationPolicy", folder)) == ["nodePoolSelector", "maintenanceWindows"]
    assert "budgets" not in spec_of("NodePool", folder).get("disruption", {})


@each_example
def test_check_has_no_finding_and_no_advice(folder: Path) -> None:
    result = json.loads(printed("check", f"-f{folder}", "--output=json"))
    assert (result["findings"], result["consolidationBudgets"]) == ([], [])


def test_the_picture_is_the_plan_of_the_fleet() -> None:
    """``make picture`` or ``NODEROTATION_REWRITE=1`` draws the picture again."""
    file = ROOT / "docs" / "plan.svg"
    picture = printed("plan", str(FLEET), "--for=15d", "--output=svg")
    if os.environ.get("NODEROTATION_REWRITE"):
        file.write_text(picture, encoding="utf-8")
    assert picture == file.read_text(encoding="utf-8")


def test_every_node_in_the_picture_is_rotated_and_would_otherwise_expire() -> None:
    plan = json.loads(printed("plan", str(FLEET), "--for=15d", "--output=json"))
    total = plan["comparison"]["total"]
    assert total["karpenterAlone"]["expired"] == total["planned"]["drains"] == 7
    assert (total["planned"]["expired"], total["planned"]["drainsInWorkingHours"]) == (0, 0)
    assert [outage["name"] for outage in plan["outages"]] == ["orders"]
