"""The examples that a new user meets first have the recommended set-up."""

from __future__ import annotations

import json
from pathlib import Path

import yaml
from click.testing import CliRunner

from forecast.recommended import DRIFT_BUDGET
from noderotation.commands.main import group
from tests.support.recommended import RECOMMENDED_SPEC, settings_of

EXAMPLES = Path(__file__).parents[1] / "examples"
POLICY = EXAMPLES / "policy.yaml"
NODEPOOL = EXAMPLES / "nodepool.yaml"


def hours(duration: str) -> int:
    return int(duration.removesuffix("h"))


def test_the_policy_and_its_nodepool_have_the_recommended_settings() -> None:
    policy = yaml.safe_load(POLICY.read_text(encoding="utf-8"))["spec"]
    pool = yaml.safe_load(NODEPOOL.read_text(encoding="utf-8"))["spec"]
    assert settings_of(policy) == RECOMMENDED_SPEC
    assert DRIFT_BUDGET in pool["disruption"]["budgets"]
    assert hours(pool["template"]["spec"]["expireAfter"]) - hours(policy["maxAge"]) == 7 * 24


def test_check_has_no_finding_and_no_advice_for_them() -> None:
    done = CliRunner().invoke(group, ["check", f"-f{POLICY}", f"-f{NODEPOOL}", "--output=json"])
    result = json.loads(done.stdout)
    assert (done.exit_code, result["findings"], result["consolidationBudgets"]) == (0, [], [])
