"""The five pages that every user reads stay short, and explain their terms."""

import re
from pathlib import Path

import pytest
import yaml

from tests.support.checkout import ROOT
from tests.support.forecast.served import invoke_on, serving
from tests.support.repository.monitoring_files import ALERTS, RUNBOOK
from tests.support.repository.pages import PAGES

EVALUATE, LIMITS = PAGES[Path("docs/evaluate.md")].split("\n## Known limits\n")
"""The index gives the limits a reading time of their own."""
FOUR_PAGES = EVALUATE + "".join(
    PAGES[Path(f"docs/{name}.md")] for name in ("install", "how-it-works", "operate")
)
COMMANDS = re.findall(
    r"(?m)(?:^ *|`)noderotation (?!.*CONTEXT)([^`#\n]+?) *(?:[`#]|$)",
    "\n".join(re.findall(r"(?s)```sh.*?```|`noderotation .*?`", FOUR_PAGES)),
)
"""The arguments of each command, except the one that needs a file, which test_operations.py runs."""
WORDS_PER_MINUTE = 205
TERMS = "placeholder|successor|canary|soak|reserve|overdue|last chance|graceful drain|exclusion|halt|hold"


def count_words(text: str) -> int:
    """Count the words of prose and commands, but not the bars of tables."""
    return sum(1 for word in text.split() if re.search(r"\w", word))


def test_the_five_pages_take_twenty_minutes() -> None:
    critical = [name for name, rule in ALERTS.items() if rule["labels"]["severity"] == "critical"]
    sections = [RUNBOOK.split(f"## {name}\n")[1].split("\n##")[0] for name in critical]
    assert count_words(FOUR_PAGES) <= 2500
    assert count_words(FOUR_PAGES + "".join(sections)) <= 20 * WORDS_PER_MINUTE


def test_the_limits_take_four_minutes() -> None:
    assert count_words(LIMITS) <= 4 * WORDS_PER_MINUTE


@pytest.mark.parametrize("term", TERMS.split("|"))
def test_the_first_use_of_a_term_is_its_definition(term: str) -> None:
    prose = " ".join(re.sub(r"(?m)^#.*", "", FOUR_PAGES).split())
    after_first_use = re.split(rf"\b{term}", prose, maxsplit=1)[1]
    # A definition has the term in italics, or as the bold title of a paragraph.
    assert after_first_use.startswith(("*", ".**"))


def test_the_pages_need_no_term_that_only_the_reference_explains() -> None:
    assert re.findall(r"\b(?:scout|lane|revision|freeze|hook server|proven)", FOUR_PAGES) == []


@pytest.mark.parametrize("command", sorted(set(COMMANDS)))
def test_the_program_accepts_each_command(command: str, tmp_path: Path) -> None:
    words = (
        command.replace("NAME", "api-t9w3c")
        .replace("--now", "--now --yes")
        .replace("--apply", "--apply --yes")
    )
    objects = yaml.safe_load_all((ROOT / "examples/patch/cluster.yaml").read_text())
    with serving(objects) as server:
        result = invoke_on(server, tmp_path, words)
    # Status 1 or 3 is a finding about this cluster, which has a blocked node and no installation.
    assert result.exit_code != 2, result.output
    assert result.output
