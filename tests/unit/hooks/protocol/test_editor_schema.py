"""The JSON schema for editors is current, accepts valid policies and rejects typical mistakes."""

import json
import re
import textwrap
from collections.abc import Iterator
from typing import Any

import pytest
import yaml
from jsonschema import Draft7Validator

from tests.support.checkout import ROOT
from tests.support.protocol.policies import FORMATS, Case, good, refused, schema
from tests.support.repository.editor_schema import PATH, Json, generate, translate
from tests.support.repository.pages import PAGES

SCHEMA: Json = json.loads(PATH.read_text(encoding="utf-8"))
WINDOW = {"timezone": "Europe/Berlin", "days": ["Tue"], "start": "01:00", "end": "05:00"}
SPEC: Json = {"nodePoolSelector": {}, "maintenanceWindows": [WINDOW]}
POLICY: Json = {
    "apiVersion": "noderotation.io/v1alpha1",
    "kind": "RotationPolicy",
    "metadata": {"name": "api"},
    "spec": SPEC,
}


def errors(policy: Json) -> list[str]:
    validator = Draft7Validator(SCHEMA, format_checker=FORMATS)
    return [f"{error.json_path}: {error.message}" for error in validator.iter_errors(policy)]


def with_spec(**fields: object) -> Json:
    return POLICY | {"spec": SPEC | fields}


def policies_in(text: str) -> Iterator[Json]:
    """Yield the RotationPolicies among the YAML documents, including the items of a List."""
    for document in yaml.safe_load_all(text):
        if not isinstance(document, dict):
            continue
        for one in document.get("items", [document]):
            if one.get("kind") == "RotationPolicy":
                yield one


def descriptions(part: Any, path: str = "") -> Iterator[tuple[str, str]]:
    if not isinstance(part, dict):
        return
    for key, inner in part.items():
        if key == "description":
            yield path, inner
        yield from descriptions(inner, f"{path}/{key}")


def test_the_committed_file_is_current() -> None:
    assert PATH.read_text(encoding="utf-8") == generate(), "Run `make schema`."


def test_it_is_plain_json_schema() -> None:
    Draft7Validator.check_schema(SCHEMA)
    assert "x-kubernetes" not in json.dumps(SCHEMA)


def test_it_has_every_description_of_the_crd() -> None:
    expected = set(descriptions(schema()))
    assert expected
    assert expected <= set(descriptions(SCHEMA))


def test_a_keyword_without_a_translation_stops_the_generator() -> None:
    with pytest.raises(ValueError, match="x-kubernetes-embedded-resource"):
        translate({"type": "object", "x-kubernetes-embedded-resource": True})


def test_the_examples_are_valid() -> None:
    found: list[Json] = []
    for path in (ROOT / "examples").rglob("*.yaml"):
        found.extend(policies_in(path.read_text(encoding="utf-8")))
    assert found
    for policy in found:
        assert errors(policy) == []


def test_the_policies_in_the_docs_are_valid() -> None:
    found: list[Json] = []
    for text in PAGES.values():
        for block in re.findall(r"^ *```yaml\n(.*?)^ *```$", text, re.MULTILINE | re.DOTALL):
            found.extend(policies_in(textwrap.dedent(block)))
    assert found
    for policy in found:
        assert errors(policy) == []


@pytest.mark.parametrize("name", good())
def test_a_policy_that_the_api_server_accepts_is_valid(name: str) -> None:
    assert errors(good()[name]) == []


@pytest.mark.parametrize(
    "case", [case for case in refused("bad") if case.by != "rule"], ids=lambda case: case.name
)
def test_a_policy_that_the_api_server_refuses_without_cel_is_invalid(case: Case) -> None:
    assert errors(case.value)


def test_ordinary_metadata_and_a_status_are_valid() -> None:
    metadata = {
        "name": "api",
        "labels": {"team": "shop"},
        "annotations": {"argocd.argoproj.io/sync-wave": "1"},
        "creationTimestamp": None,
        "generation": 2,
        "resourceVersion": "17",
        "uid": "0b1c",
        "finalizers": ["example.com/keep"],
        "managedFields": [{"manager": "helm", "fieldsV1": {"f:spec": {}}}],
    }
    assert errors(POLICY | {"metadata": metadata, "status": {"observedGeneration": 2}}) == []


@pytest.mark.parametrize(
    ("value", "valid"), [(3, True), ("10%", True), (1.5, False), (True, False), ([3], False)]
)
def test_an_int_or_string_accepts_only_those_types(value: object, valid: bool) -> None:
    found = errors(with_spec(jobs={"maxClosedNodes": value}))
    assert (found == []) is valid, found


@pytest.mark.parametrize(
    ("policy", "message"),
    [
        (POLICY | {"apiVersion": "noderotation.io/v1"}, "$.apiVersion"),
        (POLICY | {"kind": "NodePool"}, "$.kind"),
        ({"spec": SPEC}, "'kind' is a required property"),
        (POLICY | {"suspend": True}, "'suspend' was unexpected"),
        (POLICY | {"metadata": {}}, "'name' is a required property"),
        (POLICY | {"metadata": {"name": "My_Policy"}}, "$.metadata.name"),
        (POLICY | {"metadata": {"name": "api", "lables": {}}}, "'lables' was unexpected"),
        (POLICY | {"metadata": {"name": "api", "labels": {"a": 1}}}, "$.metadata.labels.a"),
        (with_spec(ageTreshold="240h"), "'ageTreshold' was unexpected"),
        (with_spec(ageThreshold="10d"), "$.spec.ageThreshold"),
        (with_spec(strategy="surge"), "$.spec.strategy"),
        (with_spec(suspend="true"), "$.spec.suspend"),
        (with_spec(nodePoolSelector=None), "$.spec.nodePoolSelector"),
        (with_spec(nodePoolSelector={"team": "shop"}), "'team' was unexpected"),
        (with_spec(maintenanceWindows=[WINDOW | {"days": ["Tuesday"]}]), "[0].days[0]"),
        (with_spec(maintenanceWindows=[WINDOW | {"start": "1:00"}]), "[0].start"),
        (with_spec(maintenanceWindows=[WINDOW | {"timeZone": "UTC"}]), "'timeZone' was unexpected"),
    ],
)
def test_a_typical_mistake_is_named(policy: Json, message: str) -> None:
    assert message in "\n".join(errors(policy))
