"""Calling a hook the way Metacontroller does.

Owns the HTTP request (method, headers, time-out) and what a status means. A call that
times out is given up here and may go on running in the hook. Leaves the shapes of answers to
:mod:`noderotation.simulator.cluster.metacontroller.answers`.
"""

import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Final, Protocol

import urllib3
from pydantic_core import to_json

from noderotation.simulator.cluster.errors import HookCallError, StoppedError
from noderotation.simulator.cluster.metacontroller.clientgo.streams import cut_off
from noderotation.simulator.cluster.objects import Obj

_HEADERS: Final = {
    "User-Agent": "Go-http-client/1.1",
    "Content-Type": "application/json",
    "Accept-Encoding": "gzip",
}


@dataclass(frozen=True, slots=True)
class Reply:
    """What came back over the wire."""

    status: int
    body: bytes


class Transport(Protocol):
    """Where a request goes; raises HookCallError when no whole reply comes in time."""

    def post(self, body: bytes) -> Reply:
        """Send a body and wait for the reply."""
        ...


type _Texts = dict[int, tuple[Obj, bytes]]
"""Kubernetes objects with their JSON, by ``id``. An entry keeps its object alive, so the ID stays unique."""


@dataclass(slots=True)
class Hook[T]:
    """One hook of one controller. ``decode`` is one of the decoders of :mod:`.answers`."""

    transport: Transport
    decode: Callable[[bytes], T]
    _last_sent: _Texts = field(default_factory=dict, init=False, repr=False)

    def call(self, request: Obj) -> T:
        """Return the decoded answer, or raise HookCallError.

        The real Metacontroller treats a 429 specially. Our hooks never send one, so it is an error here.
        """
        reply = self.transport.post(self._encoded(request))
        if reply.status != HTTPStatus.OK:
            text = reply.body.decode("utf-8", "replace")
            raise HookCallError(f"unsupported status code: {reply.status} body: {text}")
        return self.decode(reply.body)

    def _encoded(self, request: Obj) -> bytes:
        """Return the request as JSON. Cached objects are never edited, so their last JSON is still right."""
        known = self._last_sent
        sent: _Texts = {}

        def encode(value: object) -> bytes:
            if not isinstance(value, dict):
                return to_json(value)
            if "metadata" in value:
                sent[id(value)] = known.get(id(value)) or (value, to_json(value))
                return sent[id(value)][1]
            members = [b"%b:%b" % (to_json(key), encode(item)) for key, item in value.items()]
            return b"{%b}" % b",".join(members)

        body = encode(request)
        self._last_sent = sent
        return body


class HttpTransport:
    """A webhook. Connections are kept open, one for each thread that calls."""

    def __init__(
        self,
        url: str,
        timeout: float,
        authorization: str,
        headers: Mapping[str, str] = frozendict(_HEADERS),
    ) -> None:
        """Call ``url`` within ``timeout`` seconds, with this Authorization header unless empty."""
        self._url = url
        self._timeout = timeout
        self._headers = {**headers, **({"Authorization": authorization} if authorization else {})}
        self._local = threading.local()
        self._closed = threading.Event()

    def close(self) -> None:
        """Void the replies of the calls that are still running."""
        self._closed.set()

    def post(self, body: bytes) -> Reply:
        """Send a body; raise StoppedError when the reply comes after :meth:`close`."""
        try:
            return self._exchange(body)
        finally:
            if self._closed.is_set():
                raise StoppedError(f"stopped while {self._url} was called")

    def _exchange(self, body: bytes) -> Reply:
        # The time-out covers the whole exchange, the reply's body included.
        expired, end = threading.Event(), time.monotonic() + self._timeout
        try:
            response = self._connections().urlopen(
                "POST", self._url, body=body, preload_content=False, redirect=False
            )
            watchdog = threading.Timer(end - time.monotonic(), _give_up, (response, expired))
            watchdog.daemon = True
            watchdog.start()
            try:
                content = response.read()
            finally:
                watchdog.cancel()
        except urllib3.exceptions.ReadTimeoutError as error:
            raise self._timed_out() from error
        except urllib3.exceptions.HTTPError as error:
            # `doctor` recognizes a server that is still starting by these words of Go's client.
            step = "dial tcp: " if isinstance(error, urllib3.exceptions.NewConnectionError) else ""
            raise (
                self._timed_out()
                if time.monotonic() >= end
                else HookCallError(f'http error: Post "{self._url}": {step}{error}')
            ) from error
        if expired.is_set():
            raise self._timed_out()
        return Reply(response.status, content)

    def _timed_out(self) -> HookCallError:
        return HookCallError(
            f'http error: Post "{self._url}": context deadline exceeded '
            "(Client.Timeout exceeded while awaiting headers)"
        )

    def _connections(self) -> urllib3.PoolManager:
        own: urllib3.PoolManager | None = getattr(self._local, "connections", None)
        if own is None:
            own = urllib3.PoolManager(headers=self._headers, timeout=self._timeout, retries=False)
            self._local.connections = own
        return own


def _give_up(response: urllib3.BaseHTTPResponse, expired: threading.Event) -> None:
    expired.set()
    cut_off(response)
