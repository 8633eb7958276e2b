"""The policies of tests/fixtures/policies, which the hooks, the CRD and a real API server judge alike.

``good`` are taken by all. ``bad`` are refused by all; the first line of each names the field that
every refusal names, the second who of the API server's checks refuses it: ``schema`` (OpenAPI),
``rule`` (CEL) or ``strict`` (unknown fields). ``invalid`` are taken by the API server and refused
by the hooks.
"""

from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import yaml
from jsonschema import FormatChecker

from hooks.protocol.policy import parse_policy
from hooks.protocol.policy_shapes import PolicySpec
from hooks.rotation.model.durations import parse_timestamp
from hooks.rotation.policy.findings import policy_findings
from tests.support.checkout import FIXTURES, ROOT

Json = dict[str, Any]
NOW = datetime(2026, 12, 1, tzinfo=UTC)
FOLDER = FIXTURES / "policies"
CRD = ROOT / "crds" / "rotationpolicies.yaml"


@dataclass(frozen=True)
class Case:
    """A policy that is refused."""

    name: str
    field: str
    by: str
    value: Json


def good() -> dict[str, Json]:
    """The policies that everybody takes."""
    return {
        path.stem: yaml.safe_load(path.read_text()) for path in sorted((FOLDER / "good").glob("*"))
    }


def refused(folder: str) -> list[Case]:
    """The policies of ``bad`` or ``invalid``."""
    return [_case(path) for path in sorted((FOLDER / folder).glob("*"))]


def wrong(value: Json) -> dict[str, str]:
    """What keeps a policy from being taken: each field, and what is said about it."""
    found = [one for one in policy_findings(parse_policy(value), NOW) if one.severity == "fatal"]
    return {finding.field: finding.message.removeprefix(f"{finding.field} ") for finding in found}


def _case(path: Path) -> Case:
    text = path.read_text()
    field, by = (line.removeprefix("# ") for line in text.splitlines()[:2])
    return Case(path.stem, field, by.removeprefix("refused by: "), yaml.safe_load(text))


def crd() -> Json:
    """The CustomResourceDefinition."""
    loaded: Json = yaml.safe_load(CRD.read_text())
    return loaded


def schema() -> Json:
    """The schema of a whole RotationPolicy."""
    (version,) = crd()["spec"]["versions"]
    found: Json = version["schema"]["openAPIV3Schema"]
    return found


def without_nulls(value: object) -> object:
    """What the API server makes of nulls in an object: it drops them before it validates."""
    if isinstance(value, dict):
        return {key: without_nulls(part) for key, part in value.items() if part is not None}
    if isinstance(value, list):
        return [without_nulls(part) for part in value]
    return value


FORMATS = FormatChecker(formats=())
"""The formats of the CRD that mean anything."""


@FORMATS.checks("date-time")
def _is_a_time(text: object) -> bool:
    return not isinstance(text, str) or isinstance(parse_timestamp(text), datetime)


def hook_side() -> Json:
    """The model's JSON schema, references resolved and written the way the CRD writes things."""
    full = PolicySpec.model_json_schema(by_alias=True)
    definitions = full.pop("$defs")

    def plain(part: Json) -> Json:
        if "$ref" in part:
            part = definitions[part["$ref"].rsplit("/", 1)[1]] | {
                key: value for key, value in part.items() if key != "$ref"
            }
        if "anyOf" in part:
            (part,) = [one for one in part["anyOf"] if one != {"type": "null"}]
            part = plain(part)
        if "const" in part:
            part = part | {"enum": [part["const"]]}
        part = dict(part)
        if "properties" in part:
            part["properties"] = {key: plain(one) for key, one in part["properties"].items()}
        if "items" in part:
            part["items"] = plain(part["items"])
        return part

    return plain(full)
