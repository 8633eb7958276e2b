"""Two replicas on an unkind network: lost answers, conflicts, stale caches, late calls, deaths."""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta
from random import Random
from threading import current_thread
from typing import override

from pydantic_core import from_json, to_json

from hooks import names
from hooks.cluster import transport
from hooks.cluster.errors import Unavailable
from noderotation.simulator.cluster.errors import HookCallError
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.cluster.objects import name_of
from tests.support.scenarios.embedded_machines import PACE
from tests.support.scenarios.stage import Object
from tests.support.soak.lanes.direct import DirectStage, Replica

LAG = timedelta(seconds=10)
"""How far a cache may be behind, and how late a call may be that Metacontroller has given up."""
KINDS = {"nodes": "Node", "nodeclaims": "NodeClaim"}


class _Killed(BaseException):
    """No handler of the hook server sees its death."""


def _without_the_gone(reply: Reply, request: Object) -> Reply:
    """Metacontroller creates nothing that it has shown; but ours doesn't know what it was made to show."""
    if reply.status != 200:
        return reply
    answer = from_json(reply.body)
    there = set(map(name_of, request["attachments"][names.POD_GROUP].values()))
    kept = [pod for pod in answer["attachments"] if "spec" in pod or name_of(pod) in there]
    return replace(reply, body=to_json(answer | {"attachments": kept}))


def _is_eviction(request: transport.Request) -> bool:
    return request.url.endswith("/eviction")


def _takes_a_pod(request: transport.Request) -> bool:
    """Return whether the call may evict, delete or detach a Pod."""
    return request.method != "GET" and "/pods/" in request.url


def _is_guarded(request: transport.Request) -> bool:
    return request.method == "DELETE" or _takes_a_pod(request)


def _is_taint(request: transport.Request) -> bool:
    if request.method != "PATCH" or "dryRun" in request.url:
        return False
    return b"taints" in (request.payload or b"")


class FaultyStage(DirectStage):
    """Each fault hits ``chance`` of the calls; ``meddle`` may be called right before a patch.

    No user acts between a guard's last read and its delete, eviction or detach, because none can have a
    precondition on another object. ``test_late_changes.py`` tests what follows from such a change.
    """

    def __init__(self, name: str, seed: int) -> None:
        super().__init__(name, pace=replace(PACE, spread=0), seed=seed)
        self.chance = 0.0
        self.faults: Counter[str] = Counter()
        self.meddle: Callable[[], None] = lambda: None
        self._lot = Random(f"{seed} faults")
        self._last: dict[str, tuple[datetime, Object]] = {}
        self._late: list[Callable[[], object]] = []
        self.evictions: set[int] = set()
        """The revisions that a hook server's evictions, deletions and patches of Pods have written."""
        self._thread = current_thread()
        self._overtaken: list[transport.Request] = []
        """The calls that are on their way while the other replica syncs."""

    def _befalls(self, fault: str, weight: float = 1) -> bool:
        drawn = self._lot.random() < self.chance * weight
        self.faults[fault] += drawn
        return drawn

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        replica, self._late = self._lot.randrange(2), []
        if path != names.SYNC_NODEPOOL:
            return self._post(replica, path, body)
        request = from_json(body)
        pool = request["object"]["metadata"]["name"]
        at, earlier = self._last.get(pool, (self.now() - LAG, request))
        recent = self.now() - at < LAG
        if recent:
            self._late = [lambda: self._post(1 - replica, path, to_json(earlier))]
        if recent and self._befalls("stale cache", 3):
            reply = self._post(replica, path, to_json(self._stale(request, earlier)))
            return _without_the_gone(reply, request)
        self._last[pool] = (self.now(), request)
        reply = self._post(replica, path, body)
        if self._befalls("NodePool changed meanwhile"):
            self._touch("NodePool", pool)
        if self._befalls("hook's answer lost"):
            raise HookCallError("connection reset by peer")
        return reply

    def _stale(self, request: Object, earlier: Object) -> Object:
        """One kind is as it was. When its cache catches up there is another pass."""
        pool = request["object"]["metadata"]["name"]
        self.cluster.at(self.now() + timedelta(seconds=1), lambda: self._touch("NodePool", pool))
        part, kind = self._lot.choice(
            [("attachments", "Pod."), ("related", "Node."), ("related", "NodeClaim.")]
        )
        behind = {key: old for key, old in earlier[part].items() if key.startswith(kind)}
        return request | {part: request[part] | behind}

    def _post(self, replica: int, path: str, body: bytes) -> Reply:
        try:
            reply = self.replicas[replica].post(path, body)
        except _Killed:
            chance, self.chance = self.chance, 0
            self.replicas[replica] = Replica(self)
            self.chance = chance
            return Reply(502, b"")
        assert reply.status != 500, reply.body
        return reply

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        # Only the graceful drain's webhook calls from another thread. It is a server of its own.
        if current_thread() is not self._thread:
            return super().call_api(request)
        if _is_eviction(request):
            return self._call_with_more_faults("eviction", request)
        if _is_taint(request):
            return self._call_with_more_faults("taint", request)
        return self._call_with_faults(request)

    def _call_with_more_faults(self, what: str, request: transport.Request) -> transport.Response:
        """Add faults to a kind of call that is too rare for the usual ones."""
        if self._befalls(f"{what} lost", 2):
            raise Unavailable("connection refused")
        answer = self._call_with_faults(request)
        if self._befalls(f"{what}'s answer lost", 2):
            raise Unavailable("no answer in time")
        return answer

    def _call_with_faults(self, request: transport.Request) -> transport.Response:
        if self._befalls("call lost", 0.1):
            raise Unavailable("connection refused")
        if request.method == "GET":
            return super().call_api(request)
        is_drawn = request.method == "PATCH" and self._befalls("operator in between", 2)
        if is_drawn and not any(map(_is_guarded, (request, *self._overtaken))):
            self.meddle()
        if self._late and self._befalls("late call of the other replica", 2):
            self._overtaken.append(request)
            self._late.pop()()
            self._overtaken.pop()
        *_, plural, name = request.url.split("/")
        if plural in KINDS and self._befalls("conflict"):
            self._touch(KINDS[plural], name)
        before = self.cluster.store.revision
        answer = super().call_api(request)
        if _takes_a_pod(request):
            self.evictions.update(range(before + 1, self.cluster.store.revision + 1))
        if self._befalls("server killed", 0.5):
            raise _Killed
        if self._befalls("API server's answer lost"):
            raise Unavailable("no answer in time")
        return answer

    def _touch(self, kind: str, name: str) -> None:
        if self.api.find_one(kind, name) is not None:
            note = {"example.com/touched": str(self.cluster.store.revision)}
            self.api.patch(kind, name, {"metadata": {"annotations": note}})
