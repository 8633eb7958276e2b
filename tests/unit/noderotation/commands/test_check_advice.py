"""Tests how ``check`` explains settings without effect, unequal windows, and invalid sections."""

from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.forecast.dumps import dump, policy, pool, run


@pytest.mark.parametrize(
    ("spec", "said"),
    [
        ({"jobs": None}, "SettingIgnored: spec.jobs has no value (null)."),
        ({"prePull": {"timeout": "5m"}}, "SettingIgnored: spec.prePull sets timeout, but not"),
        ({"jobs": {}, "prePull": {"enabled": False, "timeout": "5m"}}, "No problems found."),
        ({"surge": {"successorNodePools": None}}, "SettingIgnored: spec.surge.successorNodePools"),
        ({"prePull": {}}, "No problems found."),
        ({"jobs": True}, "but is true. For example, write `jobs: {}`."),
        ({"jobs": False}, "but is false. Write `jobs: {enabled: false}`."),
        ({"safety": False}, "but is false. Remove the field."),
        ({"jobs": {"closeBefore": 0}}, "but is 0. Write 0s."),
        ({"jobs": {"closeBefore": "2d"}}, "Write 48h."),
        ({"prePull": False}, "but is false. Remove the field."),
        ({"prePull": True}, "write `prePull: {enabled: true}`."),
        ({"jobs": {"podSelector": {"app": "etl"}}}, "write `matchLabels: {app: 'etl'}`."),
        ({"jobs": {"podSelector": "app=etl"}}, "write `podSelector: {matchLabels: {team: shop}}`."),
        ({"prePull": {"imagePullSecrets": [{"name": "My_Secret"}]}}, "but is 'My_Secret'."),
        ({"prePull": {"imagePullSecrets": [{}]}}, "is missing. For example, write `imagePull"),
        ({"prePull": {"imagePullSecrets": ["ecr"]}}, "but is 'ecr'. For example, write `imagePull"),
    ],
)
def test_a_mistake_in_a_section_shows_the_value_and_the_fix(spec: Any, said: str) -> None:
    assert said in run("check --all", policy(**spec), pool()).stdout


def test_the_number_of_rotations_is_explained_for_windows_of_different_lengths() -> None:
    local = policy("02:00-05:00", "America/New_York")
    assert (
        "8 rotations can start in each window, but only 5 when daylight saving time shortens one to 2h."
        in run("check --all", local, pool()).stdout
    )
    two = policy()
    windows = two["spec"]["maintenanceWindows"]
    windows.append(windows[0] | {"days": ["Sun"], "start": "10:00", "end": "13:00"})
    assert (
        "3 to 8 rotations can start in a window, depending"
        in run("check --all", two, pool()).stdout
    )


def test_a_manifest_replaces_the_stored_policy_of_the_same_name(tmp_path: Path) -> None:
    stored = policy(minRotationChances=20) | {"metadata": {"name": "nightly", "uid": "1"}}
    (tmp_path / "dump.json").write_text(dump(stored, pool()))
    flags = ["check", str(tmp_path / "dump.json"), "-"]
    assert CliRunner().invoke(group, flags, input=dump(policy())).exit_code == 0


@pytest.mark.parametrize(
    ("spec", "said"),
    [
        ({"replicas": 2}, "The nodes will not be rotated, whatever the windows are."),
        ({"limits": {"cpu": "8"}}, "leave no room for one more node of its average size"),
    ],
)
def test_the_windows_are_not_called_sufficient_if_no_rotation_can_start(
    spec: Any, said: str
) -> None:
    full = pool(**spec) | {"status": {"resources": {"cpu": "8", "nodes": "2"}}}
    sufficient = "The maintenance windows leave enough time"
    output = run("check --all", policy(), full).output
    assert said in output
    assert sufficient not in output
    assert sufficient in run("check --all", policy(strategy="Recreate"), full).output
