"""Removes the annotations, labels and placeholder Pods that noderotation has left in a cluster.

:func:`sweep_stale` runs when the hook server starts, and cleans up after rotations that are no
longer active. :func:`sweep_all` removes everything when noderotation is uninstalled. Neither
function changes annotations or cordons that a user has set.

:mod:`hooks.rotation.cleanup.orphans` decides what is orphaned, :mod:`hooks.cluster.bulk` makes the
changes, and the caller reports the result.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Final

from hooks import names
from hooks.cluster.bulk import BulkEditor, Change, Failure, Kind, has_any_key
from hooks.cluster.connection import Connection
from hooks.cluster.detaching import restore_patch
from hooks.cluster.errors import ClusterError, MalformedObject, NotFound, NotServed
from hooks.cluster.parsing import parse_named
from hooks.cluster.patches import MAX_PATCH_ATTEMPTS, build_node_patch, build_patch
from hooks.cluster.resources import (
    DECORATORCONTROLLERS,
    DEPLOYMENTS,
    NODECLAIMS,
    NODEPOOLS,
    NODES,
    PODS,
    REPLICASETS,
    ROTATIONPOLICIES,
)
from hooks.cluster.responses import Json
from hooks.cluster.restarts import find_restarts
from hooks.cluster.verbs import ApiClient
from hooks.protocol.core import parse_node, parse_pod_leniently
from hooks.protocol.karpenter import parse_nodeclaim, parse_nodepool
from hooks.protocol.policy import parse_policy
from hooks.rotation.cleanup.orphans import is_orphaned_claim
from hooks.rotation.cleanup.sweep import (
    CLAIM_KEYS,
    POOL_KEYS,
    RotationMarker,
    is_left_closed,
    is_left_detached,
    is_stale,
    marker_of,
)
from hooks.rotation.model.durations import ALWAYS
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import ClaimState, Node
from hooks.rotation.state.annotations import record_attempt_end
from hooks.rotation.state.closed_nodes import reopen_change
from hooks.rotation.state.node_marks import NodeChange, own_protection_change, unprotect_change
from hooks.rotation.successor.placeholder import label_value

NODEPOOL: Final = Kind("NodePool", NODEPOOLS, custom=True)
NODECLAIM: Final = Kind("NodeClaim", NODECLAIMS, custom=True)
POLICY: Final = Kind(names.POLICY_KIND, ROTATIONPOLICIES, custom=True)
NODE: Final = Kind("Node", NODES)
POD: Final = Kind("Pod", PODS)
DEPLOYMENT: Final = Kind(names.DEPLOYMENT_KIND, DEPLOYMENTS)
REPLICASET: Final = Kind("ReplicaSet", REPLICASETS)

STARTUP_SWEEP_TIMEOUT: Final = 60.0
"""The time limit of the cleanup at startup, in seconds. Objects that are not reached are left unchanged."""
MARKER_KEYS: Final = (
    names.SURGE_FOR,
    names.DO_NOT_DISRUPT_OWNED,
    names.CORDONED,
    names.DEREGISTERED_AT,
)
"""The annotation and label keys that show that noderotation marked a Node or created a placeholder Pod."""
CLOSED_KEYS: Final = (names.CLOSED, names.CLOSED_AT, names.CLOSED_FOR)
"""The keys of the taint, the label and the annotations of a Node that is closed to new Pods."""
DRAIN_KEYS: Final = (
    names.DRAIN_RESTARTED_AT,
    names.DRAIN_ROLLED_FOR,
    names.DRAIN_LAST_POD_UID,
    names.DRAIN_WITHDRAWN_AT,
    names.DRAIN_KEPT_POD,
)
"""The annotations of the graceful drain that are removed from Deployments on uninstall.

``rollout-timeout`` and ``allow-overlap`` stay, because the user sets them. The ``restartedAt`` annotation
in the Pod template also stays, because removing it would start a rollout, unless the old Pod still runs.
"""


class ControllerStillInstalled(ClusterError):
    """The uninstall cleanup cannot start, because noderotation's DecoratorController still exists."""


@dataclass(frozen=True, slots=True)
class SweepResult:
    """The objects that a startup or uninstall cleanup patched or deleted, and the errors that it met."""

    changes: tuple[Change, ...] = ()
    failures: tuple[Failure, ...] = ()


def sweep_stale(connection: Connection, namespace: str, now: datetime) -> SweepResult:
    """Remove the leftovers of rotations that are no longer active, when the hook server starts.

    Delete the Pods in ``namespace`` that reserved capacity for those rotations. Remove noderotation's
    annotations, labels and cordons from their Nodes, and annotate their unfinished NodeClaims as
    failed. Return the changed objects and any API errors, instead of raising the errors.
    """
    # Every patch tests the resourceVersion that it was computed from. A patch that conflicts is not
    # retried, because an object that has changed since the listing is in use.
    editor = BulkEditor(connection.within(connection.clock() + STARTUP_SWEEP_TIMEOUT), attempts=1)
    pods = editor.list_with_keys(POD, MARKER_KEYS, namespace) or []
    detached = _list_detached(editor)
    nodes = editor.list_with_keys(NODE, (*MARKER_KEYS, *CLOSED_KEYS)) or []
    claims = editor.list_with_keys(NODECLAIM, (names.STATE,)) or []
    # A rotation is active if a NodePool's `active-rotation` annotation names the old NodeClaim.
    # List the NodePools last, so that a rotation that starts during the listing is seen as active.
    # Leftover annotations on a NodePool are removed by the next sync of that NodePool, not here.
    annotated_pools = editor.list_with_keys(NODEPOOL, POOL_KEYS)
    pools = None if annotated_pools is None else _parse_pools(editor, annotated_pools)
    if pools is None:
        # Without the NodePools' active-rotation annotations, nothing can be identified as stale.
        return _result(editor)
    for pod in pods:
        # Active rotations of noderotation's predecessor, the Go program node-rotation-controller,
        # are taken over. The predecessor's placeholder Pod is deleted, because noderotation needs
        # the same Pod name for its own placeholder Pod.
        if _is_from_go_controller(pod) or is_stale(_placeholder_mark(pod), pools):
            _delete_placeholder(editor, pod)
    for pod in detached:
        if is_left_detached(parse_pod_leniently(pod), pools):
            _restore(editor, pod)
    left_closed = _find_left_closed(editor, nodes)
    for node in nodes:
        reopen = node["metadata"]["name"] in left_closed
        editor.patch(NODE, node, partial(_stale_node_patch, pools=pools, reopen=reopen))
    for claim in claims:
        editor.patch(NODECLAIM, claim, lambda obj: _fail_if_orphaned_patch(obj, pools, now))
    return _result(editor)


def sweep_all(connection: Connection, namespace: str, *, dry_run: bool = False) -> SweepResult:
    """Prepare for an uninstall by removing noderotation's annotations, labels, cordons, taints and Pods.

    The Pods are the placeholders in ``namespace``. Detached Pods are given back to their ReplicaSets. Raise
    ControllerStillInstalled if noderotation's DecoratorController exists, unless ``dry_run`` is set.
    """
    editor = _uninstall_editor(connection, names.DECORATOR_CONTROLLER, dry_run=dry_run)
    # Clean the NodePools first, each with a single patch.
    _remove_annotations(editor, NODEPOOL, POOL_KEYS)
    for pod in editor.list_with_keys(POD, MARKER_KEYS, namespace) or []:
        _delete_placeholder(editor, pod)
    for pod in _list_detached(editor):
        _restore(editor, pod)
    for node in editor.list_with_keys(NODE, (*MARKER_KEYS, *CLOSED_KEYS, names.HELD)) or []:
        editor.patch(NODE, node, _release_patch)
    claims = editor.list_with_keys(NODECLAIM, CLAIM_KEYS) or []
    # A second run finds a restart through the annotations of the NodeClaim and of the Deployment. So these
    # stay until the restart has been undone.
    undone = [claim for claim in claims if _undo_restarts_of_move(editor, claim)]
    for claim in undone:
        editor.patch(NODECLAIM, claim, _removal_of(CLAIM_KEYS))
    if len(undone) == len(claims):
        _remove_drain_annotations(editor)
    return _result(editor)


def sweep_graceful_drain(connection: Connection, *, dry_run: bool = False) -> SweepResult:
    """Remove only the annotations of the graceful drain, and leave the rotations alone.

    Raise ControllerStillInstalled if the graceful drain's DecoratorController exists, unless ``dry_run``
    is set.
    """
    editor = _uninstall_editor(connection, names.DRAIN_CONTROLLER, dry_run=dry_run)
    _remove_drain_annotations(editor)
    return _result(editor)


def _uninstall_editor(connection: Connection, controller: str, *, dry_run: bool) -> BulkEditor:
    # An installed controller would undo the cleanup. If the DecoratorController cannot be looked
    # up, the ClusterError is passed on to the caller.
    if not dry_run and is_controller_installed(connection, controller):
        raise ControllerStillInstalled(
            f"DecoratorController {controller} still exists and would undo the sweep. Delete the "
            f"DecoratorController first: kubectl delete decoratorcontroller {controller}"
        )
    return BulkEditor(connection, MAX_PATCH_ATTEMPTS, dry_run=dry_run)


def _undo_restarts_of_move(editor: BulkEditor, obj: Json) -> bool:
    """Take back the restarts that an unfinished move has caused. Return False after an error."""
    node = (obj.get("status") or {}).get("nodeName")
    if not node or not has_any_key(obj, (names.MOVE,)) or obj["metadata"].get("deletionTimestamp"):
        return True
    failures = len(editor.failures)
    try:
        for restart in find_restarts(ApiClient(editor.connection), node):
            # The time does not matter, because the sweep goes on to remove that annotation too.
            editor.patch(DEPLOYMENT, restart.deployment, partial(restart.undo_patch, now=ALWAYS))
    except ClusterError as error:
        editor.failures.append(Failure(NODECLAIM.name, obj["metadata"]["name"], str(error)))
    return len(editor.failures) == failures


def _remove_drain_annotations(editor: BulkEditor) -> None:
    # Only the uninstall cleans up Deployments and ReplicaSets. The hook server has no permission to
    # list them, and their annotations may still be in use when the hook server starts.
    # The Deployment controller copies a Deployment's annotations to its ReplicaSets and never
    # removes them there. `kubectl rollout undo` would copy them back to the Deployment.
    for kind in (DEPLOYMENT, REPLICASET):
        # The annotations are removed even during a rollout. Kubernetes continues that rollout.
        _remove_annotations(editor, kind, DRAIN_KEYS)


def is_controller_installed(connection: Connection, name: str) -> bool:
    """Return whether the DecoratorController ``name`` exists in the cluster."""
    try:
        connection.get(DECORATORCONTROLLERS.object_path(name))
    except NotFound, NotServed:
        return False
    return True


def _result(editor: BulkEditor) -> SweepResult:
    return SweepResult(tuple(editor.changes), tuple(editor.failures))


def _delete_placeholder(editor: BulkEditor, pod: Json) -> None:
    if not pod["metadata"].get("deletionTimestamp"):
        editor.delete(POD, pod)


def _list_detached(editor: BulkEditor) -> list[Json]:
    def is_detached(obj: Json) -> bool:
        return parse_pod_leniently(obj).stays_detached

    lists = (editor.list_where(POD, is_detached, labels=key) for key in names.DETACHED_LABELS)
    return [pod for listed in lists for pod in listed or ()]


def _restore(editor: BulkEditor, obj: Json) -> None:
    """Give a detached Pod back to its ReplicaSet, or evict the Pod if that ReplicaSet is gone."""
    api = ApiClient(editor.connection)
    pod = parse_pod_leniently(obj)
    try:
        if restore_patch(api.get_one, obj):
            editor.patch(POD, obj, partial(restore_patch, api.get_one))
        elif denial := api.evict_pod(pod.namespace, pod.name, uid=pod.uid, dry_run=editor.dry_run):
            editor.failures.append(Failure(POD.name, pod.name, denial, pod.namespace))
        else:
            editor.changes.append(Change(POD.name, pod.name, pod.namespace))
    except ClusterError as error:
        editor.failures.append(Failure(POD.name, pod.name, str(error), pod.namespace))


def _parse_pools(editor: BulkEditor, objects: Sequence[Json]) -> list[Pool] | None:
    try:
        return [parse_named(parse_nodepool, "NodePool", pool) for pool in objects]
    except MalformedObject as error:
        editor.failures.append(Failure(NODEPOOL.name, "*", str(error)))
        return None


def _is_from_go_controller(pod: Json) -> bool:
    """Return whether node-rotation-controller, the Go program that noderotation replaces, made this Pod."""
    meta = pod["metadata"]
    # The predecessor's Pods have a NodePool label and no owner, so Metacontroller does not manage
    # them.
    return names.NODEPOOL_LABEL in (meta.get("labels") or {}) and not meta.get("ownerReferences")


def _placeholder_mark(pod: Json) -> RotationMarker:
    meta = pod["metadata"]
    selector = (pod.get("spec") or {}).get("nodeSelector") or {}
    return RotationMarker(
        claim=(meta.get("annotations") or {}).get(names.SURGE_FOR),
        label=(meta.get("labels") or {}).get(names.SURGE_FOR),
        pool=selector.get(names.NODEPOOL_LABEL),
    )


def _parse_node(obj: Json) -> Node:
    return parse_named(parse_node, "Node", obj)


def _unprotect_patch(obj: Json) -> list[Json]:
    return build_node_patch(obj, unprotect_change(_parse_node(obj)))


def _and_reopen(obj: Json, patch: list[Json]) -> list[Json]:
    """Return ``patch`` with the operations added that reopen the Node ``obj`` if it is closed."""
    return _joined(patch, build_node_patch(obj, reopen_change(_parse_node(obj))))


def _release_patch(obj: Json) -> list[Json]:
    """Return the JSON Patch that removes all of noderotation's marks from the Node ``obj``."""
    unhold = NodeChange(own_protection_change(_parse_node(obj), wanted=False), {names.HELD: None})
    return _joined(_and_reopen(obj, _unprotect_patch(obj)), build_node_patch(obj, unhold))


def _joined(patch: list[Json], other: list[Json]) -> list[Json]:
    # Both patches begin with the same test of the resourceVersion, and both may remove do-not-disrupt.
    return patch + [operation for operation in other if operation not in patch]


def _find_left_closed(editor: BulkEditor, nodes: Sequence[Json]) -> set[str]:
    """Return the names of the closed Nodes that no sync would reopen. A failed read finds none."""
    closed = [node for node in nodes if has_any_key(node, CLOSED_KEYS)]
    if not closed:
        return set()
    listed, policies = (editor.list_where(kind, lambda _: True) for kind in (NODEPOOL, POLICY))
    pools = None if listed is None else _parse_pools(editor, listed)
    if pools is None or policies is None:
        return set()
    parsed = tuple(map(parse_policy, policies))
    return {n.name for n in map(_parse_node, closed) if is_left_closed(n, pools, parsed)}


def _stale_node_patch(obj: Json, pools: Sequence[Pool], *, reopen: bool) -> list[Json]:
    patch = _unprotect_or_label_patch(obj, pools)
    return _and_reopen(obj, patch) if reopen else patch


def _unprotect_or_label_patch(obj: Json, pools: Sequence[Pool]) -> list[Json]:
    """Return the JSON Patch that cleans up or labels the Node ``obj`` when the hook server starts.

    If the Node's rotation is over, the patch removes noderotation's annotations, labels and cordon.
    If the rotation is still active in one of the ``pools``, the patch sets the ``surge-for`` label to
    the name of the old NodeClaim. The patch is empty if the Node needs no change.
    """
    node = _parse_node(obj)
    if is_stale(marker_of(node), pools):
        return _unprotect_patch(obj)
    if node.surge_for is None:
        return []
    # Metacontroller uses the `surge-for` label to find the Node. noderotation's predecessor (a
    # Go controller) does not set this label, so the label is added when a rotation is taken over.
    return build_patch(obj, labels={names.SURGE_FOR: label_value(node.surge_for)})


def _fail_if_orphaned_patch(obj: Json, pools: Sequence[Pool], now: datetime) -> list[Json]:
    claim = parse_named(parse_nodeclaim, "NodeClaim", obj)
    # The NodePool's sync ends an orphaned move, because it also undoes the restarts.
    if claim.has_begun_move or not is_orphaned_claim(
        claim, (lane for pool in pools for lane in pool.lanes)
    ):
        return []
    return build_patch(obj, annotations=record_attempt_end(ClaimState.FAILED, now))


def _remove_annotations(editor: BulkEditor, kind: Kind, keys: Collection[str]) -> None:
    for obj in editor.list_with_keys(kind, keys) or []:
        editor.patch(kind, obj, _removal_of(keys))


def _removal_of(keys: Collection[str]) -> Callable[[Json], list[Json]]:
    return partial(build_patch, annotations=dict.fromkeys(sorted(keys)))
