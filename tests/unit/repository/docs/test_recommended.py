"""The guides, ``suggest`` and the example all have the same recommended set-up."""

import json
import re
from pathlib import Path

import pytest
import yaml

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from noderotation.forecast.recommended import CHART_VALUES, RECOMMENDED_POLICY
from noderotation.output.suggest.manifest import changed_settings
from tests.support.checkout import ROOT
from tests.support.forecast.dumps import node, policy, pool, run
from tests.support.forecast.suggestions import suggested
from tests.support.real.shipped.shell import blocks
from tests.support.recommended import RECOMMENDED_SPEC, settings_of
from tests.support.repository.pages import PAGES

BY_HAND = "docs/guides/install-options.md"
VALUES = {key: str(value).lower() for key, value in CHART_VALUES.items()}


def values_in(commands: str) -> dict[str, str]:
    return {key: text for key, text in re.findall(r"([\w.]+)=(\w+)", commands) if key in VALUES}


def test_the_definition_survives_the_way_through_a_manifest() -> None:
    parsed = parse_policy(policy(**RECOMMENDED_SPEC))
    assert isinstance(parsed, Policy)
    assert changed_settings(parsed, RECOMMENDED_POLICY) == {}


@pytest.mark.parametrize("page", ["README.md", "docs/install.md"])
def test_the_three_commands_install_it(page: str) -> None:
    commands = "".join(blocks(page, "sh")).replace("\\\n", "")
    build, install, apply = commands[commands.index("make cli image") :].splitlines()[:3]
    assert build.startswith("make cli image push")
    assert install.startswith("helm install noderotation build/chart ")
    assert install.endswith(",recommended=true,metacontroller.install=true")
    assert apply == "noderotation suggest --timezone Europe/Berlin --apply --add-reserve"


def test_the_policy_of_the_readme_has_it() -> None:
    (manifest,) = map(yaml.safe_load, blocks("README.md", "yaml"))
    assert isinstance(parse_policy(manifest), Policy)
    assert settings_of(manifest["spec"]) == RECOMMENDED_SPEC


def test_the_manual_steps_have_it() -> None:
    (write_policy,) = blocks(BY_HAND, "sh", "Write a policy")
    manifest = yaml.safe_load(write_policy.split("END\n")[1])
    assert settings_of(manifest["spec"]) == RECOMMENDED_SPEC


def test_no_page_patches_disruption_budgets() -> None:
    commands = (block for text in PAGES.values() for block in re.findall(r"(?s)```sh.*?```", text))
    assert [each for each in commands if "kubectl patch" in each and "budgets" in each] == []


def test_the_reference_has_the_max_age_and_the_reserve_of_suggest() -> None:
    result = suggested(pool(life="720h"))
    max_age = result["policies"][0]["spec"]["maxAge"]
    life = result["nodePoolChanges"][-1]["patch"]["spec"]["template"]["spec"]["expireAfter"]
    page = (ROOT / "docs" / "reference/policy.md").read_text()
    assert f"| Lengthen `expireAfter`. | `maxAge: {max_age}`, `expireAfter: {life}` |" in page


def test_the_production_guide_ends_with_it() -> None:
    assert (
        "--set recommended=true"
        in blocks("docs/guides/production.md", "sh", "4. Enable one NodePool")[0]
    )


@pytest.mark.parametrize("page", ["guides/production.md", "reference/measurements.md"])
def test_a_platform_page_refers_to_it_and_has_no_policy_of_its_own(page: str) -> None:
    text = (ROOT / "docs" / page).read_text()
    assert "(../install.md#the-recommended-set-up)" in text
    assert "kind: RotationPolicy" not in text


def test_the_helm_and_gitops_examples_have_it() -> None:
    (values,) = map(yaml.safe_load, blocks("docs/guides/install-options.md", "yaml", "Values"))
    assert [settings_of(spec) for spec in values["policies"].values()] == [RECOMMENDED_SPEC]
    assert values["recommended"]


def test_the_example_cluster_has_it() -> None:
    shop, _ = yaml.safe_load_all(Path(ROOT, "examples", "trouble", "policies.yaml").read_text())
    assert settings_of(shop["spec"]) == RECOMMENDED_SPEC
    cluster = yaml.safe_load(Path(ROOT, "examples", "trouble", "cluster.yaml").read_text())
    assert "unprotected" not in json.loads(run("check -o json", shop, cluster).stdout)


def test_suggest_starts_from_it() -> None:
    result = suggested(pool(), node("a", "200h"))
    install, _, _ = result["steps"]
    assert [settings_of(each["spec"]) for each in result["policies"]] == [RECOMMENDED_SPEC]
    assert not any(change["required"] for change in result["nodePoolChanges"])
    assert "recommended=true" in install["commands"][0]
