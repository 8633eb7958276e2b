"""This module buffers an incoming HTTP request and detects when a thread can handle it.

It parses only as much HTTP/1.1 as it needs to find the end of a request. It does not validate the request:
gunicorn still parses and validates every request that is handed to a thread. In this module, "head" means
the request line and the headers.
"""

import re
from collections.abc import Callable
from enum import Enum, auto
from typing import Final

from hooks.app.checks import bearer_token

MAX_HEADER_BYTES: Final = 64 * 1024
"""The maximum size in bytes of a request's request line and headers together, or of its trailers."""
MAX_CHUNK_SIZE_LINE: Final = 1024
"""The maximum length in bytes of the line that gives a chunk's size in a chunked request body."""

_END_OF_LINE: Final = b"\r\n"
_END_OF_HEAD: Final = b"\r\n\r\n"
_CONTENT_LENGTH: Final = re.compile(rb"\ncontent-length:[ \t]*([0-9]{1,15})[ \t]*(?:\r|$)")
_AUTHORIZATION: Final = re.compile(rb"\nauthorization:([^\r]*)", re.IGNORECASE)
_CHUNKED: Final = re.compile(rb"\ntransfer-encoding:[^\r]*chunked")
_EXPECT_CONTINUE: Final = re.compile(rb"\nexpect:[ \t]*100-continue")
_CHUNK_SIZE: Final = re.compile(rb"([0-9a-f]{1,15})[ \t]*(?:;.*)?")


class Progress(Enum):
    """The state of an HTTP request that is being received."""

    PARTIAL = auto()
    """More bytes must arrive before a thread can handle the request."""
    READY = auto()
    """The request is complete, or it will be rejected without the rest, so a thread can handle it."""
    TOO_LARGE = auto()
    """The request's chunked body exceeds the maximum body size."""
    OVERLONG = auto()
    """The request's headers, its trailers or a chunk's size line exceed their length limit."""


class IncomingRequest:
    """A buffer that collects the bytes of one HTTP request and detects when the request is complete.

    The caller supplies a token check, ``admits``, which takes the request's bearer token (or None) and
    returns whether the token is valid. If the check fails, or the declared body size exceeds ``body_limit``
    bytes, the request counts as complete as soon as its headers have arrived.
    """

    # The deadline for the complete request, in seconds of the monotonic clock.
    due: float
    data: bytearray
    # Whether the client waits for "100 Continue" before it sends the body.
    expects_continue: bool

    def __init__(self, due: float, body_limit: int, admits: Callable[[bytes | None], bool]) -> None:
        self.due = due
        self.data = bytearray()
        self.expects_continue = False
        self._body_limit = body_limit
        self._admits = admits
        self._position = 0
        self._in_head = True
        self._chunked = False
        self._body_size = 0

    @property
    def buffered_bytes(self) -> int:
        """The number of bytes buffered for this request, or 0 while its headers are still incomplete.

        The server uses this number to limit the memory of all incomplete requests. Headers are small, so a
        request counts only after its headers have arrived.
        """
        return 0 if self._in_head else len(self.data)

    def add(self, data: bytes) -> Progress:
        """Append received bytes to the buffer, and return the resulting state of the request."""
        self.data += data
        if self._in_head and not self._find_body():
            return _partial_or_overlong(len(self.data), MAX_HEADER_BYTES)
        if self._chunked:
            return self._scan_chunks()
        return Progress.READY if len(self.data) >= self._position else Progress.PARTIAL

    def _find_body(self) -> bool:
        """Return whether all headers have arrived, and if so, determine how much body to wait for."""
        end = self.data.find(_END_OF_HEAD, self._position)
        if end < 0:
            self._position = max(0, len(self.data) - len(_END_OF_HEAD) + 1)
            return False
        self._in_head = False
        self._position = end + len(_END_OF_HEAD)
        head = bytes(self.data[:end])
        # If the token is rejected or the body is too large, the server neither waits for the body nor
        # buffers it. The client gets an error response without having to send the body.
        authorization = _AUTHORIZATION.search(head)
        if not self._admits(bearer_token(authorization[1].strip()) if authorization else None):
            return True
        head = head.lower()
        self.expects_continue = _EXPECT_CONTINUE.search(head) is not None
        self._chunked = _CHUNKED.search(head) is not None
        length = _CONTENT_LENGTH.search(head)
        if length is not None and int(length[1]) <= self._body_limit:
            self._position += int(length[1])
        return True

    def _scan_chunks(self) -> Progress:
        """Return whether a chunked request body is complete, still incomplete, or over a size limit.

        Each call continues after the last complete chunk. If a chunk's size line is malformed, return
        ``Progress.READY``, so that gunicorn's parser receives the request and rejects it.
        """
        while (end := self.data.find(_END_OF_LINE, self._position)) >= 0:
            size = _CHUNK_SIZE.fullmatch(self.data[self._position : end].lower())
            if size is None:
                return Progress.READY
            length = int(size[1], 16)
            if self._body_size + length > self._body_limit:
                return Progress.TOO_LARGE
            if length == 0:
                # Trailers may follow the last chunk. Like the headers, they end with an empty line.
                if self.data.find(_END_OF_HEAD, end) >= 0:
                    return Progress.READY
                return _partial_or_overlong(len(self.data) - end, MAX_HEADER_BYTES)
            next_chunk = end + length + 2 * len(_END_OF_LINE)
            if next_chunk > len(self.data):
                return Progress.PARTIAL
            self._body_size += length
            self._position = next_chunk
        return _partial_or_overlong(len(self.data) - self._position, MAX_CHUNK_SIZE_LINE)


def _partial_or_overlong(length: int, limit: int) -> Progress:
    return Progress.PARTIAL if length <= limit else Progress.OVERLONG
