"""The pages for developers list the same steps and annotations as the code, and link to existing files."""

from __future__ import annotations

import re

import pytest

from hooks import names
from hooks.drain.progress import TABLE as SYNCS
from hooks.rotation.reconcile import TABLE
from hooks.rotation.trust.verify.table import TABLE as VERIFICATION
from tests.support.checkout import ROOT
from tests.support.repository.pages import section

DEVELOPMENT = ROOT / "docs" / "development"


def test_the_table_of_steps_matches_the_code() -> None:
    text = section((DEVELOPMENT / "rotation.md").read_text(), "The table of steps")
    documented = re.findall(r"^\| `([a-z-]+)` \| (.*) \|$", text, re.MULTILINE)
    first_lines = [
        (row.step, (row.action.__doc__ or "").splitlines()[0])
        for part in TABLE
        for row in part.rows
    ]
    assert documented == [(name, line.replace("``", "`")) for name, line in first_lines]


def test_the_table_of_the_verification_matches_the_code() -> None:
    text = section((DEVELOPMENT / "rotation.md").read_text(), "Verification")
    documented = re.findall(r"^\| `([a-z-]+)` \| (.*) \| (.*) \|$", text, re.MULTILINE)
    rows = [
        (
            row.name,
            ", ".join(phase.value for phase in row.phases),
            (row.action.__doc__ or "").splitlines()[0].replace("``", "`"),
        )
        for row in VERIFICATION
    ]
    assert documented == rows


def test_the_page_about_the_rotation_lists_every_annotation() -> None:
    text = section((DEVELOPMENT / "rotation.md").read_text(), "The state")
    documented = {
        names.PREFIX + key if "/" not in key else key
        for cell in re.findall(
            r"^\| (?:Node|Pod|placeholder)[\w, ]* \| (.*?) \|", text, re.MULTILINE
        )
        for key in re.findall(r"`([\w./-]+)`", cell)
    }
    defined = {value for value in vars(names).values() if str(value).startswith(names.PREFIX)}
    assert documented == defined - {
        names.PREFIX,
        names.REPORTING_CONTROLLER,
        names.WORKLOAD_LABEL,
        names.AWAIT_LABEL,
        names.MOVE_IN_WINDOW,
        # These are on RotationRecords, which are no state of a rotation.
        names.OUTCOME_LABEL,
        names.ENDED_ON_LABEL,
        names.NODE_AGE,
        names.INVENTORY_CHANGE,
    } | {names.DO_NOT_DISRUPT}


def test_the_stages_of_a_deployment_sync_match_the_code() -> None:
    text = section((DEVELOPMENT / "drain.md").read_text(), "The table of a sync")
    assert re.findall(r"^\| `(\w+)` \|", text, re.MULTILINE) == [str(row.stage) for row in SYNCS]


@pytest.mark.parametrize("page", ["CONTRIBUTING.md", "SECURITY.md"])
def test_a_page_for_contributors_links_only_to_files_of_the_repository(page: str) -> None:
    targets = re.findall(r"\]\(([^)]*)\)", (ROOT / page).read_text())
    assert targets
    assert [target for target in targets if not (ROOT / target).is_file()] == []
