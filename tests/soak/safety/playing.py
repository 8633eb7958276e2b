"""Plays one world on the embedded cluster, with the real hook server, and returns its history."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from random import Random

from typing_extensions import override

from hooks import names
from simulator.cluster.controller import Pace
from simulator.cluster.objects import name_of
from simulator.verdict.deadlines import deadline_of
from simulator.verdict.history import Change
from simulator.verdict.queries import anchors, verified_claims
from tests.scenarios.manifests import node_class, node_pool
from tests.scenarios.policies import stamp
from tests.soak.lanes.direct import DirectStage
from tests.soak.safety.troubles import schedule_troubles
from tests.soak.safety.worlds import LIFETIME, NEXT_WORKLOAD_AFTER, World

PACE = Pace(register=timedelta(seconds=10), spread=0)
"""Machines that are equally fast cost the embedded cluster fewer moments."""
ROUNDS = 3
"""How often a world without near deadlines has all of its nodes rotated."""
_PATIENCE = {True: 4 * 3600, False: 1200}
"""The seconds for one round, by whether the world is healthy. A halted or blocked round never ends."""


@dataclass(frozen=True, slots=True)
class Played:
    """A world's history, and the NodeClaims that were due and still existed at the end."""

    changes: Sequence[Change]
    left: frozenset[str]


class _Stage(DirectStage):
    """A stage on which Metacontroller is started late, so that the nodes can age without any syncs."""

    @override
    def _install_controllers(self) -> None:
        """Leave the installation to :meth:`start_syncing`."""

    def start_syncing(self) -> None:
        """Install the NodePools' controller. The policies' status decides nothing, so it is left out."""
        super()._install_controllers()
        self.api.delete("CompositeController", names.COMPOSITE_CONTROLLER)

    def claims(self) -> set[str]:
        """Return the names of all NodeClaims."""
        return set(map(name_of, self.api.find("NodeClaim")))

    def has_rotated(self, due: set[str]) -> bool:
        """Return whether the NodeClaims are gone, and no rotation or verification is in progress."""
        return not due & self.claims() and not any(
            anchors(pool) or verified_claims(pool) for pool in self.api.find("NodePool")
        )


def play(world: World, workload_checks: str = "Enforce") -> Played:
    """Play the world until its nodes have been rotated, or until they have had enough time for that."""
    with _Stage("safety", pace=PACE, seed=world.seed) as stage:
        _build(stage, world)
        for pool in world.pools:
            stage.api.apply_objects(*(job for job, *_ in pool.workloads if job["kind"] == "Job"))
        schedule_troubles(stage, world)
        stage.pause(10)
        for pool in world.pools:
            spec = pool.policy["spec"]
            safety = spec["safety"] | {"workloadChecks": workload_checks}
            stage.api.apply_objects(pool.policy | {"spec": spec | {"safety": safety}})
        stage.start_syncing()
        left = (
            _rotate_on_request(stage, world) if world.time_left is None else _rotate_by_age(stage)
        )
        return Played(stage.changes, frozenset(left))


def _build(stage: _Stage, world: World) -> None:
    """Create the pools and their long-running workloads, and let the nodes reach their age."""
    lot = Random(f"{world.seed} build")
    # The deadlines fall anywhere between two maintenance windows.
    stage.pause(lot.randrange(3600))
    begin = stage.now()
    for pool in world.pools:
        stage.api.apply_objects(node_class(pool.name), node_pool(pool.name, pool.shape))
        for objects in pool.workloads:
            if objects[0]["kind"] != "Job":
                stage.api.apply_objects(*objects)
                stage.pause(lot.choice(NEXT_WORKLOAD_AFTER))
    age = timedelta(seconds=LIFETIME - (world.time_left or 0))
    stage.pause((begin + age - stage.now()).total_seconds())


def _rotate_on_request(stage: _Stage, world: World) -> set[str]:
    for _ in range(ROUNDS):
        due = stage.claims()
        stage.pause(1)  # due-before counts in whole seconds.
        for pool in world.pools:
            request = {"metadata": {"annotations": {names.DUE_BEFORE: stamp(stage.now())}}}
            stage.api.patch("NodePool", pool.name, request)
        if left := _await_rotation(stage, due, _PATIENCE[world.is_healthy]):
            return left
    return set()


def _rotate_by_age(stage: _Stage) -> set[str]:
    """Wait for the rotation of the nodes that the world began with, at most until all have expired."""
    ends = {name_of(claim): deadline_of(claim) for claim in stage.api.find("NodeClaim")}
    young = stage.now() + timedelta(seconds=LIFETIME - 60)
    due = {name: end for name, end in ends.items() if end is not None and end < young}
    return _await_rotation(stage, set(due), (max(due.values()) - stage.now()).total_seconds() + 600)


def _await_rotation(stage: _Stage, due: set[str], seconds: float) -> set[str]:
    """Return those of the NodeClaims that are not gone within the given time."""
    end = stage.now() + timedelta(seconds=seconds)
    while stage.now() < end and not stage.has_rotated(due):
        stage.pause(10)
    return due & stage.claims()
