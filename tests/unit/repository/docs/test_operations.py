"""The commands of the guide to stopping rotations do what the guide says."""

import json
import re
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from noderotation.commands.main import group
from noderotation.inputs.forecast_source import read_snapshot
from noderotation.inputs.source import Source
from tests.support.checkout import ROOT
from tests.support.forecast.dumps import EXAMPLE, dump
from tests.support.forecast.served import invoke_on, serving

PAGE = (ROOT / "docs" / "operate.md").read_text()
PAUSE, CANCEL = re.findall(r"```sh\nnoderotation (.*)\n```", PAGE)
(PLAN,) = re.findall(r"`noderotation (plan --context .*?)`", PAGE)
CLUSTER = Source((str(EXAMPLE),))


def test_the_pause_prints_what_is_shown_and_can_be_cancelled(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = read_snapshot(CLUSTER)[0].newest
    monkeypatch.setattr("noderotation.commands.pause.parse_at_flag", lambda _: now)
    with serving(each.value for each in CLUSTER.documents(print)) as server:
        printed = invoke_on(server, tmp_path, PAUSE).stdout
        (shown,) = re.findall(r"```\n(Paused .*?)```", PAGE, re.DOTALL)
        assert printed.startswith(shown)
        assert invoke_on(server, tmp_path, CANCEL).stdout.startswith("Ended the pause of")


def test_no_node_is_rotated_in_the_holiday(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (policy,) = re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL)
    start, end = re.findall(r'"(2026-.*?)"', policy)
    monkeypatch.chdir(tmp_path)
    Path("dump.json").write_text(dump(*(each.value for each in CLUSTER.documents(print))))
    shop, _ = yaml.safe_load_all((EXAMPLE / "policies.yaml").read_text())
    shop["spec"] |= yaml.safe_load(policy)["spec"]
    Path("policy.yaml").write_text(yaml.safe_dump(shop))
    words = PLAN.replace("--context CONTEXT", "dump.json").split()
    plan = json.loads(CliRunner().invoke(group, [*words, "-o", "json"]).stdout)
    starts = [each["start"] for each in plan["rotations"] if each["nodePool"] == "shop"]
    assert min(starts) < start < end < max(starts)
    assert [at for at in starts if start <= at < end] == []
