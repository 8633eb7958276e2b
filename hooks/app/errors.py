"""Turns the exceptions that are raised while handling a request into JSON error responses.

:data:`ERRORS` is the application's only mapping from exceptions to HTTP status codes. Requests that are
not valid HTTP never reach the application; :mod:`hooks.server.error_responses` handles those.
"""

import json
from collections.abc import Mapping
from typing import Final

from flask import Response, g, request
from structlog import get_logger
from werkzeug.exceptions import (
    HTTPException,
    MethodNotAllowed,
    NotFound,
    RequestEntityTooLarge,
    RequestTimeout,
    ServiceUnavailable,
    Unauthorized,
    UnsupportedMediaType,
)

from hooks import names
from hooks.cluster.errors import ClusterError
from hooks.protocol.errors import ShapeError

JSON: Final = "application/json"
INTERNAL_SERVER_ERROR: Final = 500

ERRORS: Final[tuple[tuple[type[Exception], int, str, str], ...]] = (
    (ShapeError, 400, "WrongShape", "body"),
    (Unauthorized, 401, "Unauthorized", "Authorization"),
    (NotFound, 404, "NotFound", ""),
    (MethodNotAllowed, 405, "MethodNotAllowed", ""),
    (RequestTimeout, 408, "BodyIncomplete", "body"),
    (RequestEntityTooLarge, 413, "BodyTooLarge", "body"),
    (UnsupportedMediaType, 415, "NotJSON", "Content-Type"),
    # Never respond with 429. Without a positive Retry-After header, Metacontroller would retry immediately
    # and forever.
    (ClusterError, 503, "ClusterUnavailable", ""),
    (ServiceUnavailable, 503, "NotReady", ""),
    (HTTPException, 400, "BadRequest", ""),
    (Exception, INTERNAL_SERVER_ERROR, "Internal", ""),
)
"""The HTTP response for each exception class. The first matching row applies.

A row holds the exception class, the HTTP status, the error code, and the request field to report if the
exception does not name one.
"""


def error_response(error: Exception) -> Response:
    """Log an exception and return its JSON error response.

    An unexpected exception is logged with a traceback. It gets a generic message, so that no details are
    revealed to the caller.
    """
    status, code, field = next(
        (status, code, field) for kind, status, code, field in ERRORS if isinstance(error, kind)
    )
    match error:
        case ShapeError():
            field = error.field
            message = f"The server rejected the request, because its JSON is invalid ({error})."
        case ClusterError():
            message = str(error)
        case HTTPException():
            message = error.description or error.name
        case _:
            message = "An internal error occurred. Search the server's log for the request_id."
    # The token follows the path of the eviction webhook, and must not be logged.
    before, webhook, _ = request.path.partition(names.ADMISSION_EVICTION)
    log = get_logger()
    log_fields = {"request_id": g.request_id, "path": before + webhook}
    details = {"code": code, "field": field, "message": message}
    if status == INTERNAL_SERVER_ERROR:
        log.error("request failed", **log_fields, exc_info=error)
        details["request_id"] = g.request_id
    else:
        log.warning("request refused", **log_fields, status=status, **details)
    response = json_response({"error": details}, status)
    if isinstance(error, Unauthorized):
        response.headers["WWW-Authenticate"] = "Bearer"
    if isinstance(error, MethodNotAllowed):
        response.headers["Allow"] = ", ".join(sorted(error.valid_methods or ()))
    return response


def json_response(value: Mapping[str, object], status: int = 200) -> Response:
    """Return an HTTP response with ``value`` as its JSON body."""
    return Response(json.dumps(value), status, mimetype=JSON)
