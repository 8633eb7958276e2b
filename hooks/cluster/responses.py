"""Converts an HTTP response from the API server into a JSON object or an exception.

This is the only place that maps an HTTP status code and a Kubernetes ``Status`` object to an
exception from :mod:`hooks.cluster.errors`. The response formats are those of kube-apiserver v1.36.
"""

import json
from http import HTTPStatus
from typing import Any, Final

from hooks.cluster.errors import (
    AlreadyExists,
    ClusterError,
    Conflict,
    ListExpired,
    NotFound,
    NotServed,
    Refused,
    TooManyRequests,
    Unavailable,
)

type Json = dict[str, Any]
"""A parsed JSON object."""

MAX_MESSAGE_LENGTH: Final = 500
"""The maximum number of characters to keep from an error message of the API server."""
UNKNOWN_KIND_MESSAGE: Final = "the server could not find the requested resource"
"""The message that kube-apiserver returns when an API group exists but lacks the requested kind."""


def json_object(body: bytes) -> Json:
    """Parse the body of a successful (2xx) response. Raise Unavailable if it is not a JSON object."""
    parsed = _parse_object(body)
    if parsed is None:
        raise Unavailable("the API server's response is not a JSON object")
    return parsed


def error_of(path: str, status: int, body: bytes) -> ClusterError:
    """Return the exception that represents a failed (non-2xx) response to a request for ``path``."""
    parsed = _parse_object(body) or {}
    words = str(parsed.get("message") or body.decode(errors="replace")).split()
    message = " ".join(words)[:MAX_MESSAGE_LENGTH]
    details = parsed.get("details")
    details = details if isinstance(details, dict) else {}
    if status == HTTPStatus.NOT_FOUND:
        return _error_for_404(path, parsed, details, message)
    if status == HTTPStatus.CONFLICT:
        exists = parsed.get("reason") == "AlreadyExists"
        return AlreadyExists(message) if exists else Conflict(message)
    if (
        status in {HTTPStatus.GONE, HTTPStatus.TOO_MANY_REQUESTS}
        or status >= HTTPStatus.INTERNAL_SERVER_ERROR
        or status < HTTPStatus.BAD_REQUEST
    ):
        text = f"the API server is not available ({status}): {message}"
        if status == HTTPStatus.GONE:
            meta = parsed.get("metadata")
            return ListExpired(
                text, str(meta.get("continue") or "") if isinstance(meta, dict) else ""
            )
        return (
            TooManyRequests(text) if status == HTTPStatus.TOO_MANY_REQUESTS else Unavailable(text)
        )
    causes = details.get("causes")
    causes = causes if isinstance(causes, list) else []
    fields = tuple(str(cause.get("field", "")) for cause in causes if isinstance(cause, dict))
    return Refused(status, message, fields)


def _error_for_404(path: str, parsed: Json, details: Json, message: str) -> ClusterError:
    """Return the exception for an HTTP 404 response, which can have two meanings.

    Return NotFound if the requested object does not exist. Return NotServed if the API server does
    not serve the path at all, for example because a CRD is not installed.
    """
    # An object is known to be missing only if the response is a Status that names the object or has
    # a specific message. A plain "404 page not found", or the generic message alone, means that the
    # kind is not served. Such a response says nothing about whether the object exists.
    is_about_object = details.get("name") or not message.startswith(UNKNOWN_KIND_MESSAGE)
    if parsed.get("reason") == "NotFound" and is_about_object:
        return NotFound(message)
    return NotServed(f"the API server does not serve {path}: {message}")


def _parse_object(body: bytes) -> Json | None:
    try:
        parsed = json.loads(body)
    except ValueError, RecursionError:
        return None
    return parsed if isinstance(parsed, dict) else None
