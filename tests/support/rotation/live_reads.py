"""A rotation that is about to delete its node, as the guards read it from the API server."""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

from hooks import names
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.moves import MoveRefusals
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, Node
from hooks.rotation.model.pods import Budget, Pod, Volume
from hooks.rotation.model.policy import Policy, Window
from hooks.rotation.model.selectors import Selector

NOW = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
STARTED = NOW - timedelta(minutes=20)
POLICY = Policy(
    name="api",
    selector=Selector(),
    windows=(Window("UTC", frozenset(range(7)), 18 * 60, 22 * 60),),
    fallback=True,
)
OLD = Claim(
    name="old",
    uid="u-old",
    created=NOW - timedelta(hours=10),
    resource_version="7",
    node_name="node-old",
    pool="api",
    expire_after=timedelta(hours=10, minutes=5),
    state=ClaimState.DRAINING,
    started_at=STARTED,
    surge_claim="new",
)
NEW = Claim(name="new", uid="u-new", created=NOW - timedelta(minutes=10), node_name="node-new",
            pool="api", registered=True, ready=True)  # fmt: skip
HOST = Node(name="node-new", owner_claim="new", labels={names.NODEPOOL_LABEL: "api"}, ready=True)
POD = Pod(name="noderotation-surge-old", phase="Running", node_name="node-new", surge_for="old")
POOL = Pool(
    name="api", uid="u-api", lanes=(Lane(anchor="old", anchor_uid="u-old", delete_decided=True),)
)


@dataclass(frozen=True)
class Live:
    """A reader of literal values."""

    the_pool: Pool | None = POOL
    claims: tuple[Claim, ...] = (OLD, NEW)
    nodes: tuple[Node, ...] = (HOST,)
    pods: tuple[Pod, ...] = (POD,)
    on_nodes: dict[str, tuple[Pod, ...]] = field(default_factory=dict)

    def once[*Asked, Answer](
        self, count: Callable[[Any, *Asked], Answer], *asked: *Asked
    ) -> Answer:
        return count(self, *asked)

    def pool(self, name: str) -> Pool | None:
        return self.the_pool if self.the_pool and self.the_pool.name == name else None

    def claim(self, name: str) -> Claim | None:
        return next((claim for claim in self.claims if claim.name == name), None)

    def node(self, name: str) -> Node | None:
        return next((node for node in self.nodes if node.name == name), None)

    def pods_on(self, node: str) -> tuple[Pod, ...]:
        return self.on_nodes.get(node, ())

    def placeholder(self, name: str) -> Pod | None:
        return next((pod for pod in self.pods if pod.name == name), None)

    def briefly(self) -> Live:
        return self

    def controller(self, _namespace: str, _kind: str, _name: str) -> None:
        return None

    def active_pods(
        self, _namespace: str | None, _selector: Selector, _most: int = 0
    ) -> tuple[Pod, ...]:
        return ()

    def services(self, _namespace: str) -> tuple[()]:
        return ()

    def endpoint_nodes(self, _namespace: str, _service: str) -> frozenset[str]:
        return frozenset()

    def autoscalers(self, _namespace: str) -> tuple[()]:
        return ()

    def daemon_set(self, _namespace: str, _name: str) -> None:
        return None

    def budgets(self, _namespace: str) -> tuple[Budget, ...]:
        return ()

    def pools(self) -> tuple[Pool, ...]:
        return (self.the_pool,) if self.the_pool else ()

    def some_nodes(self, _selector: Selector, _most: int) -> tuple[Node, ...]:
        return ()

    def pods_in(self, _namespace: str, _selector: Selector) -> tuple[Pod, ...]:
        return ()

    def unscheduled_pods(
        self, _namespace: str | None, _selector: Selector, _most: int
    ) -> tuple[Pod, ...]:
        return ()

    def placeholder_rejection(self, _pool_uid: str, _since: datetime) -> str:
        return ""

    def pod_events(self, _uid: str) -> tuple[()]:
        return ()

    def daemon_sets(self) -> tuple[Pod, ...]:
        return ()

    def volume(self, _pod: Pod, volume: Volume) -> Volume:
        return volume

    def volume_limits(self, _node: str) -> None:
        return None

    def why_no_overlap(self, _namespace: str, _deployment: str | None, _shared_volume: str) -> str:
        return ""

    def is_rolled(self, namespace: str, deployment: str, shared_volume: str) -> bool:
        del namespace, deployment, shared_volume
        return False

    def is_single_node_claim(self, _namespace: str, _claim: str) -> bool:
        return False

    def eviction_denial(self, _pod: Pod) -> str:
        raise NotImplementedError

    def deletion_denial(self, _pod: Pod) -> str:
        raise NotImplementedError

    def detach_denial(self, _pod: Pod) -> str:
        raise NotImplementedError

    def quotas(self, _namespace: str) -> tuple[()]:
        return ()

    def move_refusals(self, _node: str) -> MoveRefusals:
        return MoveRefusals()


READY = Live()
