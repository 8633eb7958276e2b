"""The commands of the guide to security patches work in the order given."""

import re
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.checkout import ROOT
from tests.support.forecast.served import serving
from tests.support.repository.pages import section


def test_the_commands_of_the_guide(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)
    monkeypatch.setenv("COLUMNS", "80")
    page = section(Path("docs/guides/karpenter.md").read_text(), "Roll out a security patch")
    with serving(yaml.safe_load_all(Path("examples/patch/cluster.yaml").read_text())) as server:
        flags = ["--kubeconfig", kubeconfig(tmp_path, server.url, {})]
        commands = re.findall(r"^noderotation (.*)", page, re.MULTILINE)
        results = [CliRunner().invoke(group, [*each.split(), *flags]) for each in commands]
    assert [each.exit_code for each in results] == [1, 0, 0, 0, 1]
    plan, rotate, status, cancel, report = (each.stdout for each in results)
    (shown,) = (block for block in page.split("```")[1::2] if block.startswith("\n"))
    assert plan.startswith(shown.lstrip())
    assert "Requested the rotation of 4 nodes" in rotate
    assert "Requested rotations: 4 nodes left" in status
    assert "Cancelled the requests for 4 nodes" in cancel
    assert "api-x7k2p" in report
