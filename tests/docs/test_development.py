"""The pages for developers list the same steps and annotations as the code."""

from __future__ import annotations

import re

from hooks import names
from hooks.drain.progress import TABLE as SYNCS
from hooks.rotation.reconcile import TABLE
from tests.docs.pages import ROOT, section

DEVELOPMENT = ROOT / "docs" / "development"


def test_the_table_of_steps_is_the_table_of_the_code() -> None:
    text = section((DEVELOPMENT / "rotation.md").read_text(), "The table of steps")
    told = re.findall(r"^\| `([a-z-]+)` \| (.*) \|$", text, re.MULTILINE)
    first_lines = [
        (row.step, (row.action.__doc__ or "").splitlines()[0])
        for part in TABLE
        for row in part.rows
    ]
    assert told == [(name, line.replace("``", "`")) for name, line in first_lines]


def test_the_page_about_the_rotation_tells_every_annotation() -> None:
    text = section((DEVELOPMENT / "rotation.md").read_text(), "The state")
    told = {
        names.PREFIX + key if "/" not in key else key
        for cell in re.findall(r"^\| (?:Node|placeholder)[\w, ]* \| (.*?) \|", text, re.MULTILINE)
        for key in re.findall(r"`([\w./-]+)`", cell)
    }
    ours = {value for value in vars(names).values() if str(value).startswith(names.PREFIX)}
    assert told == ours - {names.PREFIX, names.REPORTING_CONTROLLER, names.WORKLOAD_LABEL} | {
        names.DO_NOT_DISRUPT
    }


def test_the_table_of_a_drain_s_sync_is_the_table_of_the_code() -> None:
    text = section((DEVELOPMENT / "drain.md").read_text(), "The table of a sync")
    assert re.findall(r"^\| `(\w+)` \|", text, re.MULTILINE) == [str(row.stage) for row in SYNCS]
