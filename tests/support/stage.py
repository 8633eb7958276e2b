"""A cluster whose every write passes a point where something may happen: the place of a mishap.

Owns the points: one before and one after each write of the hook's client, and of Metacontroller's
application of an answer. What happens there is for :mod:`tests.support.mishaps` to say.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TypeVar

from typing_extensions import override

from hooks.cluster.errors import AlreadyExists
from simulator.cluster.store.identity import copied
from tests.support.editable_store import Objects
from tests.support.live import FIRST_REVISION, POD, Json
from tests.support.metamodel import Cluster

T = TypeVar("T")

CLIENT = ("patch nodeclaims", "patch nodes", "delete nodeclaims", "create events", "delete pods")
"""What the hook writes itself, in the words of :class:`tests.support.live.Live`."""
UPDATE, REMOVE, CREATE = "update parent", "delete attachment", "create attachment"
ANSWER = (UPDATE, REMOVE, CREATE)
"""What Metacontroller writes, in its order."""
BEFORE, AFTER = "before", "after"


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
        self._answering = False

    def fork(self) -> Stage:
        """Give the same cluster once more; its past, the log of writes and ``at`` stay behind."""
        other = Stage(self.objects, copied(self.policies), self.store.revision)
        other.now = self.now
        other.events = dict(self.events)
        other.denies = self.denies
        return other

    def _through(self, kind: str, name: str, write: Callable[[], T]) -> T:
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
        except AlreadyExists:
            # The client takes an Event that is there already for a success, so the write has an end.
            self.at(AFTER, verb, name)
            raise
        self.at(AFTER, verb, name)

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
