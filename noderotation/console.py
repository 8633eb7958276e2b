"""Print results and notes, and define the error for invalid input."""

from __future__ import annotations

import json
from collections.abc import Mapping

import click


class InputError(click.ClickException):
    """An input file cannot be opened or is invalid. The command exits with status 2, as for a usage error."""

    exit_code = 2


def print_note(text: str) -> None:
    """Print a note for the user on standard error."""
    click.echo(f"note: {text}", err=True)


def print_result(output: str, result: Mapping[str, object], text: str) -> None:
    """Print ``result`` as JSON if ``output`` is "json", and otherwise print the human-readable ``text``."""
    click.echo(json.dumps(result, indent=2) if output == "json" else text)
