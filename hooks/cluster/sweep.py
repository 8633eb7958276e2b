"""Removes what dead rotations, or the whole software, left behind on a cluster.

Owns the two sweeps: :func:`sweep_stale` when the hook server starts, and :func:`sweep_all` for
uninstalling. Leaves to :mod:`hooks.rotation.cleanup.orphans` what is left over, to
:mod:`hooks.cluster.bulk` how it goes, and to the callers the telling. Every patch tests the
resourceVersion that it was computed from; a Pod is deleted by UID; an operator's own marks are
never touched. Deployments and their ReplicaSets are swept for uninstalling only: the hook server
may not list them, and what is on them may be in use.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks import names
from hooks.cluster.answers import Json
from hooks.cluster.bulk import BulkEditor, Change, Failure, Kind
from hooks.cluster.connection import Connection
from hooks.cluster.errors import ClusterError, MalformedObject, NotFound, NotServed
from hooks.cluster.parsing import parse_live
from hooks.cluster.patches import amend
from hooks.cluster.resources import (
    DECORATORCONTROLLERS,
    DEPLOYMENTS,
    NODECLAIMS,
    NODEPOOLS,
    NODES,
    PODS,
    REPLICASETS,
)
from hooks.protocol.core import parse_node
from hooks.protocol.karpenter import parse_nodeclaim, parse_nodepool
from hooks.rotation.cleanup.orphans import is_forgotten
from hooks.rotation.cleanup.sweep import CLAIM_KEYS, POOL_KEYS, Mark, is_stale, mark_of
from hooks.rotation.model.objects import ClaimState, Node, Pool
from hooks.rotation.state.annotations import attempt_over
from hooks.rotation.state.lanes import lanes_of
from hooks.rotation.state.node_marks import unprotect_change
from hooks.rotation.successor.placeholder import label_value

NODEPOOL: Final = Kind("NodePool", NODEPOOLS, custom=True)
NODECLAIM: Final = Kind("NodeClaim", NODECLAIMS, custom=True)
NODE: Final = Kind("Node", NODES)
POD: Final = Kind("Pod", PODS)
DEPLOYMENT: Final = Kind(names.DEPLOYMENT, DEPLOYMENTS)
REPLICASET: Final = Kind("ReplicaSet", REPLICASETS)

STALE_LIMIT: Final = 60.0
"""Seconds that the sweep at the start may take; what is left then is left."""
ATTEMPTS: Final = 4
"""A conflicting patch is computed again on the live object three times at most."""
MARKS: Final = (names.SURGE_FOR, names.DO_NOT_DISRUPT_OWNED, names.CORDONED)
"""Keys that tell that a Node or a placeholder is ours."""
DRAIN_KEYS: Final = (
    names.DRAIN_RESTARTED_AT,
    names.DRAIN_ROLLED_FOR,
    names.DRAIN_LAST_POD_UID,
    names.DRAIN_WITHDRAWN_AT,
)
"""All that the graceful drain writes on Deployments. A rollout-timeout is the operator's own word.

``restartedAt`` in a Pod template stays as well: a template without it is another one, so that
removing it would roll the Deployment out.
"""


class StillActive(ClusterError):
    """The controller is still there and would bring back whatever a sweep removes."""


@dataclass(frozen=True, slots=True)
class Swept:
    """The outcome of a sweep, item by item."""

    changes: tuple[Change, ...] = ()
    failures: tuple[Failure, ...] = ()


def sweep_stale(connection: Connection, namespace: str, now: datetime) -> Swept:
    """Remove what no anchor refers to; raises nothing, every error is a failure of the outcome.

    A rotation that the original Go controller began is taken over: its placeholder goes, and its
    Nodes are labelled. The artifacts are listed before the anchors, so that a rotation which starts
    in between is seen by its anchor. Each object gets one attempt: what has changed since is in
    use, and stays. What a vanished anchor left on its pool is removed by the answer of the pool's
    next pass.
    """
    editor = BulkEditor(connection.within(connection.clock() + STALE_LIMIT), attempts=1)
    pods = editor.collect(POD, MARKS, namespace) or []
    nodes = editor.collect(NODE, MARKS) or []
    claims = editor.collect(NODECLAIM, (names.STATE,)) or []
    anchored = editor.collect(NODEPOOL, POOL_KEYS)
    pools = None if anchored is None else _read_pools(editor, anchored)
    if anchored is None or pools is None:
        # Without the anchors nothing is known to be stale.
        return _outcome(editor)
    for pod in pods:
        if _is_of_the_original(pod) or is_stale(_placeholder_mark(pod), pools):
            _delete(editor, pod)
    for node in nodes:
        editor.amend(NODE, node, lambda seen: _unfrozen_or_related(seen, pools))
    for claim in claims:
        editor.amend(NODECLAIM, claim, lambda seen: _if_forgotten(seen, pools, now))
    return _outcome(editor)


def sweep_all(connection: Connection, namespace: str, *, dry_run: bool = False) -> Swept:
    """Remove everything of ours: first the anchors, each pool's in one update, then the marks.

    ``namespace`` is where the placeholders are. On Deployments the tracking of a rollout under way
    goes, too: the rollout itself is Kubernetes' and goes on. Raises StillActive while the controller exists
    (not in a dry run), and another ClusterError when even that can't be found out.
    """
    if not dry_run and is_active(connection):
        raise StillActive(
            f"DecoratorController {names.DECORATOR_CONTROLLER} still exists and would undo the "
            f"sweep: delete it first (kubectl delete decoratorcontroller "
            f"{names.DECORATOR_CONTROLLER})"
        )
    editor = BulkEditor(connection, ATTEMPTS, dry_run=dry_run)
    for pool in editor.collect(NODEPOOL, POOL_KEYS) or []:
        editor.amend(NODEPOOL, pool, lambda seen: amend(seen, annotations=_without(POOL_KEYS)))
    for pod in editor.collect(POD, MARKS, namespace) or []:
        _delete(editor, pod)
    for node in editor.collect(NODE, MARKS) or []:
        editor.amend(NODE, node, lambda seen: _unfrozen(seen, _node(seen)))
    for claim in editor.collect(NODECLAIM, CLAIM_KEYS) or []:
        editor.amend(NODECLAIM, claim, lambda seen: amend(seen, annotations=_without(CLAIM_KEYS)))
    # The Deployment controller copies a Deployment's annotations to its ReplicaSets, and never takes
    # them back; a rollback with kubectl would bring them to the Deployment again.
    for kind in (DEPLOYMENT, REPLICASET):
        for one in editor.collect(kind, DRAIN_KEYS) or []:
            editor.amend(kind, one, lambda seen: amend(seen, annotations=_without(DRAIN_KEYS)))
    return _outcome(editor)


def is_active(connection: Connection) -> bool:
    """Whether Metacontroller still holds our DecoratorController."""
    try:
        connection.get(DECORATORCONTROLLERS.one(names.DECORATOR_CONTROLLER))
    except (NotFound, NotServed):
        return False
    return True


def _outcome(editor: BulkEditor) -> Swept:
    return Swept(tuple(editor.changes), tuple(editor.failures))


def _delete(editor: BulkEditor, pod: Json) -> None:
    if not pod["metadata"].get("deletionTimestamp"):
        editor.delete(POD, pod)


def _read_pools(editor: BulkEditor, seen: Sequence[Json]) -> list[Pool] | None:
    try:
        return [
            lane
            for pool in seen
            for lane in lanes_of(
                parse_live(parse_nodepool, f"NodePool {pool['metadata']['name']}", pool)
            )
        ]
    except MalformedObject as error:
        editor.failures.append(Failure(NODEPOOL.name, "*", str(error)))
        return None


def _is_of_the_original(pod: Json) -> bool:
    """Whether the original Go controller made a placeholder: labelled with its pool, owned by nobody.

    Metacontroller doesn't know such a one as an attachment. As long as it is there, none of ours can
    be created for the same claim, for it would have the same name.
    """
    meta = pod["metadata"]
    return names.NODEPOOL_LABEL in (meta.get("labels") or {}) and not meta.get("ownerReferences")


def _placeholder_mark(pod: Json) -> Mark:
    meta = pod["metadata"]
    selector = (pod.get("spec") or {}).get("nodeSelector") or {}
    return Mark(
        claim=(meta.get("annotations") or {}).get(names.SURGE_FOR),
        label=(meta.get("labels") or {}).get(names.SURGE_FOR),
        pool=selector.get(names.NODEPOOL_LABEL),
    )


def _node(seen: Json) -> Node:
    return parse_live(parse_node, f"Node {seen['metadata']['name']}", seen)


def _unfrozen(seen: Json, node: Node) -> list[Json]:
    change = unprotect_change(node)
    if change is None:
        return []
    return amend(
        seen,
        annotations=change.annotations,
        labels=change.labels,
        unschedulable=change.unschedulable,
    )


def _unfrozen_or_related(seen: Json, pools: Sequence[Pool]) -> list[Json]:
    """Unfreeze a Node that no anchor refers to; any other gets the label by which answers find it.

    Only the original Go controller marked Nodes without one.
    """
    node = _node(seen)
    if is_stale(mark_of(node), pools):
        return _unfrozen(seen, node)
    if node.surge_for is None:
        return []
    return amend(seen, labels={names.SURGE_FOR: label_value(node.surge_for)})


def _if_forgotten(seen: Json, pools: Sequence[Pool], now: datetime) -> list[Json]:
    claim = parse_live(parse_nodeclaim, f"NodeClaim {seen['metadata']['name']}", seen)
    if not is_forgotten(claim, pools):
        return []
    return amend(seen, annotations=attempt_over(ClaimState.FAILED, now))


def _without(keys: Iterable[str]) -> dict[str, str | None]:
    return dict.fromkeys(sorted(keys))
