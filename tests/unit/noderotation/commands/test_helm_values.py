"""The commands read the RotationPolicies in Helm values."""

import json
from pathlib import Path

import pytest
import yaml

from noderotation.inputs.check_inputs import read_inputs
from noderotation.inputs.source import Source
from tests.support.forecast.dumps import Object, node, policy, pool, run

VALUES = {"replicas": 2, "policies": {"nightly": policy()["spec"]}}
CLUSTER = (pool(), node("a", "30h"))


def saved(folder: Path, *contents: Object) -> tuple[str, ...]:
    files = [folder / f"values-{n}.yaml" for n in range(len(contents))]
    for file, content in zip(files, contents, strict=True):
        file.write_text(json.dumps(content))
    return tuple(map(str, files))


@pytest.mark.parametrize("command", ["check", "windows", "plan --for 2d", "status"])
def test_values_give_the_same_answer_as_the_manifest(command: str, tmp_path: Path) -> None:
    (file,) = saved(tmp_path, VALUES)
    assert run(f"{command} {file}", *CLUSTER).output == run(command, policy(), *CLUSTER).output


@pytest.mark.parametrize(
    "content",
    [
        VALUES,
        {"alias": VALUES},
        {"kind": "HelmRelease", "spec": {"values": VALUES}},
        {"kind": "Application", "spec": {"source": {"helm": {"valuesObject": VALUES}}}},
        {
            "kind": "Application",
            "spec": {"sources": [{"helm": {"values": yaml.safe_dump(VALUES)}}]},
        },
    ],
)
def test_values_are_found_beside_those_of_another_chart(content: Object, tmp_path: Path) -> None:
    ours, _ = saved(tmp_path, content, {"policies": {"other": {"action": "Audit"}}})
    for path in (ours, str(tmp_path)):
        assert [each.name for each in read_inputs(Source((path,))).policies] == ["nightly"]


def test_named_values_are_merged(tmp_path: Path) -> None:
    files = saved(tmp_path, {"suspend": True}, VALUES, {"policies": {"nightly": {"dryRun": True}}})
    merged = read_inputs(Source(files))
    assert merged.suspended
    assert merged.policies == read_inputs(Source(saved(tmp_path, policy(dryRun=True)))).policies


@pytest.mark.parametrize(
    ("content", "status", "message"),
    [
        ({"policies": {}}, 2, "have no entry under `policies`"),
        ({"policies": ["nightly"]}, 2, "write a map from each policy's name"),
        ({"polices": {}}, 2, "Helm values that have `policies`"),
        ({"policies": {"nightly": {"nodePoolSelector": {}}}}, 1, "maintenanceWindows"),
    ],
)
def test_bad_values_are_explained(
    content: Object, status: int, message: str, tmp_path: Path
) -> None:
    result = run(f"check {saved(tmp_path, content)[0]}", *CLUSTER)
    assert result.exit_code == status
    assert message in result.output
