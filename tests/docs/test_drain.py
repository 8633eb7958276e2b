"""The page about the graceful drain lists the same decisions and settings as the code."""

from __future__ import annotations

import re

from hooks import names
from hooks.drain.reasons import Answer, Outcome, Reason
from hooks.drain.verdict import TABLE as EVICTIONS
from tests.docs.pages import ROOT
from tests.manifest_files import SYSTEM, the

DRAIN = (ROOT / "docs" / "drain.md").read_text()


def told_of_evictions() -> list[tuple[str, str]]:
    """Answer and reason of each row of the tables about evictions."""
    found = re.findall(r"^\| (?:\*\*)?(allow|deny)(?:\*\*)? \| `(\w+)` \| \S", DRAIN, re.MULTILINE)
    return [(answer, reason) for answer, reason in found]


def test_the_decision_table_of_the_page_about_the_drain_is_the_table_of_the_code() -> None:
    held = [(str(row.answer), str(row.reason)) for row in EVICTIONS]
    assert told_of_evictions()[: len(held)] == held


def test_that_page_tells_every_reason_and_faults_of_ours_never_deny() -> None:
    told = told_of_evictions()
    assert {reason for _, reason in told} == {*Reason}
    beside = told[len(EVICTIONS) :]
    assert [reason for _, reason in beside] == [*Reason][-len(beside) :]
    assert {answer for answer, _ in beside} == {Answer.ALLOW}


def test_that_page_tells_every_annotation_and_every_event_of_the_drain() -> None:
    keys = {value for value in vars(names).values() if str(value).startswith(names.DRAIN_PREFIX)}
    annotations = set(
        re.findall(r"^\| `(graceful-drain\.stonal\.com/\S+)` \|", DRAIN, re.MULTILINE)
    )
    assert annotations == keys - {names.DRAIN_PREFIX}
    events = dict(re.findall(r"^\| `(GracefulDrain\w+)` \| (\w+) \|", DRAIN, re.MULTILINE))
    assert events == names.DRAIN_EVENTS


def test_that_page_tells_every_outcome_of_a_rollout() -> None:
    told = re.findall(r"^\| `([a-z-]+)` \| [^`|]", DRAIN, re.MULTILINE)
    assert told == [*Outcome]


def test_that_page_tells_the_settings_of_the_config_map_and_their_defaults() -> None:
    told = dict(re.findall(r"^\| `(\w+)` \| (?:`(\w+)`|empty) \|", DRAIN, re.MULTILINE))
    assert told == the("ConfigMap", SYSTEM, "noderotation-drain")["data"]


def test_the_denial_that_it_shows_is_the_webhook_s() -> None:
    assert f'admission webhook "{names.WEBHOOK}" denied the request' in DRAIN
