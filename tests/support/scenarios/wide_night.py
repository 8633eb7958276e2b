"""A night in which several moves share one Deployment."""

from dataclasses import replace
from datetime import timedelta

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.queries import anchors, annotation, is_ready, record_in
from noderotation.simulator.verdict.shares import shares_are_kept
from noderotation.simulator.verdict.workloads import one_rotation_per_workload
from tests.support.scenarios.manifests import Shape, node_class, node_pool
from tests.support.scenarios.policies import SAFETY, policy
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wide import budget_of
from tests.support.soak.lanes.direct import DirectStage
from tests.support.soak.lanes.move_deeds import NodeFault

POOL = "shop"
APP = f"{POOL}-wide"
QUICK = Pace(spread=0)
SLOW = replace(QUICK, pod_start=timedelta(seconds=20))


class Night:
    """A NodePool that the wide Deployment fills, and whose nodes all get a new image."""

    def __init__(self, stage: DirectStage, workload: Object, pdb: int | str | None) -> None:
        self.stage = stage
        self.replicas: int = workload["spec"]["replicas"]
        machines = node_class(POOL)
        machines["spec"]["image"] = "first"
        budgets = () if pdb is None else (budget_of(workload, pdb),)
        stage.api.apply_objects(machines, node_pool(POOL, Shape()), workload, *budgets)
        stage.wait_until("all Pods are Ready", lambda: self.ready == self.replicas)
        self.old = self.claims
        self.begun = stage.changes[-1].revision

    @property
    def claims(self) -> set[str]:
        return set(map(name_of, self.stage.api.find("NodeClaim")))

    @property
    def ready(self) -> int:
        return sum(map(is_ready, self.stage.api.find("Pod", labelSelector=f"app={APP}")))

    @property
    def pool(self) -> Object:
        return self.stage.api.get("NodePool", POOL)

    @property
    def returns(self) -> list[Object]:
        return list(record_in(annotation(self.pool, names.RETURNS)).get("moves", ()))

    def roll_out(self, surge: Object, strategy: str = "MoveFirst", patience: str = "30s") -> None:
        safety = SAFETY | {"recoveryTimeout": patience}
        rules = policy(POOL, surge=surge, strategy=strategy, rotateDrifted=True, safety=safety)
        self.stage.api.apply_objects(rules)
        self.stage.api.patch("KWOKNodeClass", POOL, {"spec": {"image": "second"}})

    def await_the_end(self) -> None:
        self.stage.wait_until("all nodes are new", lambda: not self.old & self.claims, 1800)

    def pause_after_the_canary(self) -> None:
        """Let one node be rotated, and hold the others back until the policy has more lanes."""
        self.roll_out({"cooldownAfter": "1h"})
        self.stage.wait_until("a node is rotated", lambda: bool(self.old - self.claims))
        self.stage.pause(30)
        self.begun = self.stage.changes[-1].revision

    def break_new_nodes(self, key: str, value: str) -> None:
        until = self.stage.now() + timedelta(days=1)
        self.stage.cluster.add(NodeFault(self.stage, key, value, until))

    def await_the_returns(self) -> None:
        self.stage.wait_until(
            "the moves have gone back", lambda: bool(self.returns) and not anchors(self.pool), 1200
        )
        self.stage.pause(120)

    def breaches(self) -> list[str]:
        case = Case(self.stage.changes, POOL)
        return shares_are_kept(case) + one_rotation_per_workload(case)
