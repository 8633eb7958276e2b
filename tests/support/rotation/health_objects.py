"""Builds Pods and NodeClaims as literals, and serves them to the code that reads workload health."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any, cast

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Autoscaler, Budget, Controller, Pod
from hooks.rotation.model.reader import LIST_LIMIT, ListTooLongError, Reader, ReadError
from hooks.rotation.model.selectors import Selector, matches

NOW = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
MINUTE = timedelta(minutes=1)
LAST_WEEK = NOW - timedelta(days=7)


def app(name: str) -> Selector:
    """Return the selector for the Pods that :func:`pod` builds for the controller ``name``."""
    return Selector((("app", name),))


def pod(name: str, node: str = "old", *, ready: bool = True, **changes: Any) -> Pod:
    """Return a running Pod in the namespace shop. The Pod db-0 belongs to the StatefulSet db."""
    owner = name.rpartition("-")[0]
    built = Pod(
        name,
        "shop",
        labels={"app": owner},
        phase="Running",
        conditions=(("Ready", str(ready), ""),),
        node_name=node,
        controller_kind="StatefulSet",
        controller_name=owner,
        created=LAST_WEEK,
        started=LAST_WEEK,
    )
    return replace(built, **changes)


def claim(name: str, created: datetime = LAST_WEEK, **changes: Any) -> Claim:
    """Return a Ready NodeClaim whose Node has the same name."""
    built = Claim(name=name, uid=name, created=created, ready=True, registered=True, node_name=name)
    return replace(built, **changes)


@dataclass
class _Reader:
    pods: Sequence[Pod]
    controllers: Mapping[str, Controller]
    pdbs: Sequence[Budget]
    nodes: Sequence[Node]
    claims: Sequence[Claim]
    error: ReadError | None
    node_pools: Sequence[Pool]
    scalers: Sequence[Autoscaler] | ReadError
    denial: str | ReadError

    def briefly(self) -> _Reader:
        return self

    def pools(self) -> tuple[Pool, ...]:
        return tuple(self.node_pools)

    def pool(self, name: str) -> Pool | None:
        if self.error is not None:
            raise self.error
        return next((each for each in self.node_pools if each.name == name), None)

    def autoscalers(self, namespace: str) -> tuple[Autoscaler, ...]:
        if isinstance(self.scalers, ReadError):
            raise self.scalers
        return tuple(each for each in self.scalers if each.namespace == namespace)

    def once[*Asked, Answer](
        self, count: Callable[[Any, *Asked], Answer], *asked: *Asked
    ) -> Answer:
        return count(self, *asked)

    def claim(self, name: str) -> Claim | None:
        return next((each for each in self.claims if each.name == name), None)

    def node(self, name: str) -> Node | None:
        return next((each for each in self.nodes if each.name == name), None)

    def pods_on(self, node: str) -> tuple[Pod, ...]:
        return tuple(each for each in self.pods if each.node_name == node)

    def budgets(self, namespace: str) -> tuple[Budget, ...]:
        return tuple(each for each in self.pdbs if each.namespace == namespace)

    def controller(self, _namespace: str, _kind: str, name: str) -> Controller | None:
        if self.error is not None:
            raise self.error
        return self.controllers.get(name)

    def eviction_denial(self, _pod: Pod) -> str:
        if isinstance(self.denial, ReadError):
            raise self.denial
        return self.denial

    deletion_denial = eviction_denial

    def daemon_sets(self) -> tuple[Pod, ...]:
        return ()

    def why_no_overlap(self, _namespace: str, _deployment: str | None, _shared_volume: str) -> str:
        return ""

    def is_rolled(self, _namespace: str, _deployment: str, _shared_volume: str) -> bool:
        return False

    def pods_in(self, namespace: str, selector: Selector) -> tuple[Pod, ...]:
        pods = (each for each in self.pods if each.namespace == namespace)
        return _at_most(LIST_LIMIT, (each for each in pods if matches(selector, each.labels)))

    def unscheduled_pods(self, _namespace: None, _selector: Selector, most: int) -> tuple[Pod, ...]:
        return tuple(each for each in self.pods if not each.node_name)[:most]

    def active_pods(
        self, namespace: str | None, selector: Selector, most: int = LIST_LIMIT
    ) -> tuple[Pod, ...]:
        active = (each for each in self.pods if each.phase not in {"Succeeded", "Failed"})
        in_namespace = (each for each in active if namespace in {None, each.namespace})
        return _at_most(most, (each for each in in_namespace if matches(selector, each.labels)))


def _at_most(most: int, pods: Iterable[Pod]) -> tuple[Pod, ...]:
    found = tuple(pods)
    if len(found) >= most:
        raise ListTooLongError
    return found


def reader_of(
    *pods: Pod,
    wanted: Mapping[str, int | Controller] | None = None,
    pdbs: Sequence[Budget] = (),
    nodes: Sequence[Node] = (),
    claims: Sequence[Claim] = (),
    error: ReadError | None = None,
    pools: Sequence[Pool] = (),
    scalers: Sequence[Autoscaler] | ReadError = (),
    denial: str | ReadError = "",
) -> Reader:
    """Return a reader of the given objects. It has only the methods that the health checks call.

    ``wanted`` gives each controller, or just its number of replicas, by name. ``error`` is raised by each
    read of a controller or of one NodePool. ``denial`` is the answer to the dry run of an eviction.
    """
    controllers = {
        name: each if isinstance(each, Controller) else Controller(app(name), each)
        for name, each in (wanted or {}).items()
    }
    reader = _Reader(pods, controllers, pdbs, nodes, claims, error, pools, scalers, denial)
    return cast("Reader", reader)
