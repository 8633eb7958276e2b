"""The pages about the RotationPolicy list the same fields as the CRD."""

import json
import re
from collections.abc import Iterator
from typing import Any

import yaml

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from hooks.rotation.reports.ready_condition import ReadyReason
from hooks.rotation.reports.status import Phase
from tests.support.checkout import ROOT
from tests.support.protocol.policies import crd, schema
from tests.support.repository.pages import section


def fields(part: dict[str, Any], where: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the path and the CRD's default of each field that the table of defaults must list."""
    for name, inner in part["properties"].items():
        # A label selector counts as one field.
        if "properties" in inner and "matchLabels" not in inner["properties"]:
            yield from fields(inner, f"{where}{name}.")
        else:
            yield where + name, inner.get("default")


def test_the_page_about_policies_tells_every_field_and_its_default() -> None:
    text = section((ROOT / "docs" / "reference/policy.md").read_text(), "Defaults")
    stated = re.findall(r"^\| `([\w.]+)` \| (.*?) \| ", text, re.MULTILINE)
    known = dict(fields(schema()["properties"]["spec"]))
    assert {name for name, _ in stated} == known.keys()
    for name, told in stated:
        given = known[name]
        if given is not None:
            shown = given if isinstance(given, list) else [json.dumps(given).strip('"')]
            assert re.findall(r"`(.+?)`", told) == shown, name


def test_the_page_about_the_status_tells_every_field_reason_and_phase() -> None:
    text = (ROOT / "docs" / "reference/policy.md").read_text()
    told = set(re.findall(r"`(?:\.status\.)?([A-Za-z.\[\]]+)`", text))
    status = schema()["properties"]["status"]["properties"]
    fields = {*status, *(f"pools[].{name}" for name in status["pools"]["items"]["properties"])}
    assert fields - told == {"conditions"}
    assert {*ReadyReason, *Phase} <= told
    (version,) = crd()["spec"]["versions"]
    columns = [column["name"].upper() for column in version["additionalPrinterColumns"]]
    (heading,) = re.findall(r"^NAME +(.*)$", text, re.MULTILINE)
    assert re.split(r" {2,}", heading) == columns


def test_the_page_about_the_status_gives_the_source_of_every_column() -> None:
    text = section(
        (ROOT / "docs" / "reference/policy.md").read_text(),
        "Columns of `kubectl get rotpol`",
    )
    (version,) = crd()["spec"]["versions"]
    columns = {column["name"]: column["jsonPath"] for column in version["additionalPrinterColumns"]}
    assert dict(re.findall(r"^\| ([\w ]+) \| `(.+?)` \| ", text, re.MULTILINE)) == columns
    status = schema()["properties"]["status"]["properties"]
    shown = {path.split(".")[2].split("[")[0] for path in columns.values() if "status." in path}
    assert shown <= status.keys()


def test_the_examples_on_the_page_about_policies_are_valid() -> None:
    text = (ROOT / "docs" / "reference/policy.md").read_text()
    example, *parts = map(yaml.safe_load, re.findall(r"```yaml\n(.*?)```", text, re.DOTALL))
    for part in (example, *parts):
        if "template" not in part["spec"]:  # One block is a part of a NodePool.
            merged = example | {"spec": example["spec"] | part["spec"]}
            assert isinstance(parse_policy(merged), Policy), part
