"""The RotationRecords and the NodeInventory that a release stores, and how today's code continues them."""

import copy
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, override

from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.cluster.history import HistoryApi
from hooks.history.retention import Retention
from hooks.sync.history import HistoryWriter
from noderotation.simulator.cluster.httpapi.server import ApiServer
from noderotation.simulator.cluster.store.store import ObjectStore
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.live import CLAIM, POOL
from tests.support.compatibility.clusters import Cluster, Json
from tests.support.compatibility.marks import PREFIX, note
from tests.support.compatibility.program import says
from tests.support.compatibility.rotations import MOST, POLICIES, Continuation
from tests.support.compatibility.shapes import shape
from tests.support.journeys import safety_journeys as safety
from tests.support.journeys.surroundings import vanish
from tests.support.objects.world import NOW, YOUNG, node, nodeclaim

RECORDS, INVENTORIES = "rotationrecords", "nodeinventories"
RETENTION: Final = (timedelta(days=400), 1000)
_PROSE: Final = frozenset({"answer", "message", "causeMessage", "notes"})


class Recording(Continuation):
    """A continuation whose hook server also writes the history, to an embedded API server."""

    def __init__(self, stored: Cluster) -> None:
        super().__init__(stored)
        self.store = ObjectStore(self._clock)
        self._kinds = [kind for kind in self.store.served if kind.plural in {RECORDS, INVENTORIES}]
        for kind in self._kinds:
            for thing in stored.objects.get(kind.plural, {}).values():
                self.store.restore(kind, thing)
        self._after_sync: Callable[[], None] = lambda: None

    @contextmanager
    def serving(self) -> Iterator[None]:
        """Write the history after each sync, as a hook server that has just started."""
        with ApiServer(self.store) as server, TemporaryDirectory() as folder:
            connection = connect(find_access(kubeconfig(Path(folder), server.url, {})))
            api = HistoryApi(connection)
            writer = HistoryWriter(
                lambda _: (self.cluster.api, api), self._clock, Retention(*RETENTION)
            )
            self.hook.on_sync = writer.note_sync
            self._after_sync = lambda: writer.schedule(lambda work: work())
            try:
                yield
            finally:
                connection.close()

    @override
    def turn(self) -> bool:
        at_rest = super().turn()
        self._after_sync()
        return at_rest

    def snapshot(self) -> Cluster:
        """Return the cluster as it is now, with its history."""
        history = {
            kind.plural: {thing["metadata"]["name"]: thing for thing in self.store.all(kind)}
            for kind in self._kinds
        }
        objects = {**self.cluster.objects, POLICIES: self.cluster.policies, **history}
        return Cluster(self.cluster.now, copy.deepcopy(objects))


def histories() -> dict[str, Cluster]:
    """Return the cluster after each write of the history, also between a record and its inventory.

    One node is deleted by a user. The rotation of another node is aborted, and then succeeds.
    """
    world = safety.one_node()
    world.policies[0]["spec"]["surge"] |= {"retryBackoff": "10m", "failurePause": "1m"}
    world.claims.append(nodeclaim("spare", created=YOUNG))
    world.nodes.append(node("spare", created=YOUNG))
    course = Recording(Cluster(NOW, {**world.live(), POLICIES: {"api": world.policies[0]}}))
    found: dict[str, Cluster] = {}

    def keep(_write: object) -> None:
        found[f"write {len(found) + 1}"] = course.snapshot()

    course.store.listeners.append(keep)
    with course.serving():
        course.turn()
        vanish(course.cluster, "spare")
        course.cluster.notes()[PREFIX + "abort"] = "old"
        course.cluster.touch(course.cluster.pool)
        _finish(course)
    return found


def _finish(course: Recording) -> None:
    """Sync until no NodeClaim waits for another attempt."""
    for _ in range(MOST):
        course.to_rest()
        if not any(note(claim, "state") for claim in course.cluster.objects[CLAIM].values()):
            return


def continued(stored: Cluster) -> Cluster:
    """Return the cluster after a new hook server has finished its rotations and their history."""
    course = Recording(stored)
    with course.serving():
        _finish(course)
    return course.snapshot()


def endings(cluster: Cluster) -> Json:
    """Return what each record states by its name, and the NodeClaims that the inventory lists."""
    specs = {name: one["spec"] for name, one in cluster.objects[RECORDS].items()}
    listed = cluster.objects[INVENTORIES]["api"]["spec"]["nodes"].values()
    return {
        "records": {
            name: f"{spec['node']['nodeClaim']} {spec['outcome']} in attempt {spec.get('attempt')}"
            for name, spec in specs.items()
        },
        "listed": sorted(entry["nodeClaim"] for entry in listed),
    }


def answers(cluster: Cluster) -> Json:
    """Return the JSON of ``history`` and of ``report``. Of a text for people, only the type is kept."""
    kinds = (INVENTORIES, POLICIES, POOL, CLAIM, RECORDS)
    things = [thing for kind in kinds for thing in cluster.objects[kind].values()]
    given, flags = "\n---\n".join(map(json.dumps, things)), ("-f", "-", "--at", cluster.now)
    return {
        "history": _without_prose(says("history", *flags, given=given)),
        "report": _without_prose(says("report", "--max-age", "7d", *flags, given=given)),
    }


def _without_prose(value: object) -> object:
    if isinstance(value, dict):
        prose = {name: shape(part) for name, part in value.items() if name in _PROSE}
        return {name: _without_prose(part) for name, part in value.items()} | prose
    return [_without_prose(part) for part in value] if isinstance(value, list) else value
