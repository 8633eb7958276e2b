"""Runs the product's API clients against the embedded API server, logs their calls, and injects faults.

This module knows no kind and no method of a client, so a new read or write needs no change here.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property, partial
from typing import Any, Final, override

import urllib3

from hooks.cluster.connection import NO_QUERY, Connection
from hooks.cluster.drain import DrainApiClient
from hooks.cluster.errors import AlreadyExists, ClusterError
from hooks.cluster.verbs import ApiClient
from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controllers.eviction import evict
from noderotation.simulator.cluster.httpapi.server import ApiServer
from noderotation.simulator.cluster.httpapi.subresources import evictions
from noderotation.simulator.cluster.store.identity import copied
from noderotation.simulator.cluster.store.kinds import SERVED
from noderotation.simulator.in_process import connect_to, response_of
from tests.support.api.editable_store import EditableStore, Objects, key_of, target_of

Json = dict[str, Any]

EVENING = "2026-11-29T20:00:00Z"
CLAIM, POOL, NODE, POD = "nodeclaims", "nodepools", "nodes", "pods"
BUDGET, DEPLOYMENT, REPLICASET = "poddisruptionbudgets", "deployments", "replicasets"
FIRST_REVISION: Final = 1_000_000
"""This is later than the resourceVersion of any recorded object."""
_ON_ONE_NODE: Final = re.compile(r"spec\.nodeName=([^,]+)")


class Client(ApiClient, DrainApiClient):
    """The product's calls of a rotation and of the graceful drain together."""


class Live:
    """A cluster whose ``objects`` a test may edit, with logs of the calls of its client ``api``.

    ``fault`` is called before each call, with words such as "patch nodes" and the object's name. It may
    raise, or return "after" to let a write land and lose its answer.
    """

    def __init__(
        self, objects: Objects, now: str = EVENING, revision: int = FIRST_REVISION
    ) -> None:
        self.objects: Objects = {
            kind.plural: copied(objects.get(kind.plural, {})) for kind in SERVED
        }
        self.now = now
        self.store = EditableStore(self._clock, self.objects, revision=revision)
        self.events: dict[str, Json] = {}
        """The Events that the client has created, by name. They are not among the ``objects``."""
        self.reads: list[str] = []
        self.writes: list[Json] = []
        """The writes that have landed."""
        self.calls: list[Json] = []
        """All reads and writes in their order, including the writes that have failed."""
        self.fault: Callable[[str, str], str | None] = lambda _verb, _name: None

    def _clock(self) -> datetime:
        return datetime.fromisoformat(self.now)

    @cached_property
    def api(self) -> Client:
        """The client whose calls are logged."""
        subresources = {("pods", "eviction"): evictions(self._evict)}
        api_server = ApiServer(self.store, subresources=subresources)
        server = connect_to(partial(response_of, api_server))
        return Client(_Logged("", urllib3.PoolManager(), lambda: None, live=self, server=server))

    def _evict(
        self, namespace: str, name: str, *, uid: str, grace_seconds: int | None, dry_run: bool
    ) -> None:
        clock = VirtualClock(self._clock())
        evict(
            self.store,
            clock,
            namespace,
            name,
            uid=uid,
            grace_seconds=grace_seconds,
            dry_run=dry_run,
        )

    def within(self, _deadline: float) -> Client:
        """Return the client, for a hook that asks for one with a deadline."""
        return self.api

    def touch(self, thing: Json) -> None:
        """Move an object's resourceVersion, as every change does."""
        self.store.touch(thing)

    @contextmanager
    def writing(self, verb: str, name: str, logged: Json) -> Iterator[None]:
        """Enclose one write of the client, such as "patch nodes". ``logged`` describes the write."""
        try:
            loses_answer = self.fault(verb, name) == "after"
            yield
        except ClusterError as error:
            self.calls.append(_failure(logged, error))
            raise
        self.writes.append(logged)
        self.calls.append(logged)
        if loses_answer:
            raise ClusterError("the answer was lost")


def _failure(logged: Json, error: ClusterError) -> Json:
    if "event" in logged and isinstance(error, AlreadyExists):
        return {"event": logged["name"], "there": True}
    verb, target = next(iter(logged.items()))
    return {verb: logged.get("name", target), "raises": type(error).__name__}


@dataclass(frozen=True, slots=True)
class _Logged(Connection):
    """Passes each call on to ``server``, after the cluster has logged it and may have injected a fault."""

    live: Live = field(kw_only=True)
    server: Connection = field(kw_only=True)

    @override
    def get(self, path: str, query: Mapping[str, str] = NO_QUERY) -> Json:
        target = target_of(path)
        kind, key = target.shown, key_of(target.namespace, target.name)
        self.live.reads.append(f"get {kind} {key}")
        self.live.calls.append({"get": f"{kind}/{key}"})
        self.live.fault(f"get {kind}", key)
        return self.server.get(path, query)

    @override
    def items(self, path: str, query: Mapping[str, str] = NO_QUERY) -> Iterator[Json]:
        target = target_of(path)
        on_one_node = _ON_ONE_NODE.fullmatch(query.get("fieldSelector", ""))
        node = on_one_node[1] if on_one_node else ""
        self.live.reads.append(f"list {target.shown} {node}".strip())
        self.live.calls.append({"list": f"{target.shown}/{target.place}"})
        self.live.fault(f"list {target.shown}", node)
        return self.server.items(path, query)

    @override
    def patch(
        self,
        path: str,
        ops: Sequence[Json],
        *,
        ask: bool = True,
        query: Mapping[str, str] = NO_QUERY,
    ) -> Json:
        target = target_of(path)
        kind, key = target.shown, key_of(target.namespace, target.name)
        if query:
            self._log_dry_run(f"patch {kind}", key)
            return self.server.patch(path, ops, ask=ask, query=query)
        with self.live.writing(f"patch {kind}", key, {"patch": f"{kind}/{key}", "ops": list(ops)}):
            return self.server.patch(path, ops, ask=ask)

    @override
    def delete(
        self, path: str, *, uid: str, resource_version: str | None = None, dry_run: bool = False
    ) -> None:
        target = target_of(path)
        logged = {"delete": f"{target.shown}/{target.name}", "uid": uid}
        if resource_version is not None:
            logged["resourceVersion"] = resource_version
        if dry_run:
            self._log_dry_run(f"delete {target.shown}", target.name)
            self.server.delete(path, uid=uid, resource_version=resource_version, dry_run=True)
            return
        with self.live.writing(f"delete {target.shown}", target.name, logged):
            self.server.delete(path, uid=uid, resource_version=resource_version)

    @override
    def create(self, path: str, body: Json, query: Mapping[str, str] = NO_QUERY) -> Json:
        if body.get("kind") == "Eviction":
            return self._evict(path, body, query)
        target, name = target_of(path), body["metadata"]["name"]
        if target.shown == "events":
            return self._create_event(path, target.place, body)
        logged = {"create": f"{target.shown}/{key_of(target.namespace, name)}"}
        with self.live.writing(f"create {target.shown}", name, logged):
            return self.server.create(path, body)

    def _evict(self, path: str, body: Json, query: Mapping[str, str]) -> Json:
        key = key_of(body["metadata"]["namespace"], body["metadata"]["name"])
        if query:
            self._log_dry_run("create evictions", key)
            return self.server.create(path, body, query)
        with self.live.writing("create evictions", key, {"evict": f"pods/{key}"}):
            return self.server.create(path, body)

    def _log_dry_run(self, verb: str, key: str) -> None:
        self.live.reads.append(f"try {verb} {key}")
        self.live.calls.append({"try": f"{verb} {key}"})
        self.live.fault(f"try {verb}", key)

    def _create_event(self, path: str, namespace: str, body: Json) -> Json:
        name, regarding = body["metadata"]["name"], body["regarding"]
        logged = {"event": f"{namespace}/{regarding['kind']}", "regarding": regarding["name"]}
        logged |= {key: body[key] for key in ("reason", "type", "note")} | {"name": name}
        with self.live.writing("create events", name, logged):
            if name in self.live.events:
                raise AlreadyExists(f'events "{name}" already exists')
            # The server only validates the Event, because a new object would look like progress to tests.
            created = self.server.create(f"{path}?dryRun=All", body)
            self.live.events[name] = copied(body)
            return created
