"""Running programs, and finding what the docs tell to type."""

import re
import subprocess
import textwrap
import tomllib
from dataclasses import dataclass
from pathlib import Path

from tests.support.checkout import ROOT

VERSION: str = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
PAGES = ["README.md", *sorted(str(one.relative_to(ROOT)) for one in ROOT.glob("docs/**/*.md"))]


class Failed(RuntimeError):
    """A program ended with an error; the message has all that it said."""


def output(*command: str | Path, given: str = "") -> str:
    """What a program prints."""
    done = subprocess.run(command, input=given, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failed(f"{command[-1]}: status {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def blocks(page: str, language: str, heading: str | None = None) -> list[str]:
    """The fenced blocks of a page, or those right below one of its headings."""
    text = (ROOT / page).read_text()
    if heading is not None:
        text = text.split(f"## {heading}\n")[1].split("\n##")[0]
    found = re.findall(rf"^ *```{language}\n(.*?)^ *```$", text, re.MULTILINE | re.DOTALL)
    return [textwrap.dedent(one) for one in found]


@dataclass(frozen=True)
class Shell:
    """A user's shell in ``folder``; ``variables`` are NAME=value."""

    folder: Path
    variables: tuple[str, ...]

    def run(self, script: str, given: str = "") -> str:
        """What the lines print; each has to succeed."""
        start = ("env", f"--chdir={self.folder}", *self.variables)
        return output(*start, "bash", "-euo", "pipefail", "-c", script, given=given)

    def follow(self, page: str, heading: str) -> str:
        """Type all that stands below a heading."""
        found = blocks(page, "sh", heading)
        assert found, heading
        return self.run("".join(found))
