"""The program as its users call it."""

import json
from typing import Any

import click
from click.testing import CliRunner

from noderotation.commands import main


def group() -> click.Group:
    """The command with all its subcommands."""
    return main.group


def status(*words: str, given: str = "") -> int:
    """Its exit status."""
    return CliRunner().invoke(group(), [*words], input=given).exit_code


def says(*words: str, given: str = "") -> Any:
    """What it prints for programs."""
    done = CliRunner().invoke(group(), [*words, "--output", "json"], input=given)
    return json.loads(done.stdout)
