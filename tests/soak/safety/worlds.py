"""Draws a random world from a seed: its NodePools, their policies, their workloads and their troubles."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from random import Random

from simulator.cluster.controllers.kubelets import READY_AFTER, RUN_FOR
from tests.scenarios.apps import budget_over
from tests.scenarios.manifests import Shape, lodgers
from tests.scenarios.policies import ALWAYS_OPEN, policy
from tests.scenarios.stage import Object

LIFETIME = 6 * 3600
"""The ``expireAfter`` of nodes that have a near deadline, in seconds."""
NEXT_WORKLOAD_AFTER = (0, 0, 0, 600, 1200)
"""The seconds between the creation of two workloads, which give the nodes different deadlines."""


class Trouble(StrEnum):
    """Something that happens in a world while its nodes are rotated."""

    BAD_IMAGE = "bad image"
    UNREADY_POD = "unready Pod"
    CLOSED_BUDGET = "closed PDB"
    PROTECTED_POD = "protected Pod"
    PROTECTED_JOB = "protected Job"
    BROKEN_ROLLOUT = "broken rollout"
    ROLLOUTS = "rollouts"
    AUTOSCALING = "autoscaling"
    NEW_IMAGE = "new image"


HARMLESS = frozenset({Trouble.ROLLOUTS, Trouble.AUTOSCALING, Trouble.NEW_IMAGE})
"""The troubles that a healthy world may have."""
_CHANCES = dict.fromkeys(Trouble, 0.13) | dict.fromkeys(HARMLESS, 0.3) | {Trouble.BAD_IMAGE: 0.22}


@dataclass(frozen=True, slots=True)
class Pool:
    """One NodePool with its policy. Each entry of ``workloads`` is a controller and its PDB, if any."""

    name: str
    shape: Shape
    policy: Object
    workloads: tuple[tuple[Object, ...], ...]


@dataclass(frozen=True, slots=True)
class World:
    """Everything that a seed decides before the first rotation."""

    seed: int
    pools: tuple[Pool, ...]
    troubles: tuple[Trouble, ...]
    time_left: int | None
    """The seconds from the policies' creation to the first deadline, or None if that is weeks away."""

    @property
    def is_healthy(self) -> bool:
        """Whether all images are good, and no workload is degraded or blocks a drain."""
        return HARMLESS.issuperset(self.troubles)


def draw_world(seed: int) -> World:
    """Return the world of a seed."""
    lot = Random(seed)
    time_left = lot.choice((None, None, None, 300, 1200, 2400, 3600, 7200, 10800))
    shape = Shape(lifetime="720h" if time_left is None else f"{LIFETIME}s", grace="2m")
    pools = tuple(
        Pool(
            name,
            shape,
            _policy(lot, name, has_deadline=time_left is not None),
            _workloads(lot, name),
        )
        for name in ("safety-a", "safety-b")[: lot.choice((1, 1, 1, 1, 2))]
    )
    troubles = tuple(trouble for trouble in Trouble if lot.random() < _CHANCES[trouble])
    return World(seed, pools, troubles, time_left)


def _policy(lot: Random, pool: str, *, has_deadline: bool) -> Object:
    surge = {
        "parallelism": lot.choice((1, 2, 3)),
        "readyTimeout": "2m",
        "cooldownAfter": lot.choice(("0s", "0s", "20s", "90s")),
        "retryBackoff": "2m",
        "forcefulFallback": {"enabled": has_deadline and lot.random() < 0.5},
    }
    safety = {
        "failureThreshold": lot.randint(1, 3),
        "recoveryTimeout": "3m",
        "canarySoak": lot.choice(("0s", "1m", "5m")),
    }
    hourly = _hourly_windows(lot.choice((10, 20, 40)))
    return policy(
        pool,
        surge=surge,
        safety=safety,
        strategy=lot.choice(("Surge", "Surge", "Surge", "Recreate")),
        maintenanceWindows=hourly
        if lot.random() < (0.6 if has_deadline else 0.1)
        else [ALWAYS_OPEN],
        ageThreshold="3h" if has_deadline else "auto",
        rotateDrifted=True,
    )


def _hourly_windows(minutes: int) -> list[Object]:
    """Return a window for each hour, so that a world sees several windows without lasting for days."""
    return [ALWAYS_OPEN | {"start": f"{h:02}:00", "end": f"{h:02}:{minutes}"} for h in range(24)]


def _workloads(lot: Random, pool: str) -> tuple[tuple[Object, ...], ...]:
    services = [_service(lot, pool, str(number)) for number in range(lot.randint(2, 4))]
    jobs = [(job(pool, "job", lot.choice((1, 2)), lot.choice((1, 2, 6)), "4m"),)]
    return (*services, *(jobs if lot.random() < 0.3 else ()))


def _service(lot: Random, pool: str, name: str) -> tuple[Object, ...]:
    replicas = lot.choice((1, 1, 2, 3))
    work = lodgers(pool, name, lot.choice(("1500m", "2500m", "2500m")), replicas)
    if lot.random() < 0.2:
        # Even a StatefulSet that starts three Pods in turn recovers within recoveryTimeout.
        work["spec"]["template"]["metadata"]["annotations"] = {
            READY_AFTER: lot.choice(("15s", "40s"))
        }
    if lot.random() < 0.25:
        work["kind"] = "StatefulSet"
        work["spec"]["serviceName"] = name
    return (work, budget_over(work["metadata"]["name"])) if lot.random() < 0.35 else (work,)


def job(pool: str, name: str, parallelism: int, completions: int, run_for: str) -> Object:
    """Return a Job for the pool whose Pods each run for the Go duration ``run_for``."""
    work = lodgers(pool, name, "300m", restartPolicy="Never")
    template = work["spec"]["template"]
    template["metadata"]["annotations"] = {RUN_FOR: run_for}
    spec = {"parallelism": parallelism, "completions": completions, "template": template}
    return work | {"apiVersion": "batch/v1", "kind": "Job", "spec": spec}
