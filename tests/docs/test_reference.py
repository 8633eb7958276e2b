"""The reference pages and the runbook cover what the software can report."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from hooks import names
from hooks.drain.reasons import Outcome
from hooks.rotation.model.codes import Code, ObjectCode
from hooks.telemetry import drainlog
from tests.docs.pages import PAGES, ROOT

COMMANDS = (ROOT / "docs" / "commands.md").read_text()


def test_the_docs_tell_every_log_line_of_the_drain_and_its_level() -> None:
    text = (ROOT / "docs" / "observability.md").read_text()
    section = text.split("\n## Log lines of the graceful drain\n")[1].split("\n## ")[0]
    found = re.findall(r"^\| `([a-z ]+)` \| (.*?) \|", section, re.MULTILINE)
    told = {event: set(re.findall("info|warning", levels)) for event, levels in found}
    other = {"tracking cleared", "rollout started", "annotation unusable"}
    assert (
        told.keys()
        == {*drainlog.EVICTION_LOG_EVENTS.values(), *drainlog.OUTCOME_LOG_EVENTS.values()} | other
    )
    for outcome in Outcome:
        event = drainlog.OUTCOME_LOG_EVENTS.get(outcome, "tracking cleared")
        assert ("warning" if outcome in drainlog.WARNING_OUTCOMES else "info") in told[event]


def test_the_docs_tell_every_finding() -> None:
    told = re.findall(r"^\| `(\w+)` \| (?:fatal|warning) \|", COMMANDS, re.MULTILINE)
    assert told == [*ObjectCode, *(code for code in Code if code not in names.EVENTS)]


@pytest.mark.parametrize(
    ("page", "said"),
    [
        ("observability", "forgets an Event after an hour"),
        ("runbook", "For anything older ask the log"),
        ("runbook", "kubectl events --namespace default --for nodepool/POOL"),
        ("runbook", "`FailedScheduling` Event on the placeholder Pod"),
        ("runbook", "No finalizer is ours"),
        ("runbook", "## A NodePool was deleted"),
        ("runbook", "## Taking marks off by hand"),
        ("drain", "the successor may come up on the node that is drained"),
        ("drain", "| a spot interruption |"),
    ],
)
def test_what_somebody_on_call_looks_for_is_said(page: str, said: str) -> None:
    assert said in " ".join(PAGES[Path("docs", f"{page}.md")].split())


def test_the_runbook_lists_events_in_the_order_of_time() -> None:
    commands = re.findall(r"^kubectl .*get events.*", PAGES[Path("docs/runbook.md")], re.MULTILINE)
    assert commands
    assert [command for command in commands if "--sort-by" not in command] == []
