"""Running the demo as a user does, in a process of its own, as fast as it goes.

Owns the command line and what is left of a run. The package is the installed one, or a copy of it.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import hooks
from noderotation.simulator.verdict.history import Change, read
from tests.support.checkout import ROOT

PROGRAM = (
    "import sys; sys.argv[0] = 'noderotation'; from noderotation.commands.main import main; main()"
)
UNTIL = (
    "import sys; sys.path.append({root!r}); "
    "from tests.support.simulator.demo.until_broken import play; play(*{promises!r})"
)
LONGEST = 600
"""Seconds that only a run takes which hangs, also on a machine that has other things to do."""
TESTED = Path(hooks.__file__).parents[1]
"""Where the package lies that the tests run against."""


@dataclass(frozen=True, slots=True)
class Ran:
    """One run that has ended."""

    status: int
    stdout: str
    stderr: str
    history: Path

    @property
    def said(self) -> Any:
        """What it printed for programs."""
        return json.loads(self.stdout)

    @property
    def messages(self) -> list[tuple[str, bool, str]]:
        """Return each printed message, unwrapped, with its time and whether it is an announcement."""
        joined = self.stdout.replace("\n" + " " * len("Sat 22:00:00 * "), " ")
        found = re.findall(r"^(\w{3} \d\d:\d\d:\d\d) ([* ]) (.*)$", joined, re.MULTILINE)
        return [(at, mark == "*", text) for at, mark, text in found]

    @property
    def changes(self) -> tuple[Change, ...]:
        """The history that it wrote."""
        return read(self.history)

    @property
    def night(self) -> list[Change]:
        """The history until the bad image arrives."""
        changes = self.changes
        update = next(c for c in changes if (c.kind, c.type) == ("KWOKNodeClass", "MODIFIED"))
        return [one for one in changes if one.revision < update.revision]


def run(
    folder: Path,
    *flags: str,
    package: Path = TESTED,
    chance: str = "0",
    until: Collection[str] = (),
) -> Ran:
    """Run it in ``folder``, which gets its history.

    ``package`` is a folder whose ``hooks`` is used; ``chance`` is Python's own seed for hashes;
    ``until`` names promises: it ends once one of them is broken.
    """
    folder.mkdir(parents=True, exist_ok=True)
    history = folder / "history.jsonl"
    program = UNTIL.format(root=str(ROOT), promises=[*until]) if until else PROGRAM
    command = [sys.executable, "-c", program, "demo", "--pace", "0", "--history", str(history)]
    done = subprocess.run(
        [*command, *flags],
        cwd=folder,
        env={
            **os.environ,
            "COLUMNS": "200",
            "PYTHONHASHSEED": chance,
            "PYTHONPATH": str(package),
        },
        capture_output=True,
        text=True,
        timeout=LONGEST,
        check=False,
    )
    return Ran(done.returncode, done.stdout, done.stderr, history)
