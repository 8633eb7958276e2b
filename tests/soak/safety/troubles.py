"""Lets a world's troubles happen on the embedded cluster.

All times are drawn before the first rotation, so that a replay under another policy has the same troubles.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from functools import partial
from random import Random

from simulator.cluster.controllers.kubelets import READY_AFTER
from simulator.cluster.objects import name_of
from simulator.verdict.queries import DO_NOT_DISRUPT, is_ready
from tests.scenarios.apps import budget_over
from tests.scenarios.embedded_stage import EmbeddedStage
from tests.scenarios.manifests import NAMESPACE
from tests.scenarios.stage import Object
from tests.soak.safety.worlds import Pool, Trouble, World, job

_LASTING = (120, 900, 100_000)
"""How many seconds a blocker lasts. The last value outlasts every world."""


def schedule_troubles(stage: EmbeddedStage, world: World) -> None:
    """Schedule each of the world's troubles, counting from now."""
    for trouble in world.troubles:
        lot = Random(f"{world.seed} {trouble}")
        for pool in world.pools:
            _SCHEDULES[trouble](_Troublemaker(stage, pool, lot))


def _annotated(key: str, value: str | None) -> Object:
    return {"metadata": {"annotations": {key: value}}}


class _Troublemaker:
    """Schedules one trouble for one NodePool, or for one of the NodePool's workloads."""

    def __init__(self, stage: EmbeddedStage, pool: Pool, lot: Random) -> None:
        self._stage, self._api, self._pool, self._lot = stage, stage.api, pool, lot
        self._services = [work for work, *_ in pool.workloads if work["kind"] != "Job"]
        self._victim = lot.choice(self._services)
        self._begin = lot.choice((0, 0, lot.randint(1, 120)))

    def _after(self, seconds: float, action: Callable[[], object]) -> None:
        def act() -> None:
            action()

        self._stage.cluster.at(self._stage.now() + timedelta(seconds=self._begin + seconds), act)

    def _change(self, seconds: float, work: Object, spec: Object) -> None:
        patch = partial(self._api.patch, work["kind"], name_of(work), {"spec": spec}, NAMESPACE)
        self._after(seconds, patch)

    def _change_template(self, key: str, value: str) -> None:
        change = {"spec": {"template": _annotated(key, value)}}
        self._after(0, partial(self._api.patch, "NodePool", self._pool.name, change))

    def _annotate_a_pod(self, key: str, value: str, status: Object | None = None) -> None:
        """Annotate one Ready Pod of the victim for a while, and give the Pod ``status``."""
        chosen: list[Object] = []

        def begin() -> None:
            pods = self._api.find("Pod", labelSelector=f"app={name_of(self._victim)}")
            chosen.extend(list(filter(is_ready, pods))[:1])
            for pod in chosen:
                self._api.patch("Pod", name_of(pod), _annotated(key, value), NAMESPACE)
                if status:
                    self._api.patch("Pod", name_of(pod), {"status": status}, NAMESPACE, "status")

        def end() -> None:
            for pod in chosen:
                if self._api.find_one("Pod", name_of(pod), NAMESPACE):
                    self._api.patch("Pod", name_of(pod), _annotated(key, None), NAMESPACE)

        self._after(0, begin)
        self._after(self._lot.choice(_LASTING), end)

    def bad_image(self) -> None:
        """Let new nodes become Ready, but never the workload Pods on them."""
        self._change_template(READY_AFTER, "never")

    def new_image(self) -> None:
        """Change the template, so that the next rotation is a canary."""
        self._change_template("example.com/image", "2")

    def unready_pod(self) -> None:
        """Degrade a workload by making one of its Pods fail its readiness probe."""
        failing = {"conditions": [{"type": "Ready", "status": "False"}]}
        self._annotate_a_pod(READY_AFTER, "never", failing)

    def protected_pod(self) -> None:
        """Give one Pod do-not-disrupt."""
        self._annotate_a_pod(DO_NOT_DISRUPT, "true")

    def closed_budget(self) -> None:
        """Let a workload's PDB allow no disruption for a while."""
        opened = budget_over(name_of(self._victim))
        closed = opened | {"spec": opened["spec"] | {"maxUnavailable": 0}}
        self._after(0, partial(self._api.apply_objects, closed))
        self._after(self._lot.choice(_LASTING), partial(self._api.apply_objects, opened))

    def protected_job(self) -> None:
        """Start a Job with do-not-disrupt that runs for longer than a drain waits."""
        work = job(self._pool.name, "protected", 1, 1, self._lot.choice(("5m", "30m", "10h")))
        work["spec"]["template"]["metadata"]["annotations"][DO_NOT_DISRUPT] = "true"
        self._after(0, partial(self._api.apply_objects, work))

    def broken_rollout(self) -> None:
        """Roll out a version of a workload that becomes Ready on no node."""
        self._change(0, self._victim, {"template": _annotated(READY_AFTER, "never")})

    def rollouts(self) -> None:
        """Roll out working versions of the workloads."""
        for version in range(self._lot.randint(1, 3)):
            template = _annotated("example.com/version", str(version))
            self._change(
                self._lot.randint(0, 400), self._lot.choice(self._services), {"template": template}
            )

    def autoscaling(self) -> None:
        """Scale the workloads up and down, also to zero."""
        for _ in range(self._lot.randint(2, 6)):
            replicas = {"replicas": self._lot.randint(0, 3)}
            self._change(self._lot.randint(0, 400), self._lot.choice(self._services), replicas)


_SCHEDULES: dict[Trouble, Callable[[_Troublemaker], None]] = {
    Trouble.BAD_IMAGE: _Troublemaker.bad_image,
    Trouble.UNREADY_POD: _Troublemaker.unready_pod,
    Trouble.CLOSED_BUDGET: _Troublemaker.closed_budget,
    Trouble.PROTECTED_POD: _Troublemaker.protected_pod,
    Trouble.PROTECTED_JOB: _Troublemaker.protected_job,
    Trouble.BROKEN_ROLLOUT: _Troublemaker.broken_rollout,
    Trouble.ROLLOUTS: _Troublemaker.rollouts,
    Trouble.AUTOSCALING: _Troublemaker.autoscaling,
    Trouble.NEW_IMAGE: _Troublemaker.new_image,
}
