"""The program as its users call it."""

import json
from typing import Any

from click.testing import CliRunner

from noderotation.commands import main


def says(*words: str, given: str = "") -> Any:
    """What it prints for programs."""
    done = CliRunner().invoke(main.group, [*words, "--output", "json"], input=given)
    return json.loads(done.stdout)
