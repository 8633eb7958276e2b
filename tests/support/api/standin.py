"""The embedded API server behind a socket that a test controls.

The embedded server answers every request that no rule answers first. This module adds what happens on the
wire: a log of the requests with their headers, scripted replies, delays, and lost connections.
"""

import copy
import json
import threading
from collections.abc import Callable, Iterator, Mapping, MutableMapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Final, override
from urllib.parse import parse_qsl, unquote, urlsplit

from urllib3 import HTTPHeaderDict

from noderotation.simulator.cluster.httpapi.httpserver import Answer, Request
from noderotation.simulator.cluster.httpapi.server import ApiServer
from noderotation.simulator.cluster.httpapi.targets import prefix_of
from noderotation.simulator.cluster.store.defaults import complete
from noderotation.simulator.cluster.store.kinds import SERVED
from tests.support.api.editable_store import EditableStore, Objects, key_of, target_of

Json = dict[str, Any]


@dataclass(frozen=True)
class Seen:
    """One request as it arrived."""

    method: str
    path: str
    query: Mapping[str, str]
    headers: Mapping[str, str]
    body: Any


@dataclass(frozen=True)
class Reply:
    """An answer after ``wait`` seconds, byte by byte with ``drip`` seconds between when that is set.

    It waits for an event too, if there is one. Status 0 hangs up without a word.
    """

    status: int
    body: Json | bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    wait: float = 0
    drip: float = 0
    after: threading.Event | None = None


LONG: Final = 60.0
"""Seconds for which nobody waits for an answer, however busy the machine is."""
Rule = Callable[[Seen], Reply | None]


def status_of(code: int, reason: str, **details: str) -> Reply:
    """Write the Status object that goes with an error."""
    body = {
        "kind": "Status",
        "apiVersion": "v1",
        "status": "Failure",
        "message": details.pop("message", reason.lower()),
        "reason": reason,
        "details": details,
        "code": code,
    }
    return Reply(code, body)


HANG_UP: Final = Reply(0)
NOT_SERVED: Final = Reply(404, b"404 page not found\n", {"Content-Type": "text/plain"})


class ObjectsByPath(MutableMapping[str, Json]):
    """The stored objects themselves, which a test may edit, by their API paths."""

    def __init__(self, stored: Objects) -> None:
        self._stored = stored

    def _place(self, path: str) -> tuple[dict[str, Json], str]:
        target = target_of(path)
        entries = self._stored.setdefault(target.resource.plural, {})
        return entries, key_of(target.namespace, target.name)

    @override
    def __getitem__(self, path: str) -> Json:
        entries, key = self._place(path)
        return entries[key]

    @override
    def __setitem__(self, path: str, obj: Json) -> None:
        entries, key = self._place(path)
        entries[key] = obj

    @override
    def __delitem__(self, path: str) -> None:
        entries, key = self._place(path)
        del entries[key]

    @override
    def __iter__(self) -> Iterator[str]:
        for kind in SERVED:
            for key in self._stored.get(kind.plural, ()):
                namespace, _, name = key.rpartition("/")
                scope = f"/namespaces/{namespace}" if namespace else ""
                yield f"{prefix_of(kind.api_version)}{scope}/{kind.plural}/{name}"

    @override
    def __len__(self) -> int:
        return sum(map(len, self._stored.values()))


class StandIn:
    """A server with its ``objects``, a log of the requests, and rules that may answer first."""

    def __init__(self) -> None:
        self._stored: Objects = {}
        self._store = EditableStore(lambda: datetime.now(UTC), self._stored, revision=100)
        self._api = ApiServer(self._store)
        self.objects = ObjectsByPath(self._stored)
        self.seen: list[Seen] = []
        self.rules: list[Rule] = []
        self.page = 500
        """The most objects in a page of a list, whatever the client asks for."""
        self.connections = 0
        self.was_waited_for = False
        """Whether an answer has left that was kept back for ``LONG``."""
        self.stopped = threading.Event()
        self._lock = threading.Lock()
        self._server = ThreadingHTTPServer(("127.0.0.1", 0), _handler(self))
        self._server.daemon_threads = True
        self._thread = threading.Thread(target=self._server.serve_forever, args=(0.01,))
        self._thread.start()

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self._server.server_port}"

    def stop(self) -> None:
        self.stopped.set()
        self._server.shutdown()
        self._thread.join()
        self._server.server_close()

    def keep_back(self, reply: Reply) -> None:
        """Wait until an answer may leave; for the end of this server, too."""
        if not self.stopped.wait(reply.wait) and reply.wait >= LONG:
            self.was_waited_for = True
        if reply.after is not None:
            reply.after.wait(LONG)

    def put(self, collection: str, *objects: Json) -> None:
        """Store objects, with the API server's defaults, a UID and a resourceVersion if they lack those."""
        target = target_of(collection)
        kind = target.resource
        for given in objects:
            stored = {"apiVersion": kind.api_version, "kind": kind.kind, **copy.deepcopy(given)}
            complete(kind, stored)
            meta = stored["metadata"]
            meta.setdefault("uid", f"uid-{meta['name']}")
            if kind.namespaced:
                meta.setdefault("namespace", target.namespace or "default")
            if "resourceVersion" not in meta:
                self._store.touch(stored)
            key = key_of(meta.get("namespace"), meta["name"])
            self._stored.setdefault(kind.plural, {})[key] = stored

    def stop_serving(self, *prefixes: str) -> None:
        """Remove the kinds whose collections' paths begin like this, as if their CRDs were missing."""
        served = [
            kind
            for kind in self._store.served
            if not f"{prefix_of(kind.api_version)}/{kind.plural}".startswith(prefixes)
        ]
        self._store.serve(served)
        self._api = ApiServer(self._store)

    def writes(self) -> list[tuple[str, str]]:
        return [(seen.method, seen.path) for seen in self.seen if seen.method != "GET"]

    def answer(self, seen: Seen) -> Reply:
        with self._lock:
            self.seen.append(seen)
            for rule in self.rules:
                reply = rule(seen)
                if reply is not None:
                    return reply
            return self._pass_on(seen)

    def _pass_on(self, seen: Seen) -> Reply:
        query = dict(seen.query)
        if "limit" in query:
            query["limit"] = str(min(int(query["limit"]), self.page))
        request = Request(
            seen.method,
            unquote(seen.path),
            query,
            seen.headers.get("Content-Type", ""),
            b"" if seen.body is None else json.dumps(seen.body).encode(),
            accept=seen.headers.get("Accept", ""),
        )
        answer = self._api.respond(request)
        # The requests are in ``seen``. A second log would grow in the test of the client's memory.
        self._api.calls.clear()
        assert isinstance(answer, Answer), "The stand-in serves no watches."
        headers = {"Content-Type": answer.content_type, **answer.headers}
        return Reply(answer.status, answer.body, headers)


def _handler(standin: StandIn) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        # Else the second write of an answer waits 40 ms for the acknowledgement of the first.
        disable_nagle_algorithm = True

        @override
        def setup(self) -> None:
            super().setup()
            standin.connections += 1

        @override
        def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
            """Say nothing."""

        def serve(self) -> None:
            length = int(self.headers.get("Content-Length") or 0)
            raw = self.rfile.read(length)
            url = urlsplit(self.path)
            seen = Seen(
                self.command,
                url.path,
                dict(parse_qsl(url.query)),
                HTTPHeaderDict(self.headers.items()),
                json.loads(raw) if raw else None,
            )
            self._reply(standin.answer(seen))

        def _reply(self, reply: Reply) -> None:
            body = reply.body if isinstance(reply.body, bytes) else json.dumps(reply.body).encode()
            standin.keep_back(reply)
            if reply.status == 0:
                self.close_connection = True
                return
            self.send_response(reply.status)
            for name, value in reply.headers.items():
                self.send_header(name, value)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            try:
                for at in range(0, len(body), 1 if reply.drip else max(1, len(body))):
                    self.wfile.write(body[at : at + 1] if reply.drip else body)
                    standin.stopped.wait(reply.drip)
                    standin.was_waited_for |= at * reply.drip >= LONG
            except OSError:
                self.close_connection = True

    for verb in ("GET", "POST", "PUT", "PATCH", "DELETE"):
        setattr(Handler, f"do_{verb}", Handler.serve)
    return Handler
