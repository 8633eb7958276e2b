"""The example output on the page about the plan is what the commands print."""

import re

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.checkout import ROOT
from tests.support.repository.pages import section

PAGE = (ROOT / "docs/guides/forecast.md").read_text()


def test_every_line_of_example_output_is_printed() -> None:
    fleet = [str(ROOT / "examples" / "trouble"), "--at", "2026-11-02T16:00:00Z"]
    commands = (["plan", *fleet, "--for", "8d", "--all"], ["status", "-f", *fleet])
    printed = {
        line for words in commands for line in CliRunner().invoke(group, words).stdout.splitlines()
    }
    blocks = PAGE.split("\n## Every node\n")[1].split("```")[1::2]
    shown = [line for block in blocks if block.startswith("\n") for line in block.splitlines()]
    assert len(shown) >= 20
    assert [line for line in shown if line not in printed] == []


def test_each_example_answer_is_printed_by_the_command_above_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    page = section(PAGE, "Ask the plan a question")
    examples = re.findall(r"```sh\nnoderotation (.*)\n```\n\n```\n((?:.*\n)+?)```", page)
    assert len(examples) == 6
    for command, shown in examples:
        words = [str(ROOT / w) if w.startswith("examples/") else w for w in command.split()]
        assert shown in CliRunner().invoke(group, [*words, "--at", "2026-11-02T16:00:00Z"]).stdout
