"""Tests the check of ``noderotation doctor`` that reads the descheduler's policy."""

import json
from typing import Any

import pytest
import yaml

from tests.support.api.standin import Reply, Seen, StandIn, status_of
from tests.support.checkout import ROOT
from tests.support.commands.running import Run

PLUGIN = "RemovePodsViolatingNodeTaints"
CLOSED, CORDON = "noderotation.io/closed", "node.kubernetes.io/unschedulable"
GUIDE = ROOT / "docs/guides/karpenter.md"


def policy(*, enabled: str = PLUGIN, **arguments: object) -> str:
    profile = {
        "pluginConfig": [{"name": PLUGIN, "args": arguments or None}],
        "plugins": {"deschedule": {"enabled": [enabled]}},
    }
    return yaml.safe_dump({"kind": "DeschedulerPolicy", "profiles": [profile]})


def checked(run: Run, server: StandIn, data: dict[str, str]) -> list[Any]:
    def respond(seen: Seen) -> Reply:
        if seen.path == "/version":
            return Reply(200, {"gitVersion": "v1.33.1"})
        if seen.path == "/api/v1/configmaps":
            metadata = {"namespace": "kube-system", "name": "descheduler"}
            return Reply(200, {"items": [{"metadata": metadata, "data": data}]})
        return status_of(404, "NotFound")

    server.rules.append(respond)
    output = json.loads(run("doctor", "--output=json", "--wait=0").stdout)
    return [one for one in output["checks"] if one["check"] == "descheduler"]


@pytest.mark.parametrize(
    ("text", "status"),
    [
        (policy(), "warning"),
        (policy(excludedTaints=[CLOSED]), "warning"),
        (policy(includedTaints=[CORDON]), "warning"),
        (yaml.safe_dump({"strategies": {PLUGIN: {"enabled": True}}}), "warning"),
        (policy(excludedTaints=[CLOSED, CORDON]), "passed"),
        (policy(includedTaints=["example.com/other"]), "passed"),
        (policy(enabled="RemoveFailedPods"), "passed"),
        ("profiles: [3]", "notChecked"),
        ("{", "notChecked"),
        ("", "notChecked"),
    ],
)
def test_the_policy_must_exclude_both_taints(
    run: Run, server: StandIn, text: str, status: str
) -> None:
    (found,) = checked(run, server, {"policy.yaml": text})
    assert found["status"] == status


def test_the_fix_is_the_one_in_the_guide(run: Run, server: StandIn) -> None:
    (found,) = checked(run, server, {"policy.yaml": policy()})
    setting = f"excludedTaints: [{CLOSED}, {CORDON}]"
    assert "kube-system/descheduler" in found["message"]
    assert setting in found["fix"]
    assert setting in GUIDE.read_text()


def test_a_cluster_without_a_descheduler_gets_no_line(run: Run, server: StandIn) -> None:
    assert checked(run, server, {}) == []
