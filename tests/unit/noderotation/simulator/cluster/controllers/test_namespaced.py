"""A namespaced controller skips unchanged namespaces, and loses neither a timer nor a failed attempt."""

from datetime import datetime, timedelta
from typing import ClassVar, override

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controllers.namespaced import NamespacedController
from noderotation.simulator.cluster.store.apierrors import not_found
from noderotation.simulator.cluster.store.kinds import CONFIGMAPS, NAMESPACES, SECRETS
from noderotation.simulator.cluster.store.store import ObjectStore
from tests.support.simulator.cluster.controllers.worlds import START


class Visitor(NamespacedController):
    watches: ClassVar[frozenset[Resource]] = frozenset({CONFIGMAPS})

    def __init__(self) -> None:
        clock = VirtualClock(START)
        super().__init__(ObjectStore(clock.now), clock)
        self.visited: list[str] = []
        self.timers: dict[str, int] = {}
        self.failing = ""
        for name in "abc":
            self.store.create(NAMESPACES, {"metadata": {"name": name}})
            self.change(name)

    @override
    def reconcile_namespace(self, namespace: str, now: datetime) -> None:
        if namespace == self.failing:
            self.failing = ""
            raise not_found(CONFIGMAPS, "gone")
        self.visited.append(namespace)
        if seconds := self.timers.pop(namespace, 0):
            self.wake_at(now + timedelta(seconds=seconds))

    def change(self, namespace: str, resource: Resource = CONFIGMAPS) -> None:
        self.store.create(resource, {"metadata": {"generateName": "x-", "namespace": namespace}})

    def visits_after(self, seconds: int) -> list[str]:
        self.visited = []
        self.clock.advance(timedelta(seconds=seconds))
        self.step()
        return self.visited


def test_only_changed_namespaces_are_visited_and_the_others_keep_their_timers() -> None:
    visitor = Visitor()
    visitor.timers = {"a": 10}
    assert visitor.visits_after(0) == ["a", "b", "c"]
    visitor.change("b")
    visitor.change("c", SECRETS)
    assert visitor.visits_after(1) == ["b"]
    assert visitor.next_due() == START + timedelta(seconds=10)
    assert visitor.visits_after(9) == ["a"]
    assert visitor.next_due() is None


def test_a_lost_race_leaves_the_remaining_namespaces_due() -> None:
    visitor = Visitor()
    visitor.failing = "b"
    assert visitor.visits_after(0) == ["a"]
    assert visitor.visits_after(0) == ["b", "c"]
