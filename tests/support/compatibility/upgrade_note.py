"""The fields with which the changelog's upgrade note keeps the behaviour of release 0.8.0."""

import re
import textwrap
from typing import Final

import yaml

from tests.support.checkout import ROOT
from tests.support.compatibility.clusters import Json


def _blocks() -> list[Json]:
    changelog = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
    section = changelog.partition("### To keep the old behaviour\n")[2].partition("\n#")[0]
    blocks = re.findall(r"```yaml\n(.*?) *```", section, re.DOTALL)
    return [yaml.safe_load(textwrap.dedent(block)) for block in blocks]


_BEFORE, _AFTER = _blocks()
BEFORE_THE_UPGRADE: Final = _BEFORE
AFTER_THE_UPGRADE: Final = _AFTER
