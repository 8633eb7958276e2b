"""A stage on which pools and their work are set up in a line each, and hours go by."""

from datetime import timedelta
from typing import Self, override

from noderotation.forecast.model.engine.simulated_node import Assumptions
from tests.support.scenarios.foreseen import foresee, happened, planned
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.reports import is_report
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World
from tests.support.soak.lanes.direct import DirectStage

ASSUMED = Assumptions(timedelta(minutes=20), timedelta(seconds=30), timedelta(seconds=10))


class Pools(DirectStage):
    def pool(self, shape: Shape | None = None, name: str = "pa") -> World:
        self.api.apply_objects(node_class(name), node_pool(name, shape or Shape()))
        return World(self, name)

    def app(self, name: str, cpu: str, replicas: int = 1, **wishes: object) -> None:
        self.api.apply_objects(lodgers("pa", name, cpu, replicas, **wishes))
        self.pause(60)

    def limit(self, cpu: str | None, name: str = "pa") -> None:
        self.api.patch("NodePool", name, {"spec": {"limits": {"cpu": cpu}}})

    def sell_out(self) -> None:
        context = self.cluster.karpenter.context
        context.catalogue = context.catalogue.sold_out(*(one.name for one in context.catalogue))

    def renew(self, name: str = "pa", surge: Object | None = None, strategy: str = "Surge") -> None:
        World(self, name).annotate_pool(due_before=stamp(self.now()))
        self.api.apply_objects(policy(name, surge=surge, strategy=strategy))

    def rotate(self, surge: Object | None = None, **spec: object) -> None:
        """Request the rotation of all nodes of the pool, under a policy with these settings."""
        World(self, "pa").annotate_pool(due_before=stamp(self.now()))
        self.api.apply_objects(policy("pa", name="", surge=surge, **spec))

    def told(self, reason: str) -> list[str]:
        found = (one for one in self.changes if is_report(one, reason) and one.type == "ADDED")
        return [one.object["message"] for one in found]

    def pods(self, phase: str) -> list[Object]:
        return [pod for pod in self.api.find("Pod") if pod["status"]["phase"] == phase]

    def goes_as_planned(self) -> list[str]:
        """Let the span of a plan go by; returns the claims whose turn came, in order."""
        plan = [one.claim for one in planned(foresee(self, ASSUMED))]
        self.pause(ASSUMED.span.total_seconds())
        assert [one.claim for one in happened(self.changes, "p")] == plan
        return plan


class WithCommands(Pools):
    """A stage whose API server also listens on a port, so that commands can reach it."""

    @override
    def __enter__(self) -> Self:
        self._api_server.start()
        return super().__enter__()
