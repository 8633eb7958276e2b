"""The docs show what `history` and `report` print, and name every field and code."""

import json
import re

from click.testing import CliRunner

from noderotation.commands.main import group
from noderotation.output.history.history_data import RECORD_COLUMNS
from tests.support.checkout import ROOT

PAGE = (ROOT / "docs" / "guides/commands.md").read_text()
MEMBERS = (ROOT / "docs/reference/json.md").read_text()


def printed(words: str) -> str:
    flags = [str(ROOT / "examples" / "history"), "--at", "2026-11-03T08:00:00Z"]
    return CliRunner().invoke(group, [*words.split(), *flags], catch_exceptions=False).stdout


def test_each_example_output_is_what_its_command_prints() -> None:
    examples = re.findall(
        r"```sh\nnoderotation ((?:history|report).*)\n```\n\n```\n((?s:.*?))```", PAGE
    )
    assert len(examples) == 3
    assert [printed(words) for words, _ in examples] == [shown for _, shown in examples]


def test_every_member_and_column_is_described() -> None:
    report = json.loads(printed("report --max-age 21d --image ami-0a1b2c3d -o json"))
    gap = report["gaps"][0]
    parts = (
        report,
        report["summary"],
        report["nodes"][0],
        report["images"][0],
        gap,
        gap["periods"][0],
    )
    members = {key for part in (*parts, json.loads(printed("history -o json"))) for key in part}
    assert [
        name for name in (*members, *RECORD_COLUMNS) if not re.search(rf"`{name}(\[\])?`", MEMBERS)
    ] == []


def test_every_cause_and_gap_is_described() -> None:
    source = "".join(
        file.read_text() for file in (ROOT / "noderotation/forecast/history").glob("*.py")
    )
    codes = set(re.findall(r'(?:(?:AgeCause|Unknown|_about_nodes)\(\s*|: Final = )"(\w+)"', source))
    assert len(codes) > 10
    assert [code for code in codes if f"`{code}`" not in PAGE + MEMBERS] == []
