"""The flags for the output format and for times mean the same in every command."""

import json

import click
import pytest
from click.testing import CliRunner

from noderotation.commands.main import COMMANDS, group
from noderotation.inputs.times import parse_time_flag
from tests.support.forecast.dumps import dump, node, policy, pool, run


@pytest.mark.parametrize("name", COMMANDS)
def test_every_output_flag_has_the_short_form(name: str) -> None:
    command = group.get_command(click.Context(group), name)
    assert command is not None
    assert all("-o" in flag.opts for flag in command.params if "--output" in flag.opts)


@pytest.mark.parametrize("flag", ["-o json", "-ojson", "-o=json", "--output=json"])
def test_the_format_is_written_as_with_kubectl(flag: str) -> None:
    assert json.loads(run(f"windows {flag}", policy()).stdout)["policies"]


@pytest.mark.parametrize(
    ("text", "utc"),
    [
        ("2026-12-28", "2026-12-28T00:00:00"),
        ("2026-12-28T03:15", "2026-12-28T03:15:00"),
        ("2026-12-28 3:15", "2026-12-28T03:15:00"),
        ("2026-12-28 03:15:20 UTC", "2026-12-28T03:15:20"),
        ("2026-12-28t03:15:20.5z", "2026-12-28T03:15:20.500000"),
        ("2026-12-28T03:15+01:00", "2026-12-28T02:15:00"),
        ("2026-12-28 03:15:00 -0530", "2026-12-28T08:45:00"),
    ],
)
def test_short_forms_of_a_time(text: str, utc: str) -> None:
    assert parse_time_flag(text, "--at").isoformat() == f"{utc}+00:00"


@pytest.mark.parametrize(
    "text", ["03:15", "2026-12-28T25:00", "2026-12-28 03:15 CET", "28.12.2026"]
)
def test_a_refused_time_is_shown_with_an_example(text: str) -> None:
    with pytest.raises(click.BadParameter, match=f"'{text}' is not .* such as 2026-11-29"):
        parse_time_flag(text, "--at")


@pytest.mark.parametrize(
    ("at", "note"),
    [
        (
            "2026-12-28",
            "note: --at 2026-12-28 has no time zone, so it means 2026-12-28T00:00:00Z (UTC).\n",
        ),
        ("2026-12-28T00:00Z", ""),
    ],
)
def test_a_note_shows_how_a_time_without_a_zone_is_read(at: str, note: str) -> None:
    flags = ["plan", "-", "--at", at, "-o", "json"]
    done = CliRunner().invoke(group, flags, input=dump(policy(), pool(), node("a", "9h")))
    assert (json.loads(done.stdout)["at"], done.stderr) == ("2026-12-28T00:00:00Z", note)
