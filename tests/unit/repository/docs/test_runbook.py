"""Checks that the runbook covers what an on-call engineer needs."""

import re
from pathlib import Path

import pytest

from tests.support.repository.monitoring_files import ALERTS
from tests.support.repository.pages import PAGES

RUNBOOK = PAGES[Path("docs/runbook.md")]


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


def test_the_runbook_counts_the_alerts_that_have_no_nodepool() -> None:
    texts = (" ".join(rule["annotations"].values()) for rule in ALERTS.values())
    assert sum("$labels.nodepool" not in text for text in texts) == 4
    assert "The four alerts that concern no single NodePool" in " ".join(RUNBOOK.split())
