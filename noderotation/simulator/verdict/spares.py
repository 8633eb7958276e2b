"""Recognizes unused nodes that were provisioned for a rotation attempt. Deleting such a node harms no Pod."""

from noderotation.simulator.verdict.history import Moment
from noderotation.simulator.verdict.queries import (
    PREFIX,
    STATE,
    annotation,
    candidates,
    is_leaving,
    node_of,
    pods_on,
)


def is_spare(moment: Moment, pool: str) -> bool:
    """Return whether the NodeClaim was created during an unfinished attempt, and runs only DaemonSets.

    After a move, the Pods that have been sent back may still be stopping there.
    """
    world, claim = moment.world, moment.change.object
    named = candidates(world, pool)
    anchored = (world["NodeClaim"].get(("", name)) for name in named)
    unfinished = [c for c in anchored if annotation(c, STATE) in {"pending", "moving"}]
    starts = (annotation(c, f"{PREFIX}started-at") for c in unfinished)
    created = claim["metadata"].get("creationTimestamp", "")
    if moment.change.name in named or not any(start and start <= created for start in starts):
        return False
    has_moved = any(annotation(c, STATE) == "moving" for c in unfinished)
    return all(
        any(owner["kind"] == "DaemonSet" for owner in pod["metadata"].get("ownerReferences", ()))
        for pod in pods_on(world, node_of(claim))
        if not (has_moved and is_leaving(pod))
    )
