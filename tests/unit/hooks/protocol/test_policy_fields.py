"""Every field of a RotationPolicy is in the CRD, the parser, the docs and the manifests of ``suggest``.

No test here lists the fields. They come from the CRD, and so do the values that are tried for each field.
"""

import copy
import dataclasses
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, Final

import pytest
import yaml
from jsonschema import Draft202012Validator

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.selectors import Selector
from noderotation.output.compact_yaml import yaml_lines
from noderotation.output.suggest.manifest import manifest_of
from tests.support.protocol.policies import FORMATS, Json, hook_side, schema
from tests.support.repository.pages import PAGES

SPEC: Final = schema()["properties"]["spec"]
TEXTS: Final = (
    *("7m", "11m", "13m", "0s", "3%", "4%", "01:00", "02:00", "03:00"),
    *(f"2027-01-0{day}T00:00:00Z" for day in (1, 2, 3)),
    *("Asia/Tokyo", "Europe/Berlin", "calendar"),
)
"""The strings that are tried. For a field with a new format, add two strings of that format."""
BASE_VALUES: Final = {
    "maintenanceWindows[].timezone": "UTC",
    "maintenanceWindows[].end": "04:00",
    "exclusions[].end": "2027-01-04T00:00:00Z",
    "strategy": "MoveFirst",
    "surge.maxUnavailable": "3%",
    "ageThreshold": "calendar",
    "drift.deadline": "13m",
    "surge.wholeNodeReservation.enabled": False,
}
"""The base policy has the first value of each field, except where that is invalid or turns a field off."""
METADATA: Final = {"name", "uid", "generation", "created", "drift_since", "confines_drift"}
"""The attributes of a Policy that do not come from its spec."""
WITHOUT_EFFECT: Final = {"safety.workloadChecks", "surge.wholeNodeReservation.enabled"}
"""The fields that are accepted only because existing policies have them."""
OF_A_SELECTOR: Final = re.compile(r"\.(matchLabels|matchExpressions\[\]\.(key|operator|values))$")
"""The standard fields of a Kubernetes label selector, which the docs do not repeat."""
PAGE: Final = PAGES[Path("docs/reference/policy.md")]


def leaves(part: Json, path: str = "") -> Iterator[tuple[str, Json]]:
    """Yield the path and the schema of each field without subfields, such as ``exclusions[].start``."""
    if "properties" in part.get("items", ()):
        yield from leaves(part["items"], f"{path}[]")
    elif "properties" in part:
        for name, inner in part["properties"].items():
            yield from leaves(inner, f"{path}.{name}" if path else name)
    else:
        yield path, part


FIELDS: Final = dict(leaves(SPEC))
every_field = pytest.mark.parametrize("path", FIELDS)


def values_of(part: Json) -> list[Any]:
    """Return several values that the CRD allows for a field, and all values of an enum."""
    if part.get("type") == "array":
        return [[value] for value in values_of(part["items"])]
    if part.get("type") == "object":
        return [{"key": value} for value in values_of(part["additionalProperties"])]
    lowest = part.get("minimum", 1)
    tried = (True, False, lowest + 1, lowest + 2, *TEXTS, *part.get("enum", ()))
    validator = Draft202012Validator(part, format_checker=FORMATS)
    # A field with `x-kubernetes-int-or-string` has no type.
    typed = (value for value in tried if "type" in part or not isinstance(value, bool))
    return list(dict.fromkeys(value for value in typed if validator.is_valid(value)))


def put(spec: Json, path: str, value: object) -> None:
    *parents, name = path.split(".")
    for parent in parents:
        is_list = parent.endswith("[]")
        spec = spec.setdefault(parent[:-2], [{}])[0] if is_list else spec.setdefault(parent, {})
    spec[name] = value


@cache
def base() -> Json:
    """Return a spec that sets every field."""
    spec: Json = {}
    for path, part in FIELDS.items():
        values = values_of(part)
        assert values, f"The CRD allows none of TEXTS for {path}."
        put(spec, path, BASE_VALUES.get(path, values[0]))
    return spec


def base_for(path: str) -> Json:
    """Return a copy of the base, without the field that other values of ``path`` would exclude."""
    spec = copy.deepcopy(base())
    if path == "ageThreshold":
        del spec["maxAge"]
    if path == "strategy":
        del spec["surge"]["successorNodePools"]
    return spec


def parsed(spec: Json) -> object:
    return parse_policy({"metadata": {"name": "api"}, "spec": spec})


@cache
def variants(path: str) -> list[tuple[object, Policy]]:
    """Return each valid value of a field, with the policy that results from setting it in the base."""
    assert isinstance(parsed(base()), Policy), parsed(base())
    found: list[tuple[object, Policy]] = []
    for value in values_of(FIELDS[path]):
        spec = base_for(path)
        put(spec, path, value)
        if isinstance(policy := parsed(spec), Policy):
            found.append((value, policy))
    return found


def test_the_crd_and_the_parser_accept_the_same_fields() -> None:
    assert dict(leaves(hook_side())).keys() == FIELDS.keys()


@every_field
def test_the_parser_keeps_the_value(path: str) -> None:
    policies = [policy for _, policy in variants(path)]
    if path in WITHOUT_EFFECT:
        assert len(set(policies)) == 1
        return
    needed = 1 if len(FIELDS[path].get("enum", ())) == 1 else 2
    assert len(policies) >= needed, f"Too few of TEXTS are valid for {path}."
    assert len(set(policies)) == len(policies), f"hooks/protocol/policy.py drops values of {path}."


def attributes(value: object, path: str = "") -> Iterator[tuple[str, object]]:
    """Yield the path and the value of each attribute of a Policy, also in nested dataclasses."""
    # Selectors are also parsed from other objects, so a policy need not set all of their attributes.
    if dataclasses.is_dataclass(value) and not isinstance(value, Selector):
        for field in dataclasses.fields(value):
            yield from attributes(getattr(value, field.name), f"{path}.{field.name}".lstrip("."))
    elif isinstance(value, tuple) and value and dataclasses.is_dataclass(value[0]):
        yield from attributes(value[0], path)
    else:
        yield path, value


def test_each_attribute_of_a_parsed_policy_is_set_by_some_field() -> None:
    first = dict(attributes(parsed(base())))
    others = [dict(attributes(policy)) for path in FIELDS for _, policy in variants(path)]
    # This spec lacks successorNodePools, and so prefers the node's own NodePool.
    others.append(dict(attributes(parsed(base_for("strategy")))))
    changed = {
        name
        for other in others
        for name in first.keys() & other.keys()
        if other[name] != first[name]
    }
    assert first.keys() - changed == METADATA


@every_field
def test_suggest_writes_the_value_back(path: str) -> None:
    for value, policy in variants(path):
        manifest = manifest_of(policy)
        assert parse_policy(manifest) == policy, f"manifest_of loses {path}: {value!r}."


def test_the_yaml_of_suggest_keeps_every_field_and_passes_the_crd() -> None:
    policy = parsed(base())
    assert isinstance(policy, Policy)
    manifest = yaml.safe_load("\n".join(yaml_lines(manifest_of(policy))))
    Draft202012Validator(schema(), format_checker=FORMATS).validate(manifest)
    assert parse_policy(manifest) == policy


def sections() -> dict[str, str]:
    """Return the section of the page that the table of defaults links to, for each of the table's fields."""
    texts = {
        heading.lower().replace(" ", "-"): text
        for heading, text in re.findall(r"(?ms)^##+ (.*?)\n(.*?)(?=^##+ |\Z)", PAGE)
    }
    rows = re.findall(r"(?m)^\| `([\w.]+)` \|.*\]\(#([\w-]+)\) \|$", texts["defaults"])
    return {name: texts[anchor] for name, anchor in rows}


def row_of(path: str) -> str:
    """Return the name under which the table of defaults must list a field."""
    return OF_A_SELECTOR.sub("", path).partition("[]")[0]


def test_the_table_of_defaults_has_the_same_fields() -> None:
    assert sections().keys() == set(map(row_of, FIELDS))


@pytest.mark.parametrize(
    ("path", "default"), re.findall(r"(?m)^\| `([\w.]+)` \| `(\S+)` \| \[", PAGE)
)
def test_the_documented_default_equals_leaving_the_field_out(path: str, default: str) -> None:
    stated, omitted = base_for(path), base_for(path)
    put(stated, path, yaml.safe_load(default))
    put(omitted, path, None)
    assert isinstance(parsed(stated), Policy)
    assert parsed(stated) == parsed(omitted)


@every_field
def test_the_section_that_the_table_links_to_explains_the_field(path: str) -> None:
    name = OF_A_SELECTOR.sub("", path).rpartition(".")[2]
    assert re.search(rf"[`.]{name}[`:]", sections()[row_of(path)])


def test_the_page_names_no_other_field() -> None:
    paths = {path.replace("[]", "") for path in FIELDS}
    for named in re.findall(r"`spec\.([\w.]+)", PAGE):
        assert any(f"{path}.".startswith(f"{named}.") for path in paths), named
    for row, text in sections().items():
        related = (path for path in paths if path.partition(".")[0] == row.partition(".")[0])
        names = {name for path in related for name in path.split(".")}
        assert set(re.findall(r"(?m)^\| `(\w+)` \|", text)) <= names, row
