"""The pages for developers list the same annotations as the code, and link to existing files."""

import re

import pytest

from hooks import names
from tests.support.checkout import ROOT
from tests.support.repository.pages import section

DEVELOPMENT = ROOT / "docs" / "development"


def test_the_page_about_the_state_lists_every_annotation() -> None:
    text = section((DEVELOPMENT / "promises.md").read_text(), "The state")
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
    } | {names.DO_NOT_DISRUPT, names.DETACHED}


@pytest.mark.parametrize("page", ["CONTRIBUTING.md", "SECURITY.md"])
def test_a_page_for_contributors_links_only_to_files_of_the_repository(page: str) -> None:
    targets = re.findall(r"\]\(([^)#]*)[^)]*\)", (ROOT / page).read_text())
    assert targets
    assert [target for target in targets if not (ROOT / target).is_file()] == []
