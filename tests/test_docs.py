"""The documents say what the code does, where a machine can tell."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from hooks import names
from hooks.cli.check import command as check
from hooks.drain.progress import TABLE as SYNCS
from hooks.drain.reasons import Answer, Outcome, Reason
from hooks.drain.verdict import TABLE as EVICTIONS
from hooks.rotation.model.codes import Code, ObjectCode
from hooks.rotation.reconcile import TABLE
from hooks.rotation.reports.ready_condition import ReadyReason
from hooks.rotation.reports.status import Phase
from hooks.settings import OPTIONS
from hooks.telemetry import drainlog
from tests.manifest_files import SYSTEM, the
from tests.protocol.policies import crd, schema

ROOT = Path(__file__).parent.parent


PAGES = {
    path.relative_to(ROOT): path.read_text()
    for path in (ROOT / "README.md", ROOT / "CHANGELOG.md", *(ROOT / "docs").rglob("*.md"))
}
DEVELOPMENT = ROOT / "docs" / "development"


def section(text: str, heading: str) -> str:
    """What stands below a heading, up to the next one of its level."""
    return text.split(f"\n## {heading}\n")[1].split("\n## ", maxsplit=1)[0]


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


def fields(part: dict[str, Any], where: str = "") -> Iterator[tuple[str, Any]]:
    """The fields of a policy that the page tells one by one, and their defaults."""
    for name, inner in part["properties"].items():
        if "properties" in inner and name not in {"nodePoolSelector", "operatorManagedBudgets"}:
            yield from fields(inner, f"{where}{name}.")
        else:
            yield where + name, inner.get("default")


def test_the_page_about_policies_tells_every_field_and_its_default() -> None:
    text = section((ROOT / "docs" / "policy.md").read_text(), "Fields")
    stated = re.findall(r"^\| `([\w.]+)` \| (.*?) \| ", text, re.MULTILINE)
    known = dict(fields(schema()["properties"]["spec"]))
    assert {name for name, _ in stated} == known.keys()
    for name, told in stated:
        given = known[name]
        if given is not None:
            shown = given if isinstance(given, list) else [json.dumps(given).strip('"')]
            assert re.findall(r"`(.+?)`", told) == shown, name


def test_the_page_about_the_status_tells_every_field_reason_and_phase() -> None:
    text = (ROOT / "docs" / "status.md").read_text()
    told = set(re.findall(r"`([A-Za-z.\[\]]+)`", text))
    status = schema()["properties"]["status"]["properties"]
    fields = {*status, *(f"pools[].{name}" for name in status["pools"]["items"]["properties"])}
    assert fields - told == {"conditions", "pools[].name"}
    assert {*ReadyReason, *Phase} <= told
    (version,) = crd()["spec"]["versions"]
    columns = [column["name"].upper() for column in version["additionalPrinterColumns"]]
    (heading,) = re.findall(r"^NAME +(.*)$", text, re.MULTILINE)
    assert re.split(r" {2,}", heading) == columns


DRAIN = (ROOT / "docs" / "drain.md").read_text()
COMMANDS = (ROOT / "docs" / "commands.md").read_text()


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


def test_that_page_tells_the_settings_of_the_config_map_and_their_defaults() -> None:
    told = dict(re.findall(r"^\| `(\w+)` \| (?:`(\w+)`|empty) \|", DRAIN, re.MULTILINE))
    assert told == the("ConfigMap", SYSTEM, "noderotation-drain")["data"]


def test_the_denial_that_it_shows_is_the_webhook_s() -> None:
    assert f'admission webhook "{names.WEBHOOK}" denied the request' in DRAIN


def test_the_docs_tell_every_finding() -> None:
    told = re.findall(r"^\| `(\w+)` \| (?:fatal|warning) \|", COMMANDS, re.MULTILINE)
    assert told == [*ObjectCode, *(code for code in Code if code not in names.EVENTS)]


SIZING = (ROOT / "docs" / "sizing.md").read_text()


def checked(files: str) -> str:
    """What ``noderotation check`` says of these objects."""
    done = CliRunner().invoke(check, ["-f", "-", "--at", "2026-12-17T00:00:00Z"], input=files)
    return done.stdout


def test_the_example_of_what_fits_into_windows_is_what_check_says() -> None:
    (files,) = re.findall(r"^```yaml\n(.*?)^```$", SIZING, re.MULTILINE | re.DOTALL)
    (told,) = re.findall(
        r"^```\n\$ noderotation check .*?\n(.*?)^```$", SIZING, re.MULTILINE | re.DOTALL
    )
    assert checked(files) == told


def test_the_ages_that_its_changes_lead_to_are_what_check_says() -> None:
    (files,) = re.findall(r"^```yaml\n(.*?)^```$", SIZING, re.MULTILINE | re.DOTALL)
    changes = (
        ("expireAfter: 336h", "expireAfter: 408h"),
        ("[Tue, Thu]", "[Tue, Thu, Sat]"),
        ("Period: 24h", "Period: 1h"),
        ("spec:\n  nodePool", "spec:\n  minRotationChances: 1\n  nodePool"),
    )
    said = [re.findall(r" A (\w+),", checked(files.replace(*change))) for change in changes]
    told = re.findall(r"^\| .+? \| (\d+d\w+) \|", SIZING, re.MULTILINE)
    assert said == [[age] for age in told]


def test_every_variable_that_the_docs_name_is_one_of_serve() -> None:
    texts = [text for path, text in PAGES.items() if "development" not in path.parts]
    named = {name for text in texts for name in re.findall(r"\bNODEROTATION_[A-Z_]*[A-Z]", text)}
    assert named <= {option.variable for option in OPTIONS}


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_the_links_of_a_page_lead_somewhere(page: Path) -> None:
    for target, anchor in re.findall(r"\]\(((?!\w+:)[^)#\s]*)(?:#([\w-]+))?\)", PAGES[page]):
        there = (ROOT / page.parent / target).resolve() if target else ROOT / page
        assert there.exists(), target
        assert not anchor or anchor in anchors(there.read_text()), (target, anchor)


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_the_files_that_a_page_names_are_there(page: Path) -> None:
    """A newcomer looks for them; names with a placeholder in them are left out."""
    folders = "benchmarks|charts|crds|docs|examples|forecast|hooks|manifests|simulator|tests"
    for name in re.findall(rf"`((?:{folders})/[\w./-]*)(?:`|::)", PAGES[page]):
        assert (ROOT / name).exists(), name


def test_the_readme_links_every_page_for_users() -> None:
    linked = set(re.findall(r"\]\((docs/[\w-]+\.md)", PAGES[Path("README.md")]))
    assert linked == {str(page) for page in PAGES if page.parent == Path("docs")}


def test_no_page_tells_of_how_it_came_about() -> None:
    for page, text in PAGES.items():
        assert not re.findall(r"design[/]|[Ss]eeds? \d|[Ii]ssue #?\d", text), page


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


def anchors(text: str) -> set[str]:
    """The anchors that a page's headings get."""
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {
        re.sub(r"[^\w -]", "", heading.replace("`", "")).lower().replace(" ", "-")
        for heading in headings
    }
