"""Targets of make, and the fields of a RotationPolicy."""

import re
from typing import Any, Final

import yaml

from tests.support.checkout import ROOT
from tests.support.compatibility.promise import (
    AT_LEAST,
    AT_MOST,
    DEFAULT,
    NEEDED,
    PATTERN,
    RULES,
    brief,
)

Json = dict[str, Any]
LIMITS: Final = {
    AT_LEAST: ("minimum", "minLength", "minItems", "minProperties"),
    AT_MOST: ("maximum", "maxLength", "maxItems", "maxProperties"),
}
BELOW: Final = ("items", "additionalProperties")


def targets() -> Json:
    """The targets of make that ``make help`` lists."""
    text = (ROOT / "Makefile").read_text(encoding="utf-8")
    return {"targets": re.findall(r"^([a-z0-9-]+):.*## ", text, re.MULTILINE)}


def resource() -> Json:
    """The RotationPolicy as the API server knows it."""
    crd = yaml.safe_load((ROOT / "crds" / "rotationpolicies.yaml").read_text(encoding="utf-8"))
    spec = crd["spec"]
    return {
        "name": crd["metadata"]["name"],
        "scope": spec["scope"],
        "names": spec["names"],
        "versions": {
            version["name"]: {
                "served": version["served"],
                "columns": {
                    column["name"]: column["jsonPath"]
                    for column in version["additionalPrinterColumns"]
                },
                "fields": _field(version["schema"]["openAPIV3Schema"]),
            }
            for version in spec["versions"]
        },
    }


def _field(schema: Json) -> Json:
    """A field with those below it."""
    rules = [rule["rule"] for rule in schema.get("x-kubernetes-validations", ())]
    told: Json = {
        DEFAULT: schema.get("default"),
        PATTERN: schema.get("pattern"),
        NEEDED: schema.get("required"),
        RULES: rules,
        **{limit: schema[name] for limit, of in LIMITS.items() for name in of if name in schema},
        **{name: _field(schema[name]) for name in BELOW if name in schema},
    }
    return brief(
        type=schema.get("type"),
        values=[str(value) for value in schema.get("enum", ())],
        fields={name: _field(one) for name, one in schema.get("properties", {}).items()},
        **told,
    )


def chart_values() -> dict[str, Any]:
    """The values of the Helm chart, with their defaults."""
    values: dict[str, Any] = yaml.safe_load((ROOT / "charts/noderotation/values.yaml").read_text())
    return values
