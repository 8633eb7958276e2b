"""Pools drawn by lot are renewed over and over while operators meddle; then all must come to rest."""

from collections import Counter
from collections.abc import Sequence
from contextlib import ExitStack
from random import Random
from typing import override

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.launches import excessive_launches
from noderotation.simulator.verdict.queries import (
    MOVE,
    POOL_LABEL,
    STATE,
    anchors,
    annotation,
    has_condition,
    is_ready,
    label,
    lane_key,
    record_in,
)
from tests.support.drain.graceful_drain import install_graceful_drain
from tests.support.scenarios.apps import Apps, budget_over
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.faults import fail_pod
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import ALWAYS_OPEN, SAFETY, closed_window, policy
from tests.support.scenarios.stage import Object, Stage
from tests.support.scenarios.wide import budget_of, most_moves_at_once, wide_deployment
from tests.support.scenarios.wishes import on_any_of, rule, spread
from tests.support.soak.lanes.faults import FaultyStage
from tests.support.soak.lanes.invariants import breaches, evictions_are_allowed
from tests.support.soak.lanes.move_deeds import (
    NODE_FAULTS,
    break_new_nodes,
    change_the_strategy,
    resume,
    skip_to_the_next_window,
)
from tests.support.soak.lanes.operators import (
    DEEDS,
    OF_THE_POLICY,
    Deed,
    Operators,
    abort,
    delete_a_node,
    delete_the_placeholders,
    freeze,
    publish_an_image,
)

SURGE = {"readyTimeout": "60s", "retryBackoff": "10s", "failurePause": "5s"}
MOVED = "rotations with MoveFirst"
WENT_BACK = "moves that went back"
DEAD = "evictions of dead Pods"
DETACHES = "detached Pods"
URGENT = "urgent requests onto a bad image"
SHARED = "storms with a shared workload, by number of NodePools:"
_MOST_LANES = 4
_BAD_IMAGE_LASTS = 1800
_TIME_TO_DIE = 60
"""In so many seconds, even a loop that waits for the storms' ``readyTimeout`` launches too many nodes."""


class Storm:
    """One or two pools on either cluster; some workloads are in both, some share a budget."""

    def __init__(self, stage: Stage, lot: Random, deeds: Sequence[Deed]) -> None:
        self._stage, self._lot = stage, lot
        pools = [f"{stage.name}-{letter}" for letter in self._draw_pools()]
        self._build(pools)
        self._drivers = [RotationDriver(stage, Apps(stage, pool)) for pool in pools]
        self._due: dict[str, set[str]] = {pool: set() for pool in pools}
        self._requested_launches = Counter[str]()
        self._broken: list[str] = []
        """The breaches that were found while the storm still raged."""
        self.operators = Operators(lot, self._drivers, deeds)
        for pool in pools:
            surge = SURGE | {
                **self._draw_pace(),
                "cooldownAfter": lot.choice(("0s", "0s", "15s")),
                "cordon": lot.choice(("AtOnce", "AtOnce", "WhenReady")),
            }
            spec = self._draw_strategy()
            stage.api.apply_objects(policy(pool, surge=surge, rotateDrifted=True, **spec))

    def _draw_pools(self) -> str:
        return self._lot.choice(("a", "a", "ab"))

    def _draw_pace(self) -> Object:
        return {"parallelism": self._lot.randint(2, _MOST_LANES)}

    def _draw_strategy(self) -> Object:
        return {"strategy": "Recreate" if self._lot.random() < 0.15 else "Surge"}

    def _draw_small_apps(self, _pools: list[str]) -> list[Object]:
        return []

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
        apps += self._draw_small_apps(pools)
        api.apply_objects(*apps)
        self._await_ready(apps, pools)

    def _await_ready(self, apps: list[Object], pools: list[str]) -> None:
        api = self._stage.api
        pods = sum(app["spec"]["replicas"] for app in apps)
        ours = f"app,pool in ({','.join(pools)})"
        self._stage.wait_until(
            "all Pods are Ready",
            lambda: sum(map(is_ready, api.find("Pod", labelSelector=ours))) == pods,
        )

    def rage(self, turns: int) -> None:
        """In each turn an operator may act, and a pool that is renewed becomes due again."""
        for _ in range(turns):
            self._take_turn()
        self.operators.undo(1)

    def _take_turn(self) -> None:
        self._stage.pause(self._lot.randint(1, 10))
        self.operators.undo(0.3)
        if self._lot.random() < 0.4:
            self.operators.act()
        for driver in filter(self._is_renewed, self._drivers):
            self._make_due(driver)

    def meddle(self) -> None:
        """Let a user act in the middle of a sync."""
        self.operators.act(but=OF_THE_POLICY)

    def _make_due(self, driver: RotationDriver) -> None:
        self._due[driver.pool] = set(driver.world.claims())
        self._requested_launches[driver.pool] += len(self._due[driver.pool])
        self._stage.pause(1)
        if self._lot.random() < 0.7:
            driver.ask()
        else:
            publish_an_image(driver)

    def _is_renewed(self, driver: RotationDriver) -> bool:
        return not self._due[driver.pool] & set(driver.world.claims())

    def end(self) -> list[str]:
        """Wait until all that is due is renewed; return what was broken."""
        broken = list(self._broken)
        self.operators.undo(1)
        for driver in self._drivers:
            # Nothing consolidates here, so what rollouts have brought may fill the limits.
            self._stage.api.patch("NodePool", driver.pool, {"spec": {"limits": None}})
        try:
            self._repair()
            self._stage.wait_until("all is renewed and at rest", self._is_over, 900)
        except TimeoutError as error:
            broken.append(str(error))
        for driver in self._drivers:
            driver.stage.catch_up(driver.pool)
            broken += breaches(self._stage.changes, driver.pool, self.operators)
            broken += self._launch_loops(driver.pool)
        return broken

    def _launch_loops(self, pool: str) -> list[str]:
        """Return a breach if more nodes were launched than the NodePool's size and its users justify.

        Users do in minutes what would take months. Each node that they make due needs one more launch, and
        each of their deeds can waste the successor of every lane.
        """
        requested = self._requested_launches[pool] + _MOST_LANES * self.operators.done
        found = excessive_launches(self._stage.changes, pool, requested)
        return [f"launches_are_bounded: {text}" for text in found]

    def _repair(self) -> None:
        """Do what an administrator must do after the storm."""

    def _is_over(self) -> bool:
        return all(
            self._is_renewed(one)
            and one.unanchored()
            and one.no_placeholder()
            and not any(annotation(claim, STATE) for claim in self._claims(one))
            for one in self._drivers
        ) and not self._stage.api.find("Pod", labelSelector=names.DETACHED)

    def _claims(self, driver: RotationDriver) -> list[Object]:
        return self._stage.api.find("NodeClaim", labelSelector=f"{POOL_LABEL}={driver.pool}")

    def counted(self) -> Counter[str]:
        """How many attempts replaced their node, and how many didn't."""
        return Counter(
            "rotations" if one.gone and one.claim not in self.operators.deleted else "given up"
            for driver in self._drivers
            for one in driver.rotations()
        )


class MoveStorm(Storm):
    """A storm with the MoveFirst strategy, in which several workloads share a node."""

    _detaches = False

    @override
    def _draw_strategy(self) -> Object:
        # A move must be able to go back within a storm, which lasts three minutes.
        timers = {
            "recoveryTimeout": self._lot.choice(("8s", "15s")),
            "canarySoak": self._lot.choice(("0s", "0s", "5s")),
        }
        return {"strategy": "MoveFirst", "safety": SAFETY | timers | {"detachPods": self._detaches}}

    @override
    def _draw_small_apps(self, pools: list[str]) -> list[Object]:
        lot = self._lot
        app = lodgers(lot.choice(pools), "small", "50m", lot.choice((1, 1, 2, 3, 8)))
        if lot.random() < 0.4:
            app["kind"] = "StatefulSet"
            app["spec"] |= {"serviceName": name_of(app), "podManagementPolicy": "Parallel"}
        return [app]

    @override
    def _take_turn(self) -> None:
        super()._take_turn()
        if self._lot.random() < 0.3:
            self._end_the_waits()

    @override
    def meddle(self) -> None:
        withheld: tuple[Deed, ...] = (*OF_THE_POLICY, change_the_strategy)
        # Like a delete, the patch that begins a move can have no precondition on the successor.
        # ``test_late_changes.py`` tests what follows if the successor changes after the guard's last read.
        if any(map(self._is_about_to_move, self._drivers)):
            withheld += (delete_the_placeholders, delete_a_node)
        self.operators.act(but=withheld)

    def _is_about_to_move(self, driver: RotationDriver) -> bool:
        pool = driver.world.pool()
        for lane, name in anchors(pool).items():
            state = annotation(self._stage.api.find_one("NodeClaim", name), STATE)
            if state == "pending" and annotation(pool, lane_key(lane, names.MOVES_FIRST)):
                return True
        return False

    def _end_the_waits(self) -> None:
        for driver in self._drivers:
            resume(driver)
            skip_to_the_next_window(driver)

    @override
    def _repair(self) -> None:
        """Resume each NodePool only once, so that a return or a halt without a cause fails the storm."""
        self._stage.wait_until("the Nodes are repaired", self.operators.is_repaired)
        for driver in self._drivers:
            driver.amend(safety={"recoveryTimeout": None})
        # A move keeps the time limits with which it began.
        hurried = self._moves()
        self._stage.wait_until(
            "the storm's moves are over", lambda: not hurried & self._moves(), 900
        )
        self._end_the_waits()

    def _moves(self) -> set[tuple[str, str]]:
        """Return the NodeClaim and the start time of each move in progress."""
        return {
            (name_of(claim), record_in(annotation(claim, MOVE))["started"])
            for claim in self._stage.api.find("NodeClaim")
            if annotation(claim, STATE) == "moving"
        }

    @override
    def counted(self) -> Counter[str]:
        """Also count the rotations that moved their Pods first, and the moves that ended otherwise."""
        counted = super().counted()
        for driver in self._drivers:
            for one in driver.rotations():
                if one.moved and one.gone and one.claim not in self.operators.deleted:
                    counted[MOVED] += 1
        last: dict[tuple[str, str], Object] = {}
        for change in self._stage.changes:
            if record := record_in(annotation(change.object, MOVE)):
                last[change.name, record["started"]] = record
            is_new_event = change.kind == "Event" and change.type == "ADDED"
            counted[DEAD] += is_new_event and change.object["reason"] == "DeadPodEvicted"
        detached = {one.name for one in self._stage.changes if label(one.object, names.DETACHED)}
        counted[DETACHES] = len(detached)
        for record in last.values():
            if "returned" in record:
                counted[WENT_BACK] += 1
            elif record.get("ended"):
                counted[f"moves stopped as {record['ended']}"] += 1
        return counted


class UrgentStorm(MoveStorm):
    """A storm that begins outside the windows, with ``rotate --drifted --now`` onto a bad image."""

    _is_unattended = True

    @override
    def meddle(self) -> None:
        # While the image is bad, a user's deeds would end a loop of launches, or justify it.
        if not self._is_unattended:
            super().meddle()

    @override
    def rage(self, turns: int) -> None:
        driver = self._drivers[0]
        driver.amend(maintenanceWindows=[closed_window(self._stage.now())])
        break_new_nodes(self.operators, driver, READY_AFTER, "never", _BAD_IMAGE_LASTS)
        self._request_all_nodes_now(driver)
        self._stage.pause(_BAD_IMAGE_LASTS)
        # What users do later must not justify the launches so far.
        self._broken += self._launch_loops(driver.pool)
        self._is_unattended = False
        driver.amend(maintenanceWindows=[ALWAYS_OPEN])
        super().rage(turns)

    def _request_all_nodes_now(self, driver: RotationDriver) -> None:
        self._due[driver.pool] = set(driver.world.claims())
        publish_an_image(driver)
        self._stage.wait_until(
            "the nodes are Drifted",
            lambda: all(has_condition(claim, "Drifted") for claim in self._claims(driver)),
        )
        assert isinstance(self._stage, EmbeddedStage)
        ran = self._stage.command_at_once("rotate", driver.pool, "--drifted", "--now", "--yes")
        assert ran.status == 0, ran.output

    @override
    def counted(self) -> Counter[str]:
        return super().counted() + Counter({URGENT: 1})


class DeadPodStorm(MoveStorm):
    """A storm that begins with a new image, after a Pod of each NodePool has died."""

    _detaches = True

    @override
    def rage(self, turns: int) -> None:
        for driver in self._drivers:
            fail_pod(driver.world, name_of(Apps(self._stage, driver.pool).pods()[-1]))
        self._stage.pause(_TIME_TO_DIE)
        for driver in self._drivers:
            self._due[driver.pool] = set(driver.world.claims())
            self._requested_launches[driver.pool] += len(self._due[driver.pool])
            publish_an_image(driver)
        super().rage(turns)


class DetachingStorm(MoveStorm):
    """A storm with ``detachPods``. With the graceful drain, a move detaches each only Pod."""

    _detaches = True


class WideStorm(MoveStorm):
    """A storm in which one Deployment has Pods on all nodes, often in two NodePools, and is shared."""

    @override
    def _draw_pools(self) -> str:
        return self._lot.choice(("a", "ab", "ab"))

    @override
    def _draw_pace(self) -> Object:
        return {"parallelism": self._lot.choice((3, 4, "50%")), "maxUnavailable": self._share}

    @override
    def _draw_strategy(self) -> Object:
        return super()._draw_strategy() | {"strategy": self._strategy}

    def _draw_nodes(self) -> int:
        return self._lot.randint(6, 8)

    @override
    def _build(self, pools: list[str]) -> None:
        lot, api = self._lot, self._stage.api
        self._share = lot.choice(("25%", "40%", "50%"))
        self._strategy = lot.choice(("MoveFirst", "MoveFirst", "Surge"))
        wide = wide_deployment(pools[0], self._draw_nodes())
        template = wide["spec"]["template"]
        # Karpenter and the scheduler then keep a half of the Pods in each NodePool.
        template["spec"] |= on_any_of(rule("pool", "In", *pools)) | spread(
            {"app": name_of(wide)}, "pool"
        )
        del template["spec"]["nodeSelector"]
        for pool in pools:
            api.apply_objects(node_class(pool), node_pool(pool, Shape()))
        apps = [wide, *self._draw_small_apps(pools)]
        api.apply_objects(*apps)
        if limit := lot.choice((None, "25%", "40%", 7)):
            api.apply_objects(budget_of(wide, limit))
        self._await_ready(apps, pools)

    @override
    def counted(self) -> Counter[str]:
        """Also count the storms in which several nodes were emptied at once, by their NodePools."""
        pools = [driver.pool for driver in self._drivers]
        at_once = most_moves_at_once(self._stage.changes, *pools)
        return super().counted() + Counter({f"{SHARED} {len(pools)}": at_once > 1})


class LargeStorm(WideStorm):
    """A wide storm on at least 60 nodes, with the default percentages."""

    @override
    def _draw_nodes(self) -> int:
        return self._lot.randint(60, 66)

    @override
    def _draw_pace(self) -> Object:
        return {"parallelism": "10%", "maxUnavailable": "10%"}


def begins_urgently(seed: int) -> bool:
    """Return whether the seed has an :class:`UrgentStorm`, as every fifth seed with MoveFirst does."""
    return seed % 10 == 9


def detaches(seed: int) -> bool:
    """Return whether the seed has a :class:`DetachingStorm`, as every fifth seed with MoveFirst does."""
    return seed % 10 == 1


def moves_first(seed: int) -> bool:
    """Return whether the storm with this seed has the MoveFirst strategy."""
    return seed % 2 == 1


def _draw_move_deeds(lot: Random) -> list[Deed]:
    deeds = lot.sample(DEEDS, lot.randint(2, 5))
    deeds.append(lot.choice((freeze, abort, change_the_strategy)))
    if lot.random() < 0.6:
        deeds.append(lot.choice(NODE_FAULTS))
    return deeds


def weather(seed: int, like: type[MoveStorm] | None = None) -> tuple[list[str], Counter[str]]:
    """Play one seed on the embedded cluster: what was broken, and how often what happened."""
    lot = Random(seed)
    with FaultyStage("storm", seed) as stage, ExitStack() as servers:
        # The policy's status decides nothing, and would cost as many calls again.
        stage.api.delete("CompositeController", names.COMPOSITE_CONTROLLER)
        storm: Storm
        if like is not None:
            storm = like(stage, lot, _draw_move_deeds(lot))
        elif moves_first(seed):
            if lot.random() < 0.3 or detaches(seed):
                servers.callback(install_graceful_drain(stage, protect_last_replica=True).die)
            kind = UrgentStorm if begins_urgently(seed) else MoveStorm
            kind = DetachingStorm if detaches(seed) else kind
            storm = kind(stage, lot, _draw_move_deeds(lot))
        else:
            storm = Storm(stage, lot, lot.sample(DEEDS, lot.randint(2, 6)))
        stage.chance = lot.choice((0.01, 0.03, 0.06))
        stage.meddle = storm.meddle
        storm.rage(30)
        stage.chance = 0
        broken = storm.end()
        broken += evictions_are_allowed(stage.changes, stage.evictions)
        return broken, storm.counted() + stage.faults
