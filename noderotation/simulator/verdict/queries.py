"""Answers questions about the cluster's objects at one moment, such as which Nodes are marked or Ready.

The annotation and label names are deliberately repeated here instead of being imported from ``hooks``.
"""

import json
import re
from collections.abc import Collection, Iterator, Mapping

from noderotation.simulator.verdict.defaults import as_applied
from noderotation.simulator.verdict.history import Moment, Object, Objects

POOL_LABEL = "karpenter.sh/nodepool"
PREFIX = "noderotation.io/"
ANCHOR = f"{PREFIX}active-rotation"
FOR_DRIFT = f"{PREFIX}for-drift"
MODE = f"{PREFIX}rotation-mode"
PRE_PULL = "noderotation-prepull-"
"""The beginning of a pre-pull Pod's name."""
SURGE_FOR = f"{PREFIX}surge-for"
CORDONED = f"{PREFIX}cordoned"
DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"
DO_NOT_DISRUPT_OWNED = f"{PREFIX}do-not-disrupt-owned"
MOVE_IN_WINDOW = f"{PREFIX}move-in-window"
STATE = f"{PREFIX}state"
SURGE_CLAIM = f"{PREFIX}surge-claim"
VERIFYING = f"{PREFIX}verifying"
VERIFICATION_FAILED = f"{PREFIX}verification-failed"
UNRECOVERED = f"{PREFIX}unrecovered"
WAITING = f"{PREFIX}waiting"
CLOSED = f"{PREFIX}closed"
MOVE = f"{PREFIX}move"
RETURNS = f"{PREFIX}returns"
REPAIR = f"{PREFIX}repair"
DETACHED = f"pod-template-hash.{PREFIX}detached"
HELD = f"{PREFIX}held"
FAILED_PULL = frozenset({"ErrImagePull", "ImagePullBackOff"})
"""The kubelet alternates between these reasons for as long as a pull fails."""
_OF_A_HELD_NODE = frozenset({HELD, DO_NOT_DISRUPT_OWNED})
"""The marks that keep Karpenter away from a Drifted Node, if its NodePool's manifest lists the budgets."""
_OF_A_CLOSED_NODE = frozenset(
    {CLOSED, f"{PREFIX}closed-at", f"{PREFIX}closed-for", DO_NOT_DISRUPT_OWNED}
)
_OF_A_KEPT_NODE = frozenset({SURGE_FOR, DO_NOT_DISRUPT_OWNED})
"""The marks that stay on an old node to which a move has gone back."""
STAYS_ON_THE_POOL = frozenset(
    {
        f"{PREFIX}last-rotation-at",
        f"{PREFIX}last-workloads",
        f"{PREFIX}last-failure-at",
        f"{PREFIX}due-before",
        f"{PREFIX}renewed-before",
        f"{PREFIX}freeze",
        f"{PREFIX}awaited",
        f"{PREFIX}shortages",
        f"{PREFIX}health-unknown",
        f"{PREFIX}managed-budgets",
        VERIFYING,
        f"{PREFIX}trial",
        VERIFICATION_FAILED,
        UNRECOVERED,
        f"{PREFIX}drift-probe",
        f"{PREFIX}drift-since",
        f"{PREFIX}no-successor",
        f"{PREFIX}patches-in-place",
        f"{PREFIX}registered-since",
        f"{PREFIX}ahead-until",
        f"{PREFIX}move-check",
        f"{PREFIX}detach-check",
        f"{PREFIX}has-detached-pods",
        f"{PREFIX}slow-anywhere",
        RETURNS,
        REPAIR,
    }
)
"""The annotations that outlast a rotation: those that a user wrote, and those that later checks need.

:mod:`.verification` verifies that ``verifying`` is removed in time.
"""
_OURS = re.compile(r"(?:lane-([0-9]{1,4})\.)?(noderotation\.io/.*)")
type World = Mapping[str, Objects]


def annotation(thing: Object | None, key: str) -> str | None:
    """Return an annotation's value, or None if the annotation or the object does not exist."""
    found: str | None = (thing or {}).get("metadata", {}).get("annotations", {}).get(key)
    return found


def label(thing: Object, key: str) -> str | None:
    """Return a label's value, or None if the label does not exist."""
    found: str | None = thing["metadata"].get("labels", {}).get(key)
    return found


def lane_key(lane: int, key: str) -> str:
    """Return the key under which a lane stores a NodePool annotation."""
    return key if lane == 1 else f"lane-{lane}.{key}"


def _in_lanes(pool: Object | None) -> Iterator[tuple[int, str, str]]:
    """Return the lane, the key without its lane prefix, and the value of each noderotation annotation."""
    for key, value in (pool or {}).get("metadata", {}).get("annotations", {}).items():
        if found := _OURS.fullmatch(key):
            yield int(found[1] or 1), found[2], value


def anchors(pool: Object | None) -> dict[int, str]:
    """Return the name of the NodeClaim that each lane of the NodePool is rotating."""
    return {lane: value for lane, key, value in _in_lanes(pool) if key == ANCHOR}


def candidates(world: World, pool: str) -> set[str]:
    """Return the names of the NodeClaims that the NodePool is rotating."""
    return set(anchors(world["NodePool"].get(("", pool))).values())


def begins_a_move(moment: Moment) -> bool:
    """Return whether noderotation begins to move the Pods of a NodeClaim with this change."""
    is_moving = annotation(moment.change.object, STATE) == "moving"
    return is_moving and annotation(moment.before, STATE) != "moving"


def waiting_drains(pool: Object | None) -> set[str]:
    """Return the NodeClaims whose drains the NodePool records as only waiting for blocked Pods."""
    lanes = {lane for lane, key, _ in _in_lanes(pool) if key == WAITING}
    return {claim for lane, claim in anchors(pool).items() if lane in lanes}


def has_condition(thing: Object, kind: str) -> bool:
    """Return whether the object has this condition with the status True."""
    conditions = thing.get("status", {}).get("conditions", ())
    return any(one["type"] == kind and one["status"] == "True" for one in conditions)


def is_ready(thing: Object) -> bool:
    """Return whether a Node or Pod is Ready and is not being deleted."""
    return has_condition(thing, "Ready") and "deletionTimestamp" not in thing["metadata"]


def is_leaving(thing: Object | None) -> bool:
    """Return whether the object is being deleted."""
    return thing is not None and "deletionTimestamp" in thing["metadata"]


def is_forbidden(node: Object) -> bool:
    """Return whether a user, and not noderotation, has set do-not-disrupt to "true" on the Node."""
    return (
        annotation(node, DO_NOT_DISRUPT) == "true"
        and annotation(node, DO_NOT_DISRUPT_OWNED) is None
    )


def of_pool(world: World, kind: str, pool: str) -> Iterator[Object]:
    """Return the NodePool's Nodes or NodeClaims."""
    return (thing for thing in world[kind].values() if label(thing, POOL_LABEL) == pool)


def pods_on(world: World, node: str) -> list[Object]:
    """Return the Pods that are bound to the Node. The empty name of a missing Node has none."""
    return [p for p in world["Pod"].values() if node and p.get("spec", {}).get("nodeName") == node]


def controller_of(thing: Object) -> tuple[str, str]:
    """Return the kind and the name of the object's controller. Both are empty if it has none."""
    owners = thing["metadata"].get("ownerReferences", ())
    return next(((one["kind"], one["name"]) for one in owners if one.get("controller")), ("", ""))


def policies_of(world: World, pool: Object) -> list[Object]:
    """Return the RotationPolicies that select a NodePool."""
    return [
        policy
        for policy in world["RotationPolicy"].values()
        if selects(policy["spec"].get("nodePoolSelector", {}), pool)
    ]


def specs_over(world: World, pool: str) -> list[Object]:
    """Return the specs of the policies that select the NodePool, with their defaults."""
    found = world["NodePool"].get(("", pool))
    if found is None:
        return []
    return [as_applied(policy["spec"], found) for policy in policies_of(world, found)]


def placeholders(world: World, claim: str | None = None) -> Iterator[Object]:
    """Return the placeholder Pods of one NodeClaim or of all NodeClaims, including terminating Pods."""
    wanted = f"noderotation-surge-{claim}"
    for (_, name), pod in world["Pod"].items():
        if (name == wanted or (claim is None and not name.startswith(PRE_PULL))) and (
            annotation(pod, SURGE_FOR) or label(pod, SURGE_FOR)
        ):
            yield pod


def host_of(world: World, claim: str) -> Object | None:
    """Return the Node that is reserved for the NodeClaim's Pods, or None if there is none.

    That is the Node of the placeholder Pod. A move deletes that Pod, and records the Node's name.
    """
    successor = _successor_of_move(world, claim)
    if successor:
        return world["Node"].get(("", successor))
    return _host_of_placeholder(world, claim)


def _successor_of_move(world: World, claim: str) -> str:
    record = record_in(annotation(world["NodeClaim"].get(("", claim)), MOVE))
    return str(record.get("successor", ""))


def _host_of_placeholder(world: World, claim: str) -> Object | None:
    pods = [pod for pod in placeholders(world, claim) if not is_leaving(pod)]
    bound = (world["Node"].get(("", pod.get("spec", {}).get("nodeName", ""))) for pod in pods)
    return next((node for node in bound if node is not None), None)


def missing_successor(world: World, pool: str, claim: str, node: str) -> str | None:
    """Return why the NodeClaim has no ready successor node, or None if it has one."""
    if _successor_of_move(world, claim):
        return _why_unusable(world, pool, host_of(world, claim), node)
    return missing_placeholder(world, pool, claim, node)


def missing_placeholder(world: World, pool: str, claim: str, node: str) -> str | None:
    """Return why the NodeClaim's placeholder does not run on a ready successor node, or None if it does."""
    pods = [pod for pod in placeholders(world, claim) if not is_leaving(pod)]
    if not pods:
        return "there is no placeholder"
    is_running = pods[0].get("status", {}).get("phase") == "Running"
    lacks_its_image = waiting_reasons(pods[0]) & FAILED_PULL
    if not is_running and not (lacks_its_image and _moving_specs(world, pool)):
        return "the placeholder is not Running"
    return _why_unusable(world, pool, _host_of_placeholder(world, claim), node)


def waiting_reasons(pod: Object) -> set[str | None]:
    """Return the reasons for which the Pod's containers are waiting."""
    states = (each.get("state", {}) for each in pod.get("status", {}).get("containerStatuses", ()))
    return {each.get("waiting", {}).get("reason") for each in states}


def _moving_specs(world: World, pool: str) -> list[Object]:
    """Return the specs of the policies under which the NodePool's Pods are moved, and so can go back."""
    return [spec for spec in specs_over(world, pool) if spec["strategy"] == "MoveFirst"]


def _may_succeed(world: World, pool: str, host: Object) -> bool:
    """Return whether the Node is in the NodePool, or in one that its policy allows for successors.

    Without ``successorNodePools``, :mod:`.other_pools` checks that the own NodePool could not serve.
    """
    if label(host, POOL_LABEL) == pool:
        return True
    other = world["NodePool"].get(("", label(host, POOL_LABEL) or ""))
    selectors = (spec["surge"].get("successorNodePools", {}) for spec in _moving_specs(world, pool))
    return other is not None and any(selects(each, other) for each in selectors)


def _why_unusable(world: World, pool: str, host: Object | None, node: str) -> str | None:
    if host is None or host["metadata"]["name"] == node or not _may_succeed(world, pool, host):
        return "the placeholder does not run on another node of the NodePool"
    if not is_ready(host):
        return "the placeholder's node is not Ready"
    spec = host.get("spec", {})
    disrupted = any(taint["key"] == "karpenter.sh/disrupted" for taint in spec.get("taints", ()))
    owners = [c for c in world["NodeClaim"].values() if node_of(c) == host["metadata"]["name"]]
    if spec.get("unschedulable") or disrupted or any(map(is_leaving, owners)):
        return "the placeholder's node is cordoned or is being removed"
    return None


def node_of(claim: Object) -> str:
    """Return the name of a NodeClaim's Node, or "" if it has no Node yet."""
    name: str = claim.get("status", {}).get("nodeName", "")
    return name


def claim_of(world: World, node: str) -> str:
    """Return the name of the Node's NodeClaim, or the Node's own name if it has no NodeClaim."""
    for claim in world["NodeClaim"].values():
        if node_of(claim) == node:
            name: str = claim["metadata"]["name"]
            return name
    return node


def is_cordoned_for(node: Object, claim: str, *, by_operator: bool = False) -> bool:
    """Return whether noderotation has cordoned the Node for this NodeClaim's rotation.

    A user's own cordon also counts, although it has no marker annotation.
    """
    ours = annotation(node, SURGE_FOR) == claim
    told = by_operator or annotation(node, CORDONED) == "true"
    return ours and told and bool(node.get("spec", {}).get("unschedulable"))


def returns_of(pool: Object | None) -> list[Object]:
    """Return the NodePool's records of the moves that went back."""
    return list(record_in(annotation(pool, RETURNS)).get("moves", ()))


def record_in(text: str | None) -> Object:
    """Return the JSON object in an annotation's value, or an empty one if the value is missing or invalid."""
    try:
        record = json.loads(text or "{}")
    except ValueError:
        return {}
    return record if isinstance(record, dict) else {}


def verifications(pool: Object | None) -> dict[str, Object]:
    """Return the ``verifying`` record of each lane, by the name of the old NodeClaim."""
    records = (record_in(value) for _, key, value in _in_lanes(pool) if key == VERIFYING)
    return {str(record["claim"]): record for record in records if "claim" in record}


def verified_claims(pool: Object | None) -> set[str]:
    """Return the old NodeClaims of the finished rotations that are being verified or are cooling down."""
    return set(verifications(pool))


def marks(
    world: World, pool: str, of_operators: Collection[str] = (), others: Collection[str] = ()
) -> list[str]:
    """Return the marks of rotations in progress on the NodePool and its Nodes.

    The result leaves out the marks that users set, and those of the rotations of the NodeClaims ``others``.
    It also leaves out the marks that close a Node, because a Node is closed before its rotation begins, and
    those that protect a Drifted Node, or an old node after a return.
    """
    marked = world["NodePool"].get(("", pool))
    found = [
        f"{lane_key(lane, key)} on NodePool {pool}"
        for lane, key, _ in sorted(_in_lanes(marked))
        if key not in STAYS_ON_THE_POOL and anchors(marked).get(lane) not in others
    ]
    kept = {(each.get("node"), each.get("claim")) for each in returns_of(marked)}
    for node in of_pool(world, "Node", pool):
        whose = annotation(node, SURGE_FOR) or label(node, SURGE_FOR)
        if whose in others:
            continue
        name = node["metadata"]["name"]
        # A successor stays protected while its rotation is verified, and during the cooldown.
        if verifications(marked).get(whose or "", {}).get("successor") != name:
            lasting: set[str] = set()
            if label(node, CLOSED):
                lasting |= _OF_A_CLOSED_NODE
            if label(node, HELD) and _is_drifted(world, name):
                lasting |= _OF_A_HELD_NODE
            if (name, whose) in kept:
                lasting |= _OF_A_KEPT_NODE
            found += [f"{mark} on Node {name}" for mark in _marks_of(node) if mark not in lasting]
            if annotation(node, DO_NOT_DISRUPT) and (not lasting or is_forbidden(node)):
                found.append(f"do-not-disrupt on Node {name}")
        if node.get("spec", {}).get("unschedulable") and not is_leaving(node):
            found.append(f"cordon on Node {name}")
    return [mark for mark in found if mark not in of_operators]


def _is_drifted(world: World, node: str) -> bool:
    return has_condition(world["NodeClaim"].get(("", claim_of(world, node)), {}), "Drifted")


def other_remains(world: World, pool: str) -> list[str]:
    """Return the rotation annotations left on the NodeClaims, the closed Nodes and the placeholder Pods."""
    found = [
        f"{mark} on NodeClaim {claim['metadata']['name']}"
        for claim in of_pool(world, "NodeClaim", pool)
        for mark in _marks_of(claim)
    ]
    closed = (node for node in of_pool(world, "Node", pool) if label(node, CLOSED))
    # A halt keeps its faulty Nodes closed for as long as it lasts.
    halt = record_in(annotation(world["NodePool"].get(("", pool)), VERIFICATION_FAILED))
    names = (node["metadata"]["name"] for node in closed)
    found += [f"{CLOSED} on Node {name}" for name in names if name not in halt.get("closed", ())]
    own = (f"noderotation-surge-{pool}-", f"{PRE_PULL}{pool}-")
    return found + [f"Pod {name}" for _, name in world["Pod"] if name.startswith(own)]


def _marks_of(thing: Object) -> list[str]:
    metadata = thing["metadata"]
    keys = {*metadata.get("annotations", {}), *metadata.get("labels", {})}
    return sorted(key for key in keys if key.startswith(PREFIX))


def selects(selector: Object, thing: Object) -> bool:
    """Return whether a label selector, with matchLabels and matchExpressions, selects the object."""
    labels = thing["metadata"].get("labels", {})
    wanted = selector.get("matchLabels", {}).items()
    return all(labels.get(key) == value for key, value in wanted) and all(
        _holds(rule, labels) for rule in selector.get("matchExpressions", ())
    )


def _holds(rule: Object, labels: Mapping[str, str]) -> bool:
    value = labels.get(rule["key"])
    match rule["operator"]:
        case "In":
            return value in rule.get("values", ())
        case "NotIn":
            return value not in rule.get("values", ())
        case "Exists":
            return value is not None
        case _:
            return value is None
