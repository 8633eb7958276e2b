"""Runs a move one sync at a time, and verifies after each sync that the move has kept its way back."""

import copy
from collections.abc import Callable, Iterator
from datetime import timedelta
from functools import cache
from typing import Final, NamedTuple, override

from hooks import names
from tests.support.api.live import CLAIM, NODE, POD, Json
from tests.support.journeys.mishaps import Fault, Journey, Run
from tests.support.journeys.move_journeys import new_image, two_workloads
from tests.support.journeys.move_surroundings import MoveSurroundings
from tests.support.journeys.surroundings import later
from tests.support.journeys.way_back import OLD_NODE, is_healthy_or_back, is_protected, must_stop
from tests.support.objects.workloads import app_of, fail_to_pull, is_ready
from tests.support.objects.world import World

_IDLE_SECONDS: Final = 25
"""The additional time that passes after a sync without a change. It saves many identical syncs."""


class Course(NamedTuple):
    """How a move goes if nothing stops it."""

    begins: Callable[[], World]
    soak: timedelta = timedelta(0)
    """How long a moved Pod must have been Ready. Only a canary has a soak."""
    failing: frozenset[str] = frozenset()
    """The ReplicaSets whose image only the old node has."""


COURSES: Final = {
    "a healthy move": Course(two_workloads),
    "a canary": Course(new_image, soak=timedelta(minutes=1)),
    "a failing scout": Course(new_image, timedelta(minutes=1), frozenset({"web"})),
    "a failure after the scout": Course(two_workloads, failing=frozenset({"mail"})),
}


class _FailingPulls(MoveSurroundings):
    """Surroundings in which a Pod that cannot start reports an error."""

    @override
    def rules(self) -> tuple[Callable[[], bool], ...]:
        return (*super().rules(), self._fail)

    def _fail(self) -> bool:
        for pod in self._apps():
            is_stuck = "nodeName" in pod["spec"] and not is_ready(pod)
            if is_stuck and "containerStatuses" not in pod["status"]:
                # After a fault of the registry, an only Pod would be back before any stop.
                fail_to_pull(pod, "no space left" if app_of(pod) == "mail" else "i/o timeout")
                self.cluster.touch(pod)
                return True
        return False


class JudgedMove:
    """A move in progress. Each of its syncs raises AssertionError if it breaks a guarantee."""

    def __init__(self, name: str) -> None:
        self.course = COURSES[name]
        self.run = Run(Journey(name, self.course.begins, surroundings=_FailingPulls))
        self.run.around.failing = self.course.failing
        self.amend_safety({"canarySoak": "1m"})
        self.has_stopped = False
        """Whether a whole sync has seen a reason to stop."""

    def fork(self) -> JudgedMove:
        """Return an independent copy."""
        other = copy.copy(self)
        other.run = self.run.fork()
        return other

    def amend_safety(self, fields: Json) -> None:
        """Set fields of the policy's ``safety``."""
        policy = self.run.cluster.policies["api"]
        policy["spec"]["safety"] = policy["spec"]["safety"] | fields
        self.run.cluster.touch(policy)

    @property
    def has_old_node(self) -> bool:
        """Whether the old NodeClaim has not been deleted."""
        claim = self.run.cluster.objects[CLAIM].get("old")
        return claim is not None and "deletionTimestamp" not in claim["metadata"]

    @property
    def is_moving(self) -> bool:
        """Whether the move has begun and has not ended."""
        cluster = self.run.cluster
        return self.has_old_node and names.MOVE in cluster.notes(cluster.objects[CLAIM]["old"])

    @property
    def pods(self) -> list[Json]:
        """The Pods of the workloads, which all began on the old node."""
        return [pod for pod in self.run.cluster.objects[POD].values() if app_of(pod)]

    def sync(self, strike: tuple[int, Fault] | None = None) -> int:
        """Run and judge one sync, with a fault at one write. Return the number of its writes."""
        cluster = self.run.cluster
        pods = copy.deepcopy(self.pods)
        policy = cluster.policies.get("api")
        is_stopped = self.has_stopped or must_stop(cluster.pool, policy)
        # The first sync under a hold only stores it.
        is_held = policy is not None and "holdWhile" in policy["spec"]["safety"]
        is_settled = all(is_healthy_or_back(pod, cluster.now, self.course.soak) for pod in pods)
        # A return awaits no soak, but its record on the NodePool keeps the old node protected.
        may_end = names.RETURNS in cluster.notes() and all(
            is_healthy_or_back(pod, cluster.now, timedelta(0)) for pod in pods
        )
        earlier = len(cluster.evicted)

        self.run.round(strike)

        if is_stopped or is_held:
            evicted = {each.split()[0] for each in cluster.evicted[earlier:]}
            healthy = {pod["metadata"]["name"] for pod in pods if is_ready(pod)}
            assert not evicted & healthy, "a stopped move has evicted a healthy Pod"
            assert self.has_old_node, "a stopped move has deleted the old node"
        if not is_settled:
            is_kept = (self.is_moving or may_end) and is_protected(cluster.objects[NODE][OLD_NODE])
            assert is_kept, "the way back was given up too early"
        if is_stopped and strike is None:
            self.has_stopped = True
            spec = cluster.objects[NODE][OLD_NODE]["spec"]
            assert not spec.get("unschedulable"), "the old node is still cordoned"
            assert not spec.get("taints"), "the old node is closed"
        assert self.run.striking is not None
        writes = len(self.run.striking.seen)
        if not writes and pods == self.pods:
            cluster.now = later(cluster.now, _IDLE_SECONDS)
        return writes

    def steps(self) -> Iterator[tuple[JudgedMove, int]]:
        """Finish the move. For each sync, yield a copy from before it and the number of its writes."""
        while self.is_moving:
            before = self.fork()
            yield before, self.sync()

    def finish(self) -> None:
        """Run syncs until the move has ended."""
        while self.is_moving:
            self.sync()


@cache
def _steps_of(course: str) -> tuple[JudgedMove, ...]:
    move = JudgedMove(course)
    while not move.is_moving:
        move.sync()
    return tuple(before for before, _ in move.steps())


def before_each_sync(course: str) -> Iterator[JudgedMove]:
    """Yield the undisturbed move as it is before each of its syncs."""
    return (each.fork() for each in _steps_of(course))
