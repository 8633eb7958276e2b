"""The Metacontroller that ``prerequisites/`` installs is not the first Pod to be evicted."""

from typing import Any

import yaml

from tests.support.checkout import ROOT
from tests.support.repository.manifest_files import ALL, identity, kustomization

FOLDER = ROOT / "prerequisites" / "metacontroller"


def patched_pod() -> Any:
    """Return the fields that the kustomization merges into the spec of Metacontroller's Pod."""
    patches = (one for one in kustomization(FOLDER)["patches"] if "target" not in one)
    (patch,) = (yaml.safe_load(one["patch"]) for one in patches if "StatefulSet" in one["patch"])
    return patch["spec"]["template"]["spec"]


def test_its_priority_class_is_installed_with_it_and_preempts_no_workload() -> None:
    assert "priorityclass.yaml" in kustomization(FOLDER)["resources"]
    priority = yaml.safe_load((FOLDER / "priorityclass.yaml").read_text())
    assert patched_pod()["priorityClassName"] == priority["metadata"]["name"]
    assert priority["value"] > 0
    assert priority["preemptionPolicy"] == "Never"
    # Helm would refuse to install an object that already exists.
    assert identity(priority) not in map(identity, ALL)


def test_it_has_requests_and_no_limit_that_a_large_cluster_would_exceed() -> None:
    (container,) = patched_pod()["containers"]
    assert container["resources"].keys() == {"requests"}
    assert container["resources"]["requests"].keys() == {"cpu", "memory"}
