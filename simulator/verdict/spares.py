"""Recognizes unused nodes that were provisioned for a rotation attempt. Deleting such a node harms no Pod."""

from __future__ import annotations

from simulator.verdict.history import Moment
from simulator.verdict.queries import PREFIX, STATE, annotation, candidates, node_of


def is_spare(moment: Moment, pool: str) -> bool:
    """Return whether the NodeClaim was created during a surge that still waits, and runs only DaemonSets."""
    world, claim = moment.world, moment.change.object
    named = candidates(world, pool)
    anchored = (world["NodeClaim"].get(("", name)) for name in named)
    starts = (
        annotation(c, f"{PREFIX}started-at") for c in anchored if annotation(c, STATE) == "pending"
    )
    created = claim["metadata"].get("creationTimestamp", "")
    if moment.change.name in named or not any(start and start <= created for start in starts):
        return False
    return all(
        any(owner["kind"] == "DaemonSet" for owner in pod["metadata"].get("ownerReferences", ()))
        for pod in world["Pod"].values()
        if pod.get("spec", {}).get("nodeName", "") == node_of(claim) != ""
    )
