"""One entry in the table of reasons is enough for the hooks, the commands and the docs to explain it."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.checkout import ROOT

pytestmark = pytest.mark.long

ENTRY = """
    SOLAR_STORM = Traits(
        "SolarStorm", Topic.POOL, OnDelete.STOP, Delay.OWN, Detail.SENTENCE,
        warns=True, intended=False, timed=False, harm=None, event=Event(On.BLOCKED_POOL, "Warning"),
        meaning="a storm is raging", advice="Wait for calm.",
    )
    # fmt: on
"""
OBSERVE = """
import json

from tests.support.checkout import ROOT
from tests.support.repository.reasons_page import generate
from tests.support.forecast.dumps import node, policy, pool, run
from tests.support.rotation.decisions import decided
from tests.support.objects.scene import idle

decision = decided(idle(suspend=True))
objects = policy(suspend=True), pool(), node("a", "44h")
print(json.dumps({
    "sync": [decision.reason, *(line.warning for line in decision.reports)],
    "events": [[each.reason, each.kind, each.warning, each.note] for each in decision.events],
    "docs": generate((ROOT / "docs/reference/reasons.md").read_text()),
    **{words: run(words, *objects).stdout for words in ("status --all", "plan --all", "plan --output html")},
}))
"""


def test_the_event_the_log_the_commands_and_the_docs_follow_from_one_entry(tmp_path: Path) -> None:
    for package in ("hooks", "noderotation"):
        shutil.copytree(ROOT / package, tmp_path / package)
    table = tmp_path / "hooks/rotation/model/reasons.py"
    table.write_text(table.read_text().replace("\n    # fmt: on\n", ENTRY))
    # The check for spec.suspend stands in for a new start check.
    for path in (tmp_path / "hooks/rotation/checks").rglob("*.py"):
        path.write_text(path.read_text().replace("Reason.SUSPENDED", "Reason.SOLAR_STORM"))

    env = os.environ | {"PYTHONPATH": f"{tmp_path}{os.pathsep}{ROOT}"}
    seen = json.loads(subprocess.check_output([sys.executable, "-P", "-c", OBSERVE], env=env))

    assert seen["sync"] == ["SolarStorm", True]
    ((*event, note),) = seen["events"]
    assert event == ["SolarStorm", "NodePool", True]
    assert note.startswith("No rotation starts, because a storm is raging. ")
    assert note.endswith(". Wait for calm.")
    assert "SolarStorm" in seen["status --all"]
    assert "because a storm is raging" in seen["plan --all"]
    assert "What to do: Wait for calm." in seen["plan --all"]
    assert "A storm is raging" in seen["plan --output html"]
    assert "| `SolarStorm` | A storm is raging. Wait for calm. |" in seen["docs"]
    assert "`SolarStorm` | NodePool | Warning |" in seen["docs"]
