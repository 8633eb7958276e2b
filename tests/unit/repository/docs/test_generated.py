"""The generated references are current, and describe what the commands really print."""

import json
from collections.abc import Iterator
from typing import Any

import click
import pytest
from click.testing import CliRunner

from hooks.settings import OPTIONS
from noderotation.commands.main import COMMANDS, group
from tests.support.checkout import ROOT
from tests.support.repository.json_members import Member
from tests.support.repository.json_page import output_of
from tests.support.repository.pages import section
from tests.support.repository.reference import FOLDER, GENERATORS

FLAGS = (FOLDER / "flags.md").read_text()
TROUBLE = "examples/trouble --at 2026-11-02T16:00:00Z"
HISTORY = "examples/history --at 2026-11-03T08:00:00Z"
RECORDS = {"records", "incidents"}
"""The entries of these lists also have the fields of a custom resource, which its CRD describes."""


@pytest.mark.parametrize("name", GENERATORS)
def test_the_page_is_current(name: str) -> None:
    page = (FOLDER / name).read_text()
    assert GENERATORS[name](page) == page, "Run `make reference`."


def test_generating_restores_a_missing_metric_and_a_missing_alert() -> None:
    page = (FOLDER / "observability.md").read_text()
    removed = ("| `noderotation_halted` |", "| [NodeRotationHalted]")
    stale = "".join(line for line in page.splitlines(keepends=True) if not line.startswith(removed))
    assert stale.count("\n") == page.count("\n") - len(removed)
    assert GENERATORS["observability.md"](stale) == page


@pytest.mark.parametrize("name", sorted(set(COMMANDS) - {"serve"}))
def test_every_flag_of_a_command_is_described(name: str) -> None:
    command = group.get_command(click.Context(group), name)
    assert command is not None
    shared = [line for line in section(FLAGS, "Shared flags").splitlines() if f"`{name}`" in line]
    text = section(FLAGS, f"`{name}`") + "".join(shared)
    options = (
        each for each in command.params if isinstance(each, click.Option) and not each.hidden
    )
    assert [flag for option in options for flag in option.opts if flag not in text] == []


def test_every_setting_of_the_servers_is_described() -> None:
    text = section(FLAGS, "Server settings")
    assert [
        each.variable for each in OPTIONS.values() if f"| `{each.variable}` |" not in text
    ] == []
    assert "| `NODEROTATION_BIND` | `:8080`, or `:8443,:8080` with `--only eviction` |" in text


def unknown_members(value: Any, known: Member, path: str = "") -> Iterator[str]:
    """Yield the path of each member of ``value`` that the reference lacks."""
    if isinstance(value, list):
        for entry in value:
            yield from unknown_members(entry, known, path)
    # An object without members in the reference must be described as a whole.
    elif isinstance(value, dict) and (known.members or not known.description):
        for name in value.keys() - RECORDS:
            if name in known.members:
                yield from unknown_members(value[name], known.members[name], f"{path}.{name}")
            else:
                yield f"{path}.{name}"


@pytest.mark.parametrize(
    "words",
    [
        f"check {TROUBLE}",
        f"history {HISTORY}",
        f"plan {TROUBLE} --for 8d",
        f"plan {TROUBLE} --for 8d --failure-rate 0.5",
        f"plan {TROUBLE} --for 8d --namespace shop",
        f"plan {TROUBLE} --for 8d --workload shop/till",
        f"plan {TROUBLE} --for 8d --new-image --by friday",
        "plan examples/patch --rotate-image ami-0a1b2c3d --by friday",
        f"report {HISTORY} --max-age 21d --image ami-0a1b2c3d",
        f"status {TROUBLE}",
        f"suggest {TROUBLE}",
        "version",
        f"windows {TROUBLE}",
    ],
)
def test_the_reference_has_every_member_that_the_command_prints(
    words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(ROOT)
    name, *flags = words.split()
    printed = json.loads(CliRunner().invoke(group, [name, *flags, "--output", "json"]).stdout)
    assert printed
    assert sorted(set(unknown_members(printed, output_of(name)))) == []


def test_a_member_that_the_reference_lacks_is_noticed() -> None:
    printed = {"pools": [{"halt": {"since": "2026-11-02T16:00:00Z", "until": None}}]}
    assert list(unknown_members(printed, output_of("status"))) == [".pools.halt.until"]


def test_a_comment_above_a_key_describes_that_member() -> None:
    halt = output_of("status").members["pools"].members["halt"]
    assert halt.description == "Null unless the NodePool is halted."
    assert halt.members["since"].description == ""
