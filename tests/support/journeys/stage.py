"""A cluster whose every write passes a point where something may happen: the place of a mishap.

Owns the points: one before and one after each write of the hook's client, and of Metacontroller's
application of an answer. What happens there is for :mod:`tests.support.journeys.mishaps` to say.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http import HTTPStatus
from typing import override

from hooks.admission.eviction import EvictionReview
from hooks.cluster.errors import AlreadyExists, TooManyRequests
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.store.identity import copied
from tests.support.api.editable_store import Objects
from tests.support.api.live import FIRST_REVISION, POD, Json
from tests.support.hook_calls.calls import settings_from
from tests.support.journeys.metamodel import Cluster
from tests.support.objects.rollouts import DRAIN_CONTROLLERS
from tests.support.objects.world import template

CLIENT = (
    "patch nodeclaims",
    "patch nodes",
    "delete nodeclaims",
    "create events",
    "delete pods",
    "create evictions",
    "patch deployments",
)
"""What the hook writes itself, in the words of :class:`tests.support.api.live.Live`."""
UPDATE, REMOVE, CREATE = "update parent", "delete attachment", "create attachment"
ANSWER = (UPDATE, REMOVE, CREATE)
"""What Metacontroller writes, in its order."""
BEFORE, AFTER = "before", "after"
_NO_PERMISSION = (
    'pods is forbidden: User "system:serviceaccount:node-rotation-system:noderotation-hooks" cannot'
    ' create resource "pods/eviction" in API group ""'
)


class Stage(Cluster):
    """``at`` is called with (before or after, the kind of write, the object's name)."""

    at: Callable[[str, str, str], None]

    def __init__(
        self, objects: Objects, policies: dict[str, Json], revision: int = FIRST_REVISION
    ) -> None:
        super().__init__(objects, policies, revision)
        self.at = quiet
        self.denies = False
        """Whether a quota keeps every new Pod out."""
        self.may_evict = True
        """Whether the hook server has the permission to evict Pods."""
        self.evicted: tuple[str, ...] = ()
        """Each accepted eviction, as in "web-of-old from node-old"."""
        self._answering = False

    def fork(self) -> Stage:
        """Give the same cluster once more; its past, the log of writes and ``at`` stay behind."""
        other = Stage(self.objects, copied(self.policies), self.store.revision)
        other.now = self.now
        other.events = dict(self.events)
        other.denies = self.denies
        other.may_evict = self.may_evict
        other.evicted = self.evicted
        return other

    def _through[T](self, kind: str, name: str, write: Callable[[], T]) -> T:
        self.at(BEFORE, kind, name)
        done = write()
        self.at(AFTER, kind, name)
        return done

    @override
    @contextmanager
    def writing(self, verb: str, name: str, logged: Json) -> Iterator[None]:
        self.at(BEFORE, verb, name)
        try:
            with super().writing(verb, name, logged):
                yield
        except AlreadyExists, TooManyRequests:
            # An Event that is there already and an eviction that is denied are no failures to the client.
            self.at(AFTER, verb, name)
            raise
        self.at(AFTER, verb, name)

    @override
    def _evict(
        self, namespace: str, name: str, *, uid: str, grace_seconds: int | None, dry_run: bool
    ) -> None:
        if not self.may_evict:
            raise ApiError(HTTPStatus.FORBIDDEN, "Forbidden", _NO_PERMISSION)
        if self.objects[DRAIN_CONTROLLERS] and not dry_run:
            self._ask_graceful_drain(namespace, name, uid)
        pod = self.objects[POD].get(f"{namespace}/{name}")
        super()._evict(namespace, name, uid=uid, grace_seconds=grace_seconds, dry_run=dry_run)
        # The eviction of a Pod that is terminating already does nothing.
        if pod is not None and not dry_run and "deletionTimestamp" not in pod["metadata"]:
            self.evicted += (f"{name} from {pod['spec']['nodeName']}",)

    def _ask_graceful_drain(self, namespace: str, name: str, uid: str) -> None:
        """Call the real eviction webhook, and raise its denial. No fault strikes at its writes."""
        review = template("evictionreview")
        target = {"namespace": namespace, "name": name}
        eviction = {"metadata": target, "deleteOptions": {"preconditions": {"uid": uid}}}
        review["request"] |= target | {"object": eviction}
        webhook = EvictionReview(settings_from({}), self.within, self._clock)
        at, self.at = self.at, quiet
        try:
            response = json.loads(webhook(json.dumps(review).encode(), deadline=0.0))["response"]
        finally:
            self.at = at
        if not response["allowed"]:
            raise ApiError(response["status"]["code"], "", response["status"]["message"])

    @override
    def apply(self, request: Json, body: bytes) -> None:
        self._answering = True
        try:
            super().apply(request, body)
        finally:
            self._answering = False

    @override
    def _update_parent(self, cached: Json, changes: dict[str, str | None]) -> bool:
        write = super()._update_parent
        notes = self.notes(cached)
        if all(notes.get(key) == value for key, value in changes.items()):
            return write(cached, changes)
        name = cached["metadata"]["name"]
        return self._through(UPDATE, name, lambda: write(cached, changes))

    @override
    def remove_pod(self, name: str) -> None:
        write = super().remove_pod
        if not self._answering:
            write(name)
        elif "deletionTimestamp" not in self.objects[POD][name]["metadata"]:
            self._through(REMOVE, name, lambda: write(name))

    @override
    def _create(self, name: str, manifest: Json) -> None:
        write = super()._create
        if self.denies:
            return
        self._through(CREATE, name, lambda: write(name, manifest))


def quiet(_moment: str, _kind: str, _name: str) -> None:
    """Nothing happens."""


def wants(answer: bytes) -> Json:
    """What an answer asks for."""
    asked: Json = json.loads(answer)
    return asked
