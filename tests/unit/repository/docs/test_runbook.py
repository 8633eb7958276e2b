"""Checks that the runbook and the monitoring guide cover every alert, and what an on-call engineer needs."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.support.repository.monitoring_files import ALERTS, DASHBOARD
from tests.support.repository.pages import PAGES, section

RUNBOOK = PAGES[Path("docs/runbook.md")]
GUIDE = PAGES[Path("docs/guides/monitoring.md")]


@pytest.mark.parametrize(
    "phrase",
    [
        "Events after an hour, so investigate older incidents with noderotation's log",
        "kubectl events --namespace default --for nodepool/POOL",
        "`FailedScheduling` Event on the placeholder Pod",
        "sets no finalizers, so if a finalizer other than Karpenter's remains, check the controller",
        "## A NodePool was deleted",
        "## Release a Node by hand",
    ],
)
def test_the_runbook_answers_the_common_questions_of_an_incident(phrase: str) -> None:
    assert phrase in " ".join(RUNBOOK.split())


def test_the_runbook_lists_events_in_chronological_order() -> None:
    commands = re.findall(r"^kubectl .*get events.*", RUNBOOK, re.MULTILINE)
    assert commands
    assert [command for command in commands if "--sort-by" not in command] == []


def test_the_guide_lists_every_alert_with_its_severity_and_its_runbook_section() -> None:
    rows = re.findall(r"^\| \[(\w+)\]\((.*?)\) \| (\w+) \|", section(GUIDE, "Alerts"), re.MULTILINE)
    assert rows == [
        (name, f"../runbook.md#{name.lower()}", rule["labels"]["severity"])
        for name, rule in ALERTS.items()
    ]


def test_the_guide_lists_every_row_of_the_dashboard() -> None:
    _header, *rows = re.findall(r"^\| (.*?) \|", section(GUIDE, "The dashboard"), re.MULTILINE)
    assert rows == [panel["title"] for panel in DASHBOARD["panels"] if panel["type"] == "row"]
