"""The pages about the RotationPolicy list the same fields as the CRD."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any

from hooks.rotation.reports.ready_condition import ReadyReason
from hooks.rotation.reports.status import Phase
from tests.docs.pages import ROOT, section
from tests.protocol.policies import crd, schema


def fields(part: dict[str, Any], where: str = "") -> Iterator[tuple[str, Any]]:
    """The fields of a policy that the page tells one by one, and their defaults."""
    for name, inner in part["properties"].items():
        if "properties" in inner and name not in {"nodePoolSelector", "operatorManagedBudgets"}:
            yield from fields(inner, f"{where}{name}.")
        else:
            yield where + name, inner.get("default")


def test_the_page_about_policies_tells_every_field_and_its_default() -> None:
    text = section((ROOT / "docs" / "policy.md").read_text(), "Fields")
    stated = re.findall(r"^\| `([\w.]+)` \| (.*?) \| ", text, re.MULTILINE)
    known = dict(fields(schema()["properties"]["spec"]))
    assert {name for name, _ in stated} == known.keys()
    for name, told in stated:
        given = known[name]
        if given is not None:
            shown = given if isinstance(given, list) else [json.dumps(given).strip('"')]
            assert re.findall(r"`(.+?)`", told) == shown, name


def test_the_page_about_the_status_tells_every_field_reason_and_phase() -> None:
    text = (ROOT / "docs" / "status.md").read_text()
    told = set(re.findall(r"`([A-Za-z.\[\]]+)`", text))
    status = schema()["properties"]["status"]["properties"]
    fields = {*status, *(f"pools[].{name}" for name in status["pools"]["items"]["properties"])}
    assert fields - told == {"conditions", "pools[].name"}
    assert {*ReadyReason, *Phase} <= told
    (version,) = crd()["spec"]["versions"]
    columns = [column["name"].upper() for column in version["additionalPrinterColumns"]]
    (heading,) = re.findall(r"^NAME +(.*)$", text, re.MULTILINE)
    assert re.split(r" {2,}", heading) == columns
