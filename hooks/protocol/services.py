"""Parsing of Services and EndpointSlices, which say through which nodes a load balancer reaches Pods."""

from __future__ import annotations

from pydantic import StrictBool
from typing_extensions import TypedDict

from hooks.protocol.core_shapes import ObjectMeta
from hooks.protocol.validation import from_object
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.services import Service


class _ServiceSpec(TypedDict, total=False):
    selector: dict[str, str] | None
    externalTrafficPolicy: str | None


class _ServiceShape(TypedDict):
    metadata: ObjectMeta
    spec: _ServiceSpec


class _Conditions(TypedDict, total=False):
    ready: StrictBool | None


class _Endpoint(TypedDict, total=False):
    nodeName: str | None
    conditions: _Conditions | None


class _SliceShape(TypedDict, total=False):
    endpoints: list[_Endpoint] | None


def parse_service(value: object) -> Service:
    """Parse a Service, or raise ShapeError if ``value`` is not a valid one."""
    shape = from_object(_ServiceShape, value)
    meta, spec = shape["metadata"], shape["spec"]
    return Service(
        meta["name"],
        meta.get("namespace") or "",
        Selector(tuple((spec.get("selector") or {}).items())),
        local=spec.get("externalTrafficPolicy") == "Local",
    )


def parse_endpoint_nodes(value: object) -> frozenset[str]:
    """Return the Nodes of an EndpointSlice's Ready endpoints, or raise ShapeError if it is invalid."""
    return frozenset(
        node
        for endpoint in from_object(_SliceShape, value).get("endpoints") or ()
        # Kubernetes defines that an endpoint without the condition is Ready.
        if (endpoint.get("conditions") or {}).get("ready") is not False
        if (node := endpoint.get("nodeName"))
    )
