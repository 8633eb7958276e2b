"""Parsing of the objects that configure the eviction webhook, to find out what it protects."""

from typing import Annotated, TypedDict

from pydantic import AliasPath, Field

from hooks.protocol import placement
from hooks.protocol.core_shapes import SelectorShape
from hooks.protocol.validation import from_object
from hooks.rotation.model.selectors import Selector


class _Webhook(TypedDict, total=False):
    namespaceSelector: SelectorShape | None


class _Configuration(TypedDict, total=False):
    webhooks: list[_Webhook] | None


class _Namespace(TypedDict, total=False):
    labels: Annotated[
        dict[str, str] | None, Field(validation_alias=AliasPath("metadata", "labels"))
    ]


class _Variable(TypedDict, total=False):
    name: str
    value: str


class _Deployment(TypedDict, total=False):
    env: Annotated[
        list[_Variable] | None,
        Field(validation_alias=AliasPath("spec", "template", "spec", "containers", 0, "env")),
    ]


def parse_namespace_selector(value: object) -> Selector | None:
    """Return the namespaceSelector of a ValidatingWebhookConfiguration, or None if it has no webhook."""
    webhooks = from_object(_Configuration, value).get("webhooks")
    return placement.selector(webhooks[0].get("namespaceSelector") or {}) if webhooks else None


def parse_namespace_labels(value: object) -> dict[str, str]:
    """Return the labels of a Namespace."""
    return from_object(_Namespace, value).get("labels") or {}


def parse_literal_env(value: object) -> dict[str, str]:
    """Return the environment variables to which a Deployment's first container gives a literal value."""
    variables = from_object(_Deployment, value).get("env") or ()
    return {each.get("name", ""): each["value"] for each in variables if "value" in each}
