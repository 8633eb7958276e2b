"""Every page installs the same product: the chart without values, and a policy with only windows."""

import re

import pytest
import yaml

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from tests.support.real.shipped.shell import blocks
from tests.support.repository.pages import PAGES

OPTIONS = "docs/guides/install-options.md"
MINIMAL = {"nodePoolSelector", "maintenanceWindows"}


@pytest.mark.parametrize("page", ["README.md", "docs/install.md"])
def test_the_chart_is_installed_without_values(page: str) -> None:
    commands = "".join(blocks(page, "sh")).replace("\\\n", "")
    build, install, apply = commands[commands.index("make cli image") :].splitlines()[:3]
    assert build.startswith("make cli image push")
    assert install == "helm install noderotation build/chart --namespace kube-system --wait"
    assert apply.startswith("kubectl apply -f ")


@pytest.mark.parametrize("page", ["docs/install.md", "docs/guides/production.md"])
def test_the_policy_of_a_page_has_only_a_selector_and_windows(page: str) -> None:
    (written,) = (block for block in blocks(page, "sh") if "kind: RotationPolicy" in block)
    manifest = yaml.safe_load(written.split("END\n")[1])
    assert manifest["spec"].keys() == MINIMAL
    assert isinstance(parse_policy(manifest), Policy)


def test_so_has_the_policy_of_the_readme() -> None:
    (manifest,) = map(yaml.safe_load, blocks("README.md", "yaml"))
    assert manifest["spec"].keys() == MINIMAL
    assert isinstance(parse_policy(manifest), Policy)


def test_so_has_the_policy_in_the_example_of_values() -> None:
    (values,) = map(yaml.safe_load, blocks(OPTIONS, "yaml", "Values"))
    assert [spec.keys() for spec in values["policies"].values()] == [MINIMAL]


def test_no_page_patches_disruption_budgets() -> None:
    commands = (block for text in PAGES.values() for block in re.findall(r"(?s)```sh.*?```", text))
    assert [each for each in commands if "kubectl patch" in each and "budgets" in each] == []
