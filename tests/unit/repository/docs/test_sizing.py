"""The examples on the sizing page are what `noderotation check` prints."""

import re

from click.testing import CliRunner

from noderotation.commands.check import command as check
from tests.support.checkout import ROOT

SIZING = (ROOT / "docs" / "guides/sizing.md").read_text()


def checked(files: str) -> str:
    """Return what ``noderotation check`` prints for these manifests."""
    done = CliRunner().invoke(check, ["-f", "-", "--at", "2026-12-17T00:00:00Z"], input=files)
    return done.stdout


def test_the_example_of_what_fits_into_windows_is_what_check_says() -> None:
    (files,) = re.findall(r"^```yaml\n(apiVersion.*?)^```$", SIZING, re.MULTILINE | re.DOTALL)
    (told,) = re.findall(
        r"^```\n\$ noderotation check .*?\n(.*?)^```$", SIZING, re.MULTILINE | re.DOTALL
    )
    assert checked(files) == told


def test_the_lives_that_its_changes_lead_to_are_what_check_says() -> None:
    (files,) = re.findall(r"^```yaml\n(apiVersion.*?)^```$", SIZING, re.MULTILINE | re.DOTALL)
    changes = (
        ("expireAfter: 336h", "expireAfter: 365h"),
        ("[Tue, Thu]", "[Tue, Thu, Sat]"),
        ("spec:\n  nodePool", "spec:\n  minRotationChances: 1\n  nodePool"),
    )
    said = [
        re.findall(
            r"^  Nodes live (\w+) on average",
            checked(files.replace(*change)),
            re.MULTILINE,
        )
        for change in changes
    ]
    told = re.findall(r"^\| .+? \| (\d+d\w*) \|", SIZING, re.MULTILINE)
    assert said == [[age] for age in told]
