"""A Deployment with Pods on every node, which several lanes move at once. Both clusters can play this."""

from collections.abc import Iterator, Sequence

from noderotation.simulator.verdict.history import Change, replay
from noderotation.simulator.verdict.queries import STATE, annotation, is_leaving, is_ready, label
from tests.support.scenarios.apps import budget_over
from tests.support.scenarios.manifests import lodgers
from tests.support.scenarios.stage import Object

PODS_PER_NODE = 3
CPU = "1200m"
"""Three such Pods fill a node of four CPUs."""
FOUR_LANES: Object = {"parallelism": 4, "maxUnavailable": "25%"}


def wide_deployment(pool: str, nodes: int) -> Object:
    """Return the Deployment ``<pool>-wide``, which fills so many nodes."""
    return lodgers(pool, "wide", CPU, PODS_PER_NODE * nodes)


def budget_of(deployment: Object, unavailable: int | str) -> Object:
    """Return a PDB for the Deployment alone."""
    budget = budget_over(deployment["metadata"]["name"])
    budget["spec"]["maxUnavailable"] = unavailable
    return budget


def most_moves_at_once(changes: Sequence[Change], *pools: str) -> int:
    """Return the greatest number of nodes whose Pods were being moved or drained at the same time."""
    moving: set[str] = set()
    most = 0
    for change in changes:
        if change.kind == "NodeClaim" and label(change.object, "pool") in pools:
            is_moving = annotation(change.object, STATE) in {"moving", "draining"}
            (moving.add if is_moving and change.type != "DELETED" else moving.discard)(change.name)
            most = max(most, len(moving))
    return most


def fewest_ready(changes: Sequence[Change], app: str, after: int) -> int:
    """Return the smallest number of Ready Pods that the app has had after a revision."""
    return min(ready for change, ready in _with_ready_pods(changes, app) if change.revision > after)


def ready_at_deletions(changes: Sequence[Change], app: str, claims: set[str]) -> dict[str, int]:
    """Return the app's Ready Pods at the moment when each of the NodeClaims was deleted."""
    found: dict[str, int] = {}
    for change, ready in _with_ready_pods(changes, app):
        if change.kind == "NodeClaim" and change.name in claims and is_leaving(change.object):
            found.setdefault(change.name, ready)
    return found


def _with_ready_pods(changes: Sequence[Change], app: str) -> Iterator[tuple[Change, int]]:
    ready: set[str] = set()
    for moment in replay(changes):
        change = moment.change
        if change.kind == "Pod" and label(change.object, "app") == app:
            serves = change.type != "DELETED" and is_ready(change.object)
            (ready.add if serves else ready.discard)(change.name)
        yield change, len(ready)
