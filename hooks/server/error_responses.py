"""This module builds the error responses for requests that fail outside the WSGI application.

Most of these are requests that gunicorn's HTTP parser rejects. The responses have the same JSON format
as the application's errors, whose status codes are defined in :mod:`hooks.app.errors`.
"""

import json
from http import HTTPStatus
from typing import Final

from gunicorn.http.errors import (
    ExpectationFailed,
    LimitRequestHeaders,
    LimitRequestLine,
    ParseException,
    UnsupportedTransferCoding,
)

MAX_MESSAGE_LENGTH: Final = 200
"""The maximum number of characters in an error message. The parser's messages quote the client's input."""


class Busy(ParseException):
    """The error that rejects a large request (HTTP 503) because queued requests use too much memory."""


class LargeBody(ParseException):
    """The error that rejects a request (HTTP 413) because its chunked body exceeds the maximum body size."""


ERROR_STATUSES: Final = (
    (LimitRequestLine, 414, "TargetTooLong"),
    (Busy, 503, "Busy"),
    (LargeBody, 413, "BodyTooLarge"),
    (LimitRequestHeaders, 431, "HeadTooLarge"),
    (ExpectationFailed, 417, "ExpectationFailed"),
    (UnsupportedTransferCoding, 501, "UnknownTransferCoding"),
    (ParseException, 400, "BadRequest"),
    (BaseException, 500, "Internal"),
)
"""The HTTP status and error code for each type of exception raised outside the application.

The first matching row applies.
"""


def build_error_response(error: BaseException) -> bytes:
    """Return the complete HTTP error response for an exception raised outside the WSGI application.

    The response has the header ``Connection: close``.
    """
    status, code = next(
        (status, code) for kind, status, code in ERROR_STATUSES if isinstance(error, kind)
    )
    message = "An internal error occurred. See the server log for details."
    if isinstance(error, ParseException):
        message = str(error)[:MAX_MESSAGE_LENGTH]
    body = json.dumps({"error": {"code": code, "field": "", "message": message}}).encode()
    head = (
        f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\n"
        "Content-Type: application/json\r\n"
        f"Content-Length: {len(body)}\r\n"
        "Connection: close\r\n"
        "\r\n"
    )
    return head.encode() + body
