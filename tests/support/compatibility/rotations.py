"""A pool goes on from what is stored on a cluster, by the hook as it is today, until it is at rest."""

import copy
import json
from collections.abc import Mapping
from contextlib import AbstractContextManager
from datetime import datetime
from typing import Final
from unittest.mock import patch

from hooks.rotation.model.holds import QueryResult
from hooks.settings import read_settings
from hooks.sync.hold_queries import HoldQueries
from hooks.sync.nodepool import NodePoolSync
from tests.support.api.live import CLAIM
from tests.support.compatibility.clusters import Cluster, Json
from tests.support.compatibility.deletions import faults
from tests.support.compatibility.marks import left
from tests.support.journeys.stage import Stage
from tests.support.journeys.surroundings import Surroundings, later

POLICIES: Final = "rotationpolicies"
OVER: Final = "over"
"""What is said last of a course that came to its end."""
MOST: Final = 150
"""Passes until a pool is at rest; a rotation that has to fail first takes about 60."""
SOON: Final = 60
"""Who wants to look again within so many seconds isn't at rest."""
TURNS: Final = frozenset(
    {
        "RotationStarted",
        "ForcefulFallback",
        "RotationCompleted",
        "RotationFailed",
        "RotationExpired",
        "GovernanceLost",
    }
)
"""Events that tell of a rotation's course; the others are about settings, or hints."""
QUIET: Final = QueryResult()


def prometheus_returns(result: QueryResult) -> AbstractContextManager[object]:
    """Return a context in which every query of ``safety.holdWhile`` has this result."""
    return patch.object(HoldQueries, "__call__", lambda _self, queries: [result] * len(queries))


class Continuation:
    """One stored cluster under the hook of today; ``faults`` are broken promises, in words."""

    turns: frozenset[str] = TURNS
    surroundings: type[Surroundings] = Surroundings
    query_result: QueryResult = QUIET

    def __init__(self, stored: Cluster) -> None:
        objects = copy.deepcopy(stored.objects)
        self.cluster = Stage(objects, objects.pop(POLICIES, {}))
        self.cluster.now = stored.now
        self.cluster.watch = self._watch
        self.around = self.surroundings(self.cluster)
        # A new node must not get the name of a stored one.
        numbers = (name.removeprefix("new-") for name in objects[CLAIM])
        self.around.born = max((int(number) for number in numbers if number.isdigit()), default=0)
        settings = read_settings({"NODEROTATION_TOKEN_FILE": "token"})
        self.hook = NodePoolSync(settings, self.cluster.within, self._clock)
        self.faults: list[str] = []

    def _clock(self) -> datetime:
        return datetime.fromisoformat(self.cluster.now)

    def to_rest(self) -> str:
        """Go on until nothing moves; says which turns it took, and what never ended or was broken."""
        calm = 0
        for _ in range(MOST):
            if calm >= 2 and not left(self.cluster.objects):
                break
            calm = calm + 1 if self.turn() else 0
        return ", ".join([*self.told(), *(left(self.cluster.objects) + self.faults or [OVER])])

    def told(self) -> list[str]:
        """The turns that rotations have taken, by the Events that tell of them."""
        reasons = (event["reason"] for event in self.cluster.events.values())
        return [reason for reason in reasons if reason in self.turns]

    def turn(self) -> bool:
        """One pass and what goes on around it; whether nothing moved, nor will soon."""
        request = self.cluster.request()
        if request is None:
            return True
        before = self._versions()
        with prometheus_returns(self.query_result):
            body = self.hook(json.dumps(request).encode(), deadline=0.0)
        self.cluster.apply(request, body)
        self.around.act()
        again = float(json.loads(body)["resyncAfterSeconds"])
        moved = self._versions() != before
        self.cluster.now = later(self.cluster.now, 1 if moved else again)
        return not moved and again >= SOON

    def _versions(self) -> list[tuple[str, str]]:
        return [
            (name, thing["metadata"]["resourceVersion"])
            for things in self.cluster.objects.values()
            for name, thing in things.items()
        ]

    def _watch(self, event: str, thing: Json) -> None:
        if event == "delete":
            self.faults += faults(self.cluster.objects, thing)


def idle(clusters: Mapping[str, Cluster]) -> Cluster:
    """The first one of a file: something is due, and nothing has begun."""
    return next(iter(clusters.values()))
