"""A RotationPolicy of any release is still valid, and means the same with that release's defaults."""

import json
from pathlib import Path

import pytest
import yaml
from jsonschema import Draft202012Validator
from structlog.testing import capture_logs

from tests.support.checkout import ROOT
from tests.support.compatibility.clusters import Json, merged, read
from tests.support.compatibility.old_defaults import with_defaults_of
from tests.support.compatibility.policies import meaning
from tests.support.compatibility.promise import broken
from tests.support.compatibility.releases import files
from tests.support.compatibility.rotations import idle

CRD = yaml.safe_load((ROOT / "crds" / "rotationpolicies.yaml").read_text(encoding="utf-8"))
STORED = [
    pytest.param(path.with_name("rotations.json"), one, id=f"{path.parent.name}: {name}")
    for path in files("policies.json")
    for name, one in json.loads(path.read_text(encoding="utf-8")).items()
]


@pytest.mark.long
@pytest.mark.slow_except("0.3.0: nulls", "0.3.0: sample", "0.4.0: sample", "0.5.0: sample")
@pytest.mark.parametrize(("clusters", "stored"), STORED)
def test_a_policy_means_what_it_meant(clusters: Path, stored: Json) -> None:
    with capture_logs():
        means = meaning(with_defaults_of(clusters, stored["policy"]), idle(read(clusters)))
    assert list(broken(stored["means"], means, "it")) == []


@pytest.mark.parametrize(("clusters", "stored"), STORED)
def test_the_api_server_still_takes_it(clusters: Path, stored: Json) -> None:
    del clusters
    (schema,) = (
        version["schema"]["openAPIV3Schema"]
        for version in CRD["spec"]["versions"]
        if f"noderotation.io/{version['name']}" == stored["policy"]["apiVersion"]
    )
    # The API server drops nulls, as a merge patch does.
    policy = merged({}, stored["policy"])
    assert [error.message for error in Draft202012Validator(schema).iter_errors(policy)] == []
