"""Generates the JSON schema of the RotationPolicy for editors from its CRD (``make schema``).

The schema uses draft 7, which both yaml-language-server and kubeconform support. The file's name follows
kubeconform's pattern ``{{.ResourceKind}}_{{.ResourceAPIVersion}}.json``.
"""

import json
from typing import Any

import yaml

from tests.support.checkout import ROOT

Json = dict[str, Any]
CRD = ROOT / "crds" / "rotationpolicies.yaml"
PATH = ROOT / "schemas" / "rotationpolicy_v1alpha1.json"

_SAME_MEANING = frozenset(
    {
        "default",
        "description",
        "enum",
        "maxItems",
        "maxLength",
        "maxProperties",
        "maximum",
        "minItems",
        "minLength",
        "minProperties",
        "minimum",
        "pattern",
        "required",
        "type",
    }
)
_LEFT_TO_THE_API_SERVER = frozenset(
    {"x-kubernetes-list-map-keys", "x-kubernetes-list-type", "x-kubernetes-validations"}
)
"""JSON Schema can express neither CEL rules nor the uniqueness of a key in a list."""
_INTEGER_FORMATS = ("int32", "int64")

_STRING: Json = {"type": "string"}
_INTEGER: Json = {"type": "integer"}
_STRING_MAP: Json = {"type": "object", "additionalProperties": _STRING}
_OBJECTS: Json = {"type": "array", "items": {"type": "object", "additionalProperties": True}}
_METADATA: Json = {
    "description": "The standard metadata of a Kubernetes object.",
    "type": "object",
    "required": ["name"],
    "properties": {
        "name": {
            "description": "The name of the policy.",
            "type": "string",
            "maxLength": 253,
            "pattern": "^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$",
        },
        "namespace": {"description": "Ignored, because the kind is cluster-scoped.", **_STRING},
        "labels": _STRING_MAP,
        "annotations": _STRING_MAP,
        "finalizers": {"type": "array", "items": _STRING},
        "ownerReferences": _OBJECTS,
        "creationTimestamp": _STRING,
        "deletionGracePeriodSeconds": _INTEGER,
        "deletionTimestamp": _STRING,
        "generateName": _STRING,
        "generation": _INTEGER,
        "managedFields": _OBJECTS,
        "resourceVersion": _STRING,
        "selfLink": _STRING,
        "uid": _STRING,
    },
}
"""A CRD does not describe the fields of metadata, because the API server knows them."""


def generate() -> str:
    """Return the text of the schema file."""
    definition = yaml.safe_load(CRD.read_text(encoding="utf-8"))["spec"]
    (version,) = definition["versions"]
    kind = definition["names"]["kind"]

    source = version["schema"]["openAPIV3Schema"]
    source["required"] = ["apiVersion", "kind", "metadata", *source["required"]]
    source["properties"]["apiVersion"]["enum"] = [f"{definition['group']}/{version['name']}"]
    source["properties"]["kind"]["enum"] = [kind]
    source["properties"]["metadata"] = _METADATA

    schema = {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "$comment": "Do not edit. `make schema` generates this file from crds/rotationpolicies.yaml.",
        "title": kind,
        **translate(source),
    }
    return json.dumps(schema, indent=2) + "\n"


def translate(source: Json) -> Json:
    """Return the JSON schema for a part of a CRD's schema. Raise ValueError for an unknown keyword."""
    result: Json = {}
    for keyword, value in source.items():
        if keyword in _SAME_MEANING:
            result[keyword] = value
        elif keyword == "properties":
            result["properties"] = _translate_fields(value, source.get("required", []))
            result["additionalProperties"] = False
        elif keyword in ("items", "additionalProperties"):
            result[keyword] = value if isinstance(value, bool) else translate(value)
        elif keyword == "x-kubernetes-int-or-string":
            result["type"] = ["integer", "string"]
        elif keyword == "format":
            # Only OpenAPI has formats for integers, and some validators refuse an unknown format.
            if value not in _INTEGER_FORMATS:
                result["format"] = value
        elif keyword not in _LEFT_TO_THE_API_SERVER:
            raise ValueError(
                f"The CRD has the keyword {keyword}. Add its translation to {__file__}."
            )
    return result


def _translate_fields(fields: Json, required: list[str]) -> Json:
    result: Json = {}
    for name, source in fields.items():
        result[name] = translate(source)
        # The API server treats a field that is null as omitted.
        if name not in required:
            result[name] = _allowing_null(result[name])
    return result


def _allowing_null(schema: Json) -> Json:
    types = schema["type"]
    if isinstance(types, str):
        types = [types]
    result = {**schema, "type": [*types, "null"]}
    if "enum" in schema:
        result["enum"] = [*schema["enum"], None]
    return result


if __name__ == "__main__":
    PATH.write_text(generate(), encoding="utf-8")
