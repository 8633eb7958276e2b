"""Parsing of Services and EndpointSlices, which say through which nodes a load balancer reaches Pods."""

from typing import Final, NotRequired, TypedDict

from pydantic import StrictBool

from hooks.protocol.common_fields import Name
from hooks.protocol.validation import from_object
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.services import Service

_IP_TARGETS: Final = {
    "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type": "ip",
    "service.beta.kubernetes.io/aws-load-balancer-type": "nlb-ip",
}
"""The annotations with which a Service asks for a load balancer that targets its Pods' IP addresses."""


class _ServiceMeta(TypedDict):
    name: Name
    namespace: NotRequired[str | None]
    annotations: NotRequired[dict[str, str] | None]


class _ServiceSpec(TypedDict, total=False):
    selector: dict[str, str] | None
    externalTrafficPolicy: str | None


class _ServiceShape(TypedDict):
    metadata: _ServiceMeta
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
    annotations = meta.get("annotations") or {}
    has_ip_targets = any(annotations.get(key) == value for key, value in _IP_TARGETS.items())
    return Service(
        meta["name"],
        meta.get("namespace") or "",
        Selector(tuple((spec.get("selector") or {}).items())),
        local=spec.get("externalTrafficPolicy") == "Local" and not has_ip_targets,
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
