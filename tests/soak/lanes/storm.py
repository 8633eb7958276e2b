"""Pools drawn by lot are renewed over and over while operators meddle; then all must come to rest."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from random import Random

from hooks import names
from simulator.cluster.objects import name_of
from simulator.verdict.queries import POOL_LABEL, STATE, annotation, is_ready
from tests.scenarios.apps import Apps, budget_over
from tests.scenarios.driver import RotationDriver
from tests.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.scenarios.policies import policy, stamp
from tests.scenarios.stage import Object, Stage
from tests.scenarios.wishes import on_any_of, rule
from tests.soak.lanes.faults import FaultyStage
from tests.soak.lanes.invariants import breaches
from tests.soak.lanes.operators import DEEDS, OF_THE_POLICY, Deed, Operators

SURGE = {"readyTimeout": "60s", "retryBackoff": "10s", "failurePause": "5s"}


class Storm:
    """One or two pools on either cluster; some workloads are in both, some share a budget."""

    def __init__(self, stage: Stage, lot: Random, deeds: Sequence[Deed]) -> None:
        self._stage, self._lot = stage, lot
        pools = [f"{stage.name}-{letter}" for letter in lot.choice(("a", "a", "ab"))]
        self._build(pools)
        self._drivers = [RotationDriver(stage, Apps(stage, pool)) for pool in pools]
        self._due: dict[str, set[str]] = {pool: set() for pool in pools}
        self.operators = Operators(lot, self._drivers, deeds)
        for pool in pools:
            surge = SURGE | {
                "parallelism": lot.randint(2, 4),
                "cooldownAfter": lot.choice(("0s", "0s", "15s")),
                "cordon": lot.choice(("AtOnce", "AtOnce", "WhenReady")),
            }
            strategy = "Recreate" if lot.random() < 0.15 else "Surge"
            stage.api.apply_objects(
                policy(pool, surge=surge, strategy=strategy, rotateDrifted=True)
            )

    def _build(self, pools: list[str]) -> None:
        lot, api = self._lot, self._stage.api
        sizes = [lot.choice((1, 1, 2)) for _ in range(lot.randint(3, 5))]
        apps = [
            lodgers(pools[n % len(pools)], str(n), lot.choice(("1500m", "2500m", "2500m")), size)
            for n, size in enumerate(sizes)
        ]
        apps[-1]["spec"]["template"]["spec"] |= on_any_of(rule("pool", "In", *pools))
        del apps[-1]["spec"]["template"]["spec"]["nodeSelector"]
        if lot.random() < 0.5:
            api.apply_objects(budget_over(*map(name_of, apps[:2])))
            for app in apps[:2]:
                app["metadata"]["labels"] = {"budgeted": "yes"}
        for pool in pools:
            limits = lot.choice(({}, {}, {"cpu": str(4 * (sum(sizes) + 2))}))
            api.apply_objects(node_class(pool), node_pool(pool, Shape(limits=limits)))
        api.apply_objects(*apps)
        ours = f"app,pool in ({','.join(pools)})"
        self._stage.wait_until(
            "all Pods are Ready",
            lambda: sum(map(is_ready, api.find("Pod", labelSelector=ours))) == sum(sizes),
        )

    def rage(self, turns: int) -> None:
        """In each turn an operator may act, and a pool that is renewed becomes due again."""
        for _ in range(turns):
            self._stage.pause(self._lot.randint(1, 10))
            self.operators.undo(0.3)
            if self._lot.random() < 0.4:
                self.operators.act()
            for driver in filter(self._is_renewed, self._drivers):
                self._make_due(driver)
        self.operators.undo(1)

    def _make_due(self, driver: RotationDriver) -> None:
        self._due[driver.pool] = set(driver.world.claims())
        self._stage.pause(1)
        if self._lot.random() < 0.7:
            driver.ask()
        else:
            image = {"metadata": {"annotations": {"example.com/image": stamp(self._stage.now())}}}
            self._stage.api.patch("NodePool", driver.pool, {"spec": {"template": image}})

    def _is_renewed(self, driver: RotationDriver) -> bool:
        return not self._due[driver.pool] & set(driver.world.claims())

    def end(self) -> list[str]:
        """Wait until all that is due is renewed; return what was broken."""
        broken = []
        self.operators.undo(1)
        for driver in self._drivers:
            # Nothing consolidates here, so what rollouts have brought may fill the limits.
            self._stage.api.patch("NodePool", driver.pool, {"spec": {"limits": None}})
        try:
            self._stage.wait_until("all is renewed and at rest", self._is_over, 900)
        except TimeoutError as error:
            broken.append(str(error))
        for driver in self._drivers:
            driver.stage.catch_up(driver.pool)
            broken += breaches(self._stage.changes, driver.pool, self.operators)
        return broken

    def _is_over(self) -> bool:
        return all(
            self._is_renewed(one)
            and one.unanchored()
            and one.no_placeholder()
            and not any(annotation(claim, STATE) for claim in self._claims(one))
            for one in self._drivers
        )

    def _claims(self, driver: RotationDriver) -> list[Object]:
        return self._stage.api.find("NodeClaim", labelSelector=f"{POOL_LABEL}={driver.pool}")

    def counted(self) -> Counter[str]:
        """How many attempts replaced their node, and how many didn't."""
        return Counter(
            "rotations" if one.gone and one.claim not in self.operators.deleted else "given up"
            for driver in self._drivers
            for one in driver.rotations()
        )


def weather(seed: int) -> tuple[list[str], Counter[str]]:
    """Play one seed on the embedded cluster: what was broken, and how often what happened."""
    lot = Random(seed)
    with FaultyStage("storm", seed) as stage:
        # The policy's status decides nothing, and would cost as many calls again.
        stage.api.delete("CompositeController", names.COMPOSITE_CONTROLLER)
        storm = Storm(stage, lot, lot.sample(DEEDS, lot.randint(2, 6)))
        stage.chance = lot.choice((0.01, 0.03, 0.06))
        stage.meddle = lambda: storm.operators.act(but=OF_THE_POLICY)
        storm.rage(30)
        stage.chance = 0
        return storm.end(), storm.counted() + stage.faults
