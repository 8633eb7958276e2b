"""What a rotation leaves on a cluster while it lasts, by the names that it has had since the first release.

Whatever the software calls these marks today: what is stored has the names that stand here.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from tests.support.api.live import CLAIM, NODE, POD, POOL
from tests.support.compatibility.clusters import Json

PREFIX: Final = "noderotation.io/"
PLACEHOLDER: Final = "node-rotation-system/noderotation-surge-"
PRE_PULL: Final = "node-rotation-system/noderotation-prepull-"
SYNCED_POOL: Final = "api"
"""Only this NodePool is synced. Other NodePools keep their annotations."""
ON_POOLS: Final = (
    "active-rotation",
    "active-rotation-uid",
    "active-rotation-state",
    "draining-at",
    "surge-wait",
    "rotation-mode",
    "abort",
    "moving",
    "verifying",
    "last-chance",
    "for-drift",
    "waiting",
    "refused",
    "moves-first",
    "has-primary",
)
ON_NODES: Final = (
    "surge-for",
    "do-not-disrupt-owned",
    "cordoned",
    "closed-at",
    "closed-for",
    "deregistered-at",
)
EXCLUDED: Final = "node.kubernetes.io/exclude-from-external-load-balancers"
IN_FLIGHT: Final = frozenset({"pending", "moving", "draining"})


def note(thing: Json, key: str, lane: str = "") -> str | None:
    """An annotation of ours."""
    found: str | None = thing["metadata"].get("annotations", {}).get(lane + PREFIX + key)
    return found


def lane_prefixes(pool: Json) -> list[str]:
    """What stands before the keys of each lane that has annotations: nothing for the first lane."""
    keys = pool["metadata"].get("annotations", {})
    return ["", *sorted({found[0] for key in keys if (found := re.match(r"lane-\d+\.", key))})]


def left(objects: Mapping[str, Mapping[str, Json]]) -> list[str]:
    """Every mark of a rotation that is still there."""
    return [*_left(objects)]


def _left(objects: Mapping[str, Mapping[str, Json]]) -> Iterator[str]:
    for kind, marks in ((POOL, ON_POOLS), (NODE, ON_NODES)):
        for name, thing in objects[kind].items():
            if kind == POOL and name != SYNCED_POOL:
                continue
            for lane in lane_prefixes(thing):
                yield from (f"{name}: {lane}{m}" for m in marks if note(thing, m, lane) is not None)
    for name, node in objects[NODE].items():
        labels, taints = node["metadata"].get("labels", {}), node["spec"].get("taints", ())
        yield from (f"{name}: label {m}" for m in ("surge-for", "closed") if PREFIX + m in labels)
        if labels.get(EXCLUDED) == "noderotation":
            yield f"{name}: label {EXCLUDED}"
        yield from (f"{name}: taint {t['key']}" for t in taints if t["key"].startswith(PREFIX))
    yield from (name for name in objects[POD] if name.startswith((PLACEHOLDER, PRE_PULL)))
    for name, claim in objects[CLAIM].items():
        # Claims go with their pool, whatever is on them.
        if objects[POOL] and note(claim, "state") in IN_FLIGHT:
            yield f"{name}: {note(claim, 'state')}"
