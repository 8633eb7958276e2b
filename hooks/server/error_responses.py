"""This module builds the error responses for requests that fail outside the WSGI application.

Most of these are requests that gunicorn's HTTP parser rejects. The responses have the same JSON format
as the application's errors, whose status codes are defined in :mod:`hooks.app.errors`.
"""

import json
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
    (LimitRequestLine, 414, "URI Too Long", "TargetTooLong"),
    (Busy, 503, "Service Unavailable", "Busy"),
    (LargeBody, 413, "Content Too Large", "BodyTooLarge"),
    (LimitRequestHeaders, 431, "Request Header Fields Too Large", "HeadTooLarge"),
    (ExpectationFailed, 417, "Expectation Failed", "ExpectationFailed"),
    (UnsupportedTransferCoding, 501, "Not Implemented", "UnknownTransferCoding"),
    (ParseException, 400, "Bad Request", "BadRequest"),
    (BaseException, 500, "Internal Server Error", "Internal"),
)
"""The HTTP status, reason phrase and error code for each type of exception raised outside the application.

The first matching row applies.
"""


def build_error_response(error: BaseException) -> bytes:
    """Return the complete HTTP error response for an exception raised outside the WSGI application.

    The response has the header ``Connection: close``.
    """
    status, phrase, code = next(
        (status, phrase, code)
        for error_type, status, phrase, code in ERROR_STATUSES
        if isinstance(error, error_type)
    )
    is_parse_error = isinstance(error, ParseException)
    message = (
        str(error)[:MAX_MESSAGE_LENGTH]
        if is_parse_error
        else ("An internal error occurred. See the server log for details.")
    )
    body = json.dumps({"error": {"code": code, "field": "", "message": message}}).encode()
    head = (
        f"HTTP/1.1 {status} {phrase}\r\n"
        "Content-Type: application/json\r\n"
        f"Content-Length: {len(body)}\r\n"
        "Connection: close\r\n"
        "\r\n"
    )
    return head.encode() + body
