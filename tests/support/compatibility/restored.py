"""Restores a release's backup of a whole cluster, and lets today's noderotation continue in it."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta

from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.objects import (
    Obj,
    is_terminating,
    name_of,
    namespace_of,
    uid_of,
)
from noderotation.simulator.cluster.store.kinds import SERVED
from noderotation.simulator.cluster.store.store import StoreEvent
from tests.support.compatibility.clusters import Cluster
from tests.support.drain.graceful_drain import install_graceful_drain
from tests.support.soak.lanes.direct import DirectStage, Replica

_PACE = Pace(register=timedelta(seconds=52), pod_start=timedelta(seconds=15), spread=0)
_LONGEST_DELAY = timedelta(minutes=5)


class Restored(DirectStage):
    """An embedded cluster that has every object of the backup, and whose clock continues from there."""

    def __init__(self, stored: Cluster) -> None:
        # With the seed of the recording, a new NodeClaim would get the name of a stored one.
        super().__init__("restored", pace=_PACE)
        self.stored = stored
        self._restored_at = 0
        self._changed_at = self.now()
        self.cluster.store.listeners.append(self._note_change)

    def restore(self) -> None:
        """Add the stored objects, and start the hook server again, as an upgrade does."""
        store = self.cluster.store
        self.cluster.clock.advance_to(datetime.fromisoformat(self.stored.now))
        for resource in SERVED:
            for thing in self.stored.objects.get(resource.plural, {}).values():
                if store.find(resource, namespace_of(thing), name_of(thing)) is None:
                    store.restore(resource, thing)
        self._restored_at = store.revision
        self.replicas = [Replica(self)]

    def run_for(self, minutes: int) -> None:
        """Let the time pass. To save time, a resync comes later the longer no Pod or node has changed."""
        end = self.now() + timedelta(minutes=minutes)
        while self.now() < end:
            if not self.cluster.step():
                delay = min(self.now() - self._changed_at, _LONGEST_DELAY)
                self.cluster.jump(end, self.now() + delay)

    def _note_change(self, change: StoreEvent) -> None:
        if change.resource.kind in {"Pod", "Node", "NodeClaim"}:
            self._changed_at = change.at

    def reasons(self) -> list[str]:
        """Return the reasons of all Events since the backup."""
        return [each["reason"] for each in self.api.find("Event")]

    def pods(self, app: str) -> list[Obj]:
        return [each for each in self.api.find("Pod") if namespace_of(each) == app]

    def stored_pods(self, app: str) -> list[Obj]:
        return [each for each in self.stored.objects["pods"].values() if namespace_of(each) == app]

    def fewest_serving(self, app: str) -> int:
        """Return the lowest number of serving Pods that the workload has had since the backup."""
        serving = {uid_of(each) for each in self.stored_pods(app) if is_serving(each)}
        fewest = len(serving)
        for change in self.cluster.store.events_after(self._restored_at):
            if change.resource.kind != "Pod" or namespace_of(change.obj) != app:
                continue
            serving.discard(uid_of(change.obj))
            if change.type != "DELETED" and is_serving(change.obj):
                serving.add(uid_of(change.obj))
            fewest = min(fewest, len(serving))
        return fewest


def is_serving(pod: Obj) -> bool:
    return is_true(pod, "Ready") and not is_terminating(pod)


@contextmanager
def restored(stored: Cluster) -> Iterator[Restored]:
    """Yield the cluster of the backup, with today's default installation."""
    with Restored(stored) as stage:
        stage.restore()
        webhook = install_graceful_drain(stage, protect_last_replica=True)
        try:
            yield stage
        finally:
            webhook.die()
