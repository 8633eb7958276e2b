"""Checks that noderotation respects the cordons and do-not-disrupt annotations that users set on Nodes.

noderotation must neither remove such a mark nor claim it as its own, and must not rotate a Node that a user
has protected. The :class:`Case` lists the users' marks.
"""

from noderotation.simulator.verdict.case import CORDON, Case, OperatorMark
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.queries import (
    CORDONED,
    DO_NOT_DISRUPT,
    DO_NOT_DISRUPT_OWNED,
    STATE,
    annotation,
    candidates,
    is_forbidden,
    node_of,
)


def operators_marks_kept(case: Case) -> list[str]:
    """Check that a user's mark stays on its Node, unclaimed by noderotation, until the user removes it."""
    found: list[str] = []
    unseen = {mark.since: mark for mark in case.operator}
    for moment in case.moments():
        change = moment.change
        if change.kind != "Node" or change.type == "DELETED":
            continue
        unseen.pop(change.revision, None)
        found += [
            f"the user's {mark} was {wrong} at revision {change.revision}"
            for mark in case.operator
            if mark.node == change.name
            and mark.stands_at(change.revision)
            and (wrong := _wrong(mark, change.object)) is not None
        ]
    return found + [f"the user's {mark} never appeared in the history" for mark in unseen.values()]


def forbidden_stay(case: Case) -> list[str]:
    """Check that no rotation deletes a NodeClaim while a user's do-not-disrupt is on its Node.

    noderotation's own do-not-disrupt is recognized by the marker annotation beside it. :mod:`.deadlines`
    checks the NodeClaims that are deleted outside a rotation.
    """
    found: list[str] = []
    for moment in case.deletes():
        claim, name = moment.change.object, moment.change.name
        named = candidates(moment.world, case.pool)
        node = moment.world["Node"].get(("", node_of(claim)))
        in_rotation = name in named or annotation(claim, STATE) == "draining"
        if in_rotation and node is not None and is_forbidden(node):
            found.append(f"{name} was deleted although a user had set do-not-disrupt on its Node")
    return found


def _wrong(mark: OperatorMark, node: Object) -> str | None:
    if mark.what == CORDON:
        stands, owned = bool(node.get("spec", {}).get("unschedulable")), CORDONED
    else:
        stands, owned = annotation(node, DO_NOT_DISRUPT) is not None, DO_NOT_DISRUPT_OWNED
    if not stands:
        return "taken away"
    return "taken over" if annotation(node, owned) is not None else None
