"""Sends one HTTP request to the API server and reads the complete response within a time limit.

This module handles sockets and timeouts, and decides which failed requests are safe to retry.
:mod:`hooks.cluster.responses` interprets the response.
"""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final

import urllib3
from urllib3.exceptions import (
    ConnectTimeoutError,
    HTTPError,
    NewConnectionError,
    ProtocolError,
)
from urllib3.response import BaseHTTPResponse

CONNECT_TIMEOUT: Final = 3.0
"""The timeout for opening a connection, in seconds. It is short enough to leave time for one retry."""
CHUNK_SIZE: Final = 65536
MAX_BODY_SIZE: Final = 128 * 2**20
"""The most bytes of a response, after decompression. A page of 500 ordinary Pods has about 5 MB."""


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request to the API server. ``payload`` is None if the request has no body."""

    method: str
    url: str
    headers: Mapping[str, str]
    payload: bytes | None = None


@dataclass(frozen=True, slots=True)
class Response:
    """An HTTP response from the API server, with any status code."""

    status: int
    headers: Mapping[str, str]
    body: bytes


class TooSlowError(HTTPError):
    """The time limit expired while the response body was still being received."""


class TooLargeError(HTTPError):
    """The response body exceeds the caller's limit."""


def send_request(
    http: urllib3.PoolManager,
    request: Request,
    limit: float,
    clock: Callable[[], float] = time.monotonic,
    *,
    max_bytes: int = 0,
) -> Response:
    """Send an HTTP request once and return the complete response, within ``limit`` seconds.

    Redirects are not followed, and nothing is retried. This function raises urllib3's exceptions,
    which the caller must not let escape from :mod:`hooks.cluster`.
    """
    deadline = clock() + limit
    response = http.request(
        request.method,
        request.url,
        body=request.payload,
        headers=request.headers,
        timeout=urllib3.Timeout(connect=min(limit, CONNECT_TIMEOUT), total=limit),
        retries=False,
        preload_content=False,
    )
    try:
        body = _read_body(response, deadline, clock, max_bytes or MAX_BODY_SIZE)
    except BaseException:
        # Part of the response is still unread, so the connection must not be reused.
        response.close()
        raise
    response.release_conn()
    return Response(response.status, response.headers, body)


def _read_body(
    response: BaseHTTPResponse, deadline: float, clock: Callable[[], float], max_bytes: int
) -> bytes:
    # The socket timeout applies to each read separately, so a response that arrives slowly could
    # take forever. Check the overall deadline after every chunk.
    chunks = []
    size = 0
    while chunk := response.read1(CHUNK_SIZE, decode_content=True):
        chunks.append(chunk)
        size += len(chunk)
        if size > max_bytes:
            raise TooLargeError(f"the response is larger than {max_bytes} bytes")
        if clock() > deadline:
            raise TooSlowError("the API server's response arrived too slowly")
    return b"".join(chunks)


def is_safe_to_retry(method: str, error: Exception) -> bool:
    """Return whether a request that failed with ``error`` can be resent without applying a write twice."""
    # Any request can be retried if no connection was established.
    if isinstance(error, NewConnectionError | ConnectTimeoutError):
        return True
    # A GET can also be retried if the server closed an idle connection. A write is not retried,
    # because the server may already have applied the write.
    return method == "GET" and isinstance(error, ProtocolError)
