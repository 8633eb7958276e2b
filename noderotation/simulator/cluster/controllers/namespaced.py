"""The base of controllers whose work in one namespace does not depend on any other namespace."""

from abc import abstractmethod
from datetime import datetime
from typing import override

from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.objects import namespace_of
from noderotation.simulator.cluster.store.store import ObjectStore


class NamespacedController(LevelTriggeredController):
    """Reconciles only the namespaces in which a watched object has changed, or a timer has run out."""

    def __init__(self, store: ObjectStore, clock: VirtualClock) -> None:
        super().__init__(store, clock)
        self._read = 0
        self._due_by_namespace: dict[str, datetime] = {}

    @abstractmethod
    def reconcile_namespace(self, namespace: str, now: datetime) -> None:
        """Reconcile one namespace. A call of ``wake_at`` sets the timer of that namespace."""

    @override
    def reconcile(self, now: datetime) -> None:
        for event in self.store.events_after(self._read):
            self._read = event.revision
            if event.resource in self.watches:
                self._due_by_namespace[namespace_of(event.obj)] = now
        for namespace, due in sorted(self._due_by_namespace.items()):
            if due > now:
                continue
            self._due = None
            # If a write conflicts, this call raises, and the namespace stays due.
            self.reconcile_namespace(namespace, now)
            if (again := self.next_due()) is None:
                del self._due_by_namespace[namespace]
            else:
                self._due_by_namespace[namespace] = again
        self._due = min(self._due_by_namespace.values(), default=None)
