"""The garbage collector: what belongs to nobody any more is deleted, and what waits for it may go.

Owns who belongs to whom, learnt from the store's log and learnt anew if it is lost. An object that
is deleted in the foreground goes when what blocks it has gone. Orphaning is not modelled.
Seen in Kubernetes v1.36.3
``pkg/controller/garbagecollector/garbagecollector.go`` (attemptToDeleteItem, classifyReferences,
processDeletingDependentsItem) and ``graph_builder.go`` (processTransitions).
"""

from datetime import datetime
from typing import override

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.objects import (
    Obj,
    is_terminating,
    metadata_of,
    name_of,
    namespace_of,
    uid_of,
)
from noderotation.simulator.cluster.store.deletion import (
    BACKGROUND,
    FOREGROUND,
    FOREGROUND_FINALIZER,
)
from noderotation.simulator.cluster.store.kinds import EVENTS, SERVED
from noderotation.simulator.cluster.store.store import ObjectStore

type _Item = tuple[Resource, str, str]


class GarbageCollector(LevelTriggeredController):
    """Follows owner references."""

    watches = frozenset(SERVED) - {EVENTS}

    def __init__(self, store: ObjectStore, clock: VirtualClock) -> None:
        super().__init__(store, clock)
        self._read = 0
        self._dependents: dict[str, set[_Item]] = {}
        self._items: dict[str, _Item] = {}
        self._owners_of: dict[str, frozenset[str]] = {}
        self._kinds = {(one.api_version, one.kind): one for one in store.served}

    @override
    def reconcile(self, now: datetime) -> None:
        suspects: set[_Item] = set()
        for event in self.store.events_after(self._read):
            self._read = event.revision
            if event.resource in self.watches:
                suspects |= self._learn(event.type, event.resource, event.obj)
        for item in sorted(suspects, key=lambda one: (one[0].plural, one[1], one[2])):
            self._judge(item)

    def _learn(self, what: str, resource: Resource, obj: Obj) -> set[_Item]:
        """Take in one change, and return who has to be looked at because of it."""
        item, uid = (resource, namespace_of(obj), name_of(obj)), uid_of(obj)
        before = self._owners_of.get(uid, frozenset())
        if what == "DELETED":
            self._items.pop(uid, None)
            self._owners_of.pop(uid, None)
            # An owner may have waited for this one.
            return self._dependents.pop(uid, set()) | self._known(before)
        self._items[uid] = item
        owners = _owners(obj)
        if owners != before:
            self._owners_of[uid] = owners
        for owner in owners:
            self._dependents.setdefault(owner, set()).add(item)
        dependents = self._dependents.get(uid, set()) if _is_held(obj) else set()
        return {item} | dependents | self._known(before - owners)

    def _known(self, uids: frozenset[str]) -> set[_Item]:
        return {self._items[uid] for uid in uids if uid in self._items}

    def _judge(self, item: _Item) -> None:
        obj = self.store.find(*item)
        if obj is None:
            return
        if _is_held(obj):
            if not any(_blocks(one, obj) for one in self._dependents_of(obj)):
                self.store.modify(*item, _let_go)
        elif _references(obj) and not is_terminating(obj):
            self._judge_owners(item, obj)

    def _judge_owners(self, item: _Item, obj: Obj) -> None:
        solid: list[Obj] = []
        waiting = False
        for reference in _references(obj):
            resource = self._kinds.get((reference["apiVersion"], reference["kind"]))
            if resource is None:
                # An owner of an unknown kind cannot be looked up, so it counts as present.
                solid.append(reference)
                continue
            owner = self.store.find(resource, namespace_of(obj), reference["name"])
            if owner is None or uid_of(owner) != reference["uid"]:
                continue
            if _is_held(owner):
                # The owner waits until what it owns is deleted.
                waiting = True
            else:
                solid.append(reference)
        if not solid:
            # Whoever owns something itself is deleted in the way of its owner.
            foreground = waiting and self._dependents_of(obj)
            policy = FOREGROUND if foreground else BACKGROUND
            self.store.delete(*item, uid=uid_of(obj), propagation=policy)
        elif len(solid) < len(_references(obj)):
            self.store.modify(*item, lambda it: it["metadata"].update(ownerReferences=solid))

    def _dependents_of(self, obj: Obj) -> list[Obj]:
        """The objects that refer to this one now."""
        found = (self.store.find(*item) for item in self._dependents.get(uid_of(obj), ()))
        return [one for one in found if one is not None and uid_of(obj) in _owners(one)]


def _references(obj: Obj) -> list[Obj]:
    references: list[Obj] = metadata_of(obj).get("ownerReferences") or []
    return references


def _owners(obj: Obj) -> frozenset[str]:
    return frozenset(reference["uid"] for reference in _references(obj))


def _is_held(obj: Obj) -> bool:
    """Whether it is being deleted and waits for the collector."""
    return is_terminating(obj) and FOREGROUND_FINALIZER in (
        metadata_of(obj).get("finalizers") or ()
    )


def _blocks(dependent: Obj, owner: Obj) -> bool:
    return any(
        reference["uid"] == uid_of(owner) and reference.get("blockOwnerDeletion")
        for reference in _references(dependent)
    )


def _let_go(obj: Obj) -> None:
    obj["metadata"]["finalizers"].remove(FOREGROUND_FINALIZER)
