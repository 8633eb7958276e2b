"""Parsing of the AdmissionReviews (admission.k8s.io/v1) that the API server sends for Pod evictions.

Unknown fields are ignored. If a review is invalid, the parser still tries to extract the request's UID,
because the webhook cannot respond without it. :mod:`hooks.admission` builds the response.

Recorded reviews are in tests/fixtures/recorded.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated, Any, Final, Literal, NotRequired, TypedDict

from pydantic import Field

from hooks import names
from hooks.drain.model import Review
from hooks.protocol.common_fields import Name
from hooks.protocol.errors import ShapeError
from hooks.protocol.validation import from_bytes, from_object

V1: Final = "admission.k8s.io/v1"
V1BETA1: Final = "admission.k8s.io/v1beta1"
PODS: Final = "pods"
EVICTION: Final = "eviction"
CREATE: Final = "CREATE"
MAX_UID_LENGTH: Final = 128
MAX_FIELD_LENGTHS: Final[Mapping[str, int]] = frozendict({"namespace": 63, "name": 253})
"""The maximum length, in characters, of a namespace and of a Pod name.

These are the limits of Kubernetes. The webhook must neither store a longer value nor send it back.
"""


@dataclass(frozen=True, slots=True)
class AdmissionRequest:
    """A parsed AdmissionReview, with everything that the eviction webhook needs to decide and respond.

    ``uid`` and ``version`` go into the response. ``review`` describes the requested eviction. If only
    the UID could be parsed, ``review`` holds the validation error instead.
    """

    uid: str
    version: str
    review: Review | ShapeError


class PreconditionsShape(TypedDict, total=False):
    """The ``preconditions`` of an Eviction: the UID that the Pod must have to be deleted."""

    uid: str | None


class DeleteOptionsShape(TypedDict, total=False):
    """The ``deleteOptions`` of an Eviction. ``dryRun`` is a list that contains "All" or is empty."""

    dryRun: Any
    preconditions: PreconditionsShape | None


class EvictionMeta(TypedDict, total=False):
    """The ``metadata`` of an Eviction, which names the Pod to evict."""

    name: str | None
    namespace: str | None
    annotations: dict[str, str] | None


class EvictionShape(TypedDict, total=False):
    """The schema of an Eviction in policy/v1 or policy/v1beta1, which have the same fields."""

    metadata: EvictionMeta | None
    deleteOptions: DeleteOptionsShape | None


class ResourceShape(TypedDict, total=False):
    """The ``request.resource`` of an AdmissionReview: the API group and resource being accessed."""

    group: str | None
    resource: str | None


class RequestShape(TypedDict):
    """The ``request`` of an AdmissionReview, which describes the API call to allow or deny."""

    uid: Name
    resource: NotRequired[ResourceShape | None]
    subResource: NotRequired[str | None]
    operation: NotRequired[str | None]
    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    object: NotRequired[EvictionShape | None]
    dryRun: NotRequired[Any]


class ReviewShape(TypedDict):
    """The schema of the AdmissionReview that the API server posts to the eviction webhook."""

    apiVersion: NotRequired[Any]
    request: RequestShape


class AnswerableRequest(TypedDict):
    """The only field of an AdmissionReview's ``request`` that the webhook needs in order to respond."""

    uid: Annotated[Name, Field(max_length=MAX_UID_LENGTH)]


class AnswerableShape(TypedDict):
    """The schema of an AdmissionReview to which the webhook can respond, even if the rest is invalid."""

    apiVersion: NotRequired[Any]
    request: AnswerableRequest


def parse_review(body: bytes) -> AdmissionRequest:
    """Parse the AdmissionReview in the body of a request to ``/admission/eviction``.

    Raises ShapeError if ``request.uid`` is missing or invalid, because the response must repeat that
    UID. Any other validation error is returned in the ``review`` field of the result.
    """
    try:
        shape = from_bytes(ReviewShape, body)
    except ShapeError as error:
        return _parse_invalid_review(body, error)
    request = shape["request"]
    if len(request["uid"]) > MAX_UID_LENGTH:
        raise _too_long_error("uid", MAX_UID_LENGTH)
    try:
        review: Review | ShapeError = _parse_request(request)
    except ShapeError as error:
        review = error
    return AdmissionRequest(request["uid"], _response_version(shape.get("apiVersion")), review)


def _parse_request(request: RequestShape) -> Review:
    resource = request.get("resource") or {}
    is_pod = not resource.get("group") and resource.get("resource") == PODS
    is_eviction = request.get("subResource") == EVICTION and request.get("operation") == CREATE
    if not (is_pod and is_eviction):
        return Review(
            _bounded_field("namespace", request), _bounded_field("name", request), is_eviction=False
        )
    eviction = request.get("object") or {}
    meta, options = eviction.get("metadata") or {}, eviction.get("deleteOptions") or {}
    return Review(
        namespace=_matching_field(
            "namespace", _bounded_field("namespace", request), meta.get("namespace")
        ),
        pod=_matching_field("name", _bounded_field("name", request), meta.get("name")),
        # `kubectl drain --dry-run=server` sets dryRun only in the Eviction's deleteOptions.
        dry_run=bool(request.get("dryRun")) or bool(options.get("dryRun")),
        precondition_uid=(options.get("preconditions") or {}).get("uid"),
        can_wait=names.MOVE in (meta.get("annotations") or {}),
    )


def _matching_field(field: str, in_request: str, in_eviction: str | None) -> str:
    """Return the name or namespace of the Pod to evict, after checking that its two sources agree.

    ``field`` is "name" or "namespace". ``in_request`` is the value in the admission request, and
    ``in_eviction`` is the value in the Eviction's metadata. One of them is enough. Raises ShapeError if
    the two values differ, if both are missing, or if the value is too long.
    """
    if in_request and in_eviction and in_request != in_eviction:
        raise ShapeError(f"request.object.metadata.{field}", f"must be equal to request.{field}")
    value = in_request or in_eviction
    if not value:
        raise ShapeError(f"request.{field}", "is missing")
    if len(value) > MAX_FIELD_LENGTHS[field]:
        raise _too_long_error(f"object.metadata.{field}", MAX_FIELD_LENGTHS[field])
    return value


def _bounded_field(field: Literal["namespace", "name"], request: RequestShape) -> str:
    """Return the ``name`` or ``namespace`` of an admission request, or "" if the field is absent.

    Raises ShapeError if the value is longer than Kubernetes allows.
    """
    text = request.get(field) or ""
    if len(text) > MAX_FIELD_LENGTHS[field]:
        raise _too_long_error(field, MAX_FIELD_LENGTHS[field])
    return text


def _too_long_error(field: str, max_length: int) -> ShapeError:
    return ShapeError(f"request.{field}", f"is longer than {max_length} characters")


def _parse_invalid_review(body: bytes, error: ShapeError) -> AdmissionRequest:
    """Extract the UID and API version from an invalid AdmissionReview, so that the webhook can respond.

    ``error`` is the validation error, and becomes the ``review`` field of the result. Raises ``error``
    if ``request.uid`` is missing or invalid too.
    """
    try:
        # Python's parser accepts some documents that pydantic's refuses, such as deeply nested ones.
        shape = from_object(AnswerableShape, json.loads(body))
    except ValueError, RecursionError, ShapeError:
        raise error from None
    version = _response_version(shape.get("apiVersion"))
    return AdmissionRequest(shape["request"]["uid"], version, error)


def _response_version(requested: object) -> str:
    """Return the ``apiVersion`` for the response: v1beta1 if the request used it, and otherwise v1.

    Both versions have the same fields.
    """
    return V1BETA1 if requested == V1BETA1 else V1
