"""An API server over HTTP, on a store.

Owns which verb a request is, and the log of calls. Several may stand on one store, so that the
calls of different clients are told apart.
"""

import threading
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import UTC
from email.utils import format_datetime
from functools import cached_property
from http import HTTPStatus
from typing import NamedTuple, Self

from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.httpapi.bodies import (
    NOT_SERVED,
    as_accepted,
    decoded,
    decoded_object,
    refused,
)
from noderotation.simulator.cluster.httpapi.discovery import Discovery
from noderotation.simulator.cluster.httpapi.httpserver import Answer, HttpServer, Request, Stream
from noderotation.simulator.cluster.httpapi.reading import Reader
from noderotation.simulator.cluster.httpapi.subresources import (
    Subresource,
    SubresourceCall,
    bindings,
)
from noderotation.simulator.cluster.httpapi.targets import Paths, Target, verb_of
from noderotation.simulator.cluster.httpapi.watching import watch
from noderotation.simulator.cluster.httpapi.writing import Writer, is_dry_run
from noderotation.simulator.cluster.objects import metadata_of
from noderotation.simulator.cluster.store.apierrors import RefusedError, not_served
from noderotation.simulator.cluster.store.eventconversion import served_versions
from noderotation.simulator.cluster.store.store import ObjectStore


class Call(NamedTuple):
    """One call: the verb as the audit log has it, ``plural`` or ``plural/subresource``, the name."""

    verb: str
    resource: str
    name: str
    status: int


class ApiServer:
    """An API server on loopback, from :meth:`start` to :meth:`stop`, or as a context."""

    def __init__(
        self,
        store: ObjectStore,
        *,
        subresources: Mapping[tuple[str, str], Subresource] | None = None,
    ) -> None:
        """Stand on a store; ``subresources`` answer for ``(plural, subresource)``."""
        self._subresources = {("pods", "binding"): bindings(store), **(subresources or {})}
        self._store = store
        self._paths = Paths(served_versions(store.served))
        self._reader = Reader(store)
        self._writer = Writer(store)
        self._stopped = threading.Event()
        self.calls: list[Call] = []
        """Every call so far, in the order of the answers."""

    @cached_property
    def _http(self) -> HttpServer:
        """The listener. A server that is only called through :meth:`respond` binds no port."""
        return HttpServer(self.respond)

    @cached_property
    def _discovery(self) -> Discovery:
        return Discovery(served_versions(self._store.served), self._subresources)

    @property
    def url(self) -> str:
        """Where it listens: ``http://127.0.0.1:port``."""
        return self._http.url

    @property
    def bytes_sent(self) -> int:
        """The size of all responses so far, after any compression. Watches are not counted."""
        return self._http.bytes_sent

    def start(self) -> None:
        """Begin to serve."""
        self._http.start()

    def stop(self) -> None:
        """Stop to serve and close every connection at once, also idle ones."""
        self._stopped.set()
        self._http.stop()

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def respond(self, request: Request) -> Answer | Stream:
        """Answer one request, whether it came over the socket or not."""
        target = self._paths.target(request.path)
        if target is None:
            return self._about_itself(request)
        verb = verb_of(request, target)
        try:
            response = self._verb(verb, target, request)
            if isinstance(response, Answer):
                response = as_accepted(response, request.accept)
        except ApiError as error:
            response = refused(error)
        status = response.status if isinstance(response, Answer) else HTTPStatus.OK
        self.calls.append(Call(verb, target.shown, _name(verb, target, response), int(status)))
        return response

    def _about_itself(self, request: Request) -> Answer:
        found = self._discovery.find(request.path) if request.method == "GET" else None
        response = found or self._nothing_at(request.path)
        # `noderotation rotate` takes the cluster's time from this header.
        date = format_datetime(self._store.now().astimezone(UTC), usegmt=True)
        response = replace(response, headers={**response.headers, "Date": date})
        self.calls.append(Call(request.method.lower(), request.path, "", int(response.status)))
        return response

    def _nothing_at(self, path: str) -> Answer:
        return refused(not_served()) if self._paths.is_built_in(path) else NOT_SERVED

    def _verb(self, verb: str, target: Target, request: Request) -> Answer | Stream:
        if (
            target.subresource
            and (target.resource.plural, target.subresource) in self._subresources
        ):
            return self._subresource(verb, target, request)
        if target.subresource not in {"", "status"} or (
            target.subresource and not target.resource.has_status
        ):
            return self._nothing_at(request.path)
        match verb:
            case "get":
                return self._reader.get(target)
            case "list":
                return self._reader.list(target, request)
            case "watch":
                return Stream(watch(self._store, target, request, self._stopped.is_set))
            case _:
                return self._write(verb, target, request)

    def _write(self, verb: str, target: Target, request: Request) -> Answer:
        writes: Mapping[tuple[str, bool], Callable[[Target, Request], Answer]] = {
            ("create", False): self._writer.create,
            ("update", True): self._writer.update,
            ("patch", True): self._writer.patch,
            ("delete", True): self._writer.delete,
        }
        write = writes.get((verb, bool(target.name)))
        if write is None:
            raise RefusedError(
                HTTPStatus.METHOD_NOT_ALLOWED,
                "MethodNotAllowed",
                "the server does not allow this method on the requested resource",
                {},
            )
        return write(target, request)

    def _subresource(self, verb: str, target: Target, request: Request) -> Answer:
        handle = self._subresources[target.resource.plural, target.subresource]
        body = decoded_object(request.body)
        call = SubresourceCall(
            verb,
            target.place,
            target.name,
            body,
            dry_run=is_dry_run(request),
            query=request.query,
            user_agent=request.user_agent,
        )
        return handle(call)


def _name(verb: str, target: Target, response: Answer | Stream) -> str:
    """Return the name of the object, of a created one the name that it got."""
    if target.name or verb != "create" or not isinstance(response, Answer):
        return target.name
    if response.status != HTTPStatus.CREATED:
        return ""
    created = decoded(response.body)
    return str(metadata_of(created).get("name", "")) if isinstance(created, dict) else ""
