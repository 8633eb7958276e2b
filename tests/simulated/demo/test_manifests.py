"""The demo's cluster is one that our own checks find nothing wrong with, and is spelt as installed."""

import json
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner

from hooks import names
from noderotation.commands.main import group
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.installation import SERVICE
from noderotation.simulator.verdict.windows import is_open
from tests.support.checkout import ROOT

MANIFESTS = ROOT / "manifests"


def test_the_service_that_the_webhook_names_is_the_one_of_the_manifests() -> None:
    service = yaml.safe_load((MANIFESTS / "drain/service.yaml").read_text())
    ports = [port["port"] for port in service["spec"]["ports"]]
    namespace, name, port = SERVICE
    assert (namespace, name) == (names.NAMESPACE, service["metadata"]["name"])
    assert port in ports


def checked(tmp_path: Path, policy: Any, *flags: str) -> Any:
    """What a command for operators says about the demo's policy and pool."""
    claims = [
        {
            "apiVersion": "karpenter.sh/v1",
            "kind": "NodeClaim",
            "metadata": {
                "name": f"shop-{number}",
                "uid": str(number),
                "labels": {"karpenter.sh/nodepool": manifests.POOL},
                "creationTimestamp": (schedule.BEGIN + schedule.GROWTH[number % 4]).isoformat(),
            },
            "spec": {"expireAfter": "480h", "terminationGracePeriod": "10m"},
        }
        for number in range(manifests.SIZE)
    ]
    file = tmp_path / "demo.json"
    things = [policy, manifests.node_pool(), *claims]
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": things}))
    at = schedule.INSTALLED.isoformat()
    done = CliRunner().invoke(group, [*flags, "-f", str(file), "--at", at, "--output", "json"])
    assert done.exit_code == 0, done.output
    return json.loads(done.stdout)


@pytest.mark.parametrize(
    "policy", [manifests.policy(), manifests.surge_policy()], ids=["defaults", "faults"]
)
def test_our_own_check_finds_nothing_wrong(tmp_path: Path, policy: Any) -> None:
    found = checked(tmp_path, policy, "check")
    assert found["findings"] == []
    assert [pool["policy"] for pool in found["pools"]] == ["nightly"]


@pytest.mark.parametrize(
    ("policy", "windows"),
    [(manifests.policy(), schedule.ONE_WINDOW), (manifests.surge_policy(), schedule.WINDOWS)],
    ids=["defaults", "faults"],
)
def test_the_windows_are_those_of_the_policy(
    tmp_path: Path, policy: Any, windows: tuple[schedule.Window, ...]
) -> None:
    (told,) = checked(tmp_path, policy, "windows", "--for", "12h")["policies"]
    assert [
        schedule.Window(datetime.fromisoformat(one["start"]), datetime.fromisoformat(one["end"]))
        for one in told["occurrences"]
    ] == list(windows)
    assert all(is_open(policy, window.start) for window in windows)


def test_every_deadline_comes_soon_after_the_second_window() -> None:
    for grown in schedule.GROWTH:
        deadline = schedule.BEGIN + grown + schedule.LIFETIME
        assert timedelta(hours=2) <= deadline - schedule.WINDOWS[1].end <= timedelta(hours=5)


def test_twelve_nodes_in_three_zones() -> None:
    assert len(schedule.GROWTH) * len(manifests.WORKLOADS) == manifests.SIZE == 12
    assert len({workload.zone for workload in manifests.WORKLOADS}) == 3
