"""Parsing of ResourceQuotas into what a namespace may still use."""

from typing import TypedDict

from hooks.protocol.common_fields import NamedMeta, ObjectShape, Quantities, parse_quantities
from hooks.protocol.validation import from_object
from hooks.rotation.model.pods import Quota


class _Spec(TypedDict, total=False):
    scopes: list[str] | None
    scopeSelector: object


class _Status(TypedDict, total=False):
    hard: Quantities | None
    used: Quantities | None


_Shape = ObjectShape[NamedMeta, _Spec, _Status]


def parse_quota(value: object) -> Quota:
    """Parse a ResourceQuota, or raise ShapeError if ``value`` is not a valid one."""
    shape = from_object(_Shape, value)
    name = shape["metadata"]["name"]
    spec, status = shape.get("spec") or {}, shape.get("status") or {}
    # Such a quota limits only some Pods. A move finds out by trying whether its Pod is one of them.
    if spec.get("scopes") or spec.get("scopeSelector"):
        return Quota(name, {})
    hard = parse_quantities(status.get("hard"), "status.hard")
    used = parse_quantities(status.get("used"), "status.used")
    return Quota(name, {key: limit - used.get(key, 0) for key, limit in hard.items()})
