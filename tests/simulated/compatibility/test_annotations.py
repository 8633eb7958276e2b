"""The annotations that operators write, and those that hold a pool back, go on doing what they did."""

import copy

import pytest

from tests.support.api.live import CLAIM, NODE, POOL
from tests.support.compatibility.clusters import Cluster, Json, merged
from tests.support.compatibility.old_defaults import read_with_defaults
from tests.support.compatibility.releases import files
from tests.support.compatibility.rotations import Continuation, idle

BEFORE, NOW, AFTER = "2026-11-29T19:59:00Z", "2026-11-29T20:00:00Z", "2026-11-29T21:00:00Z"
DUE, YOUNG = "old", "young"
IDLE = [
    pytest.param(idle(read_with_defaults(path)), id=path.parent.name)
    for path in files("rotations.json")
]


def _annotated(stored: Cluster, kind: str, name: str, notes: Json) -> Continuation:
    objects = copy.deepcopy(stored.objects)
    objects[kind][name] = merged(objects[kind][name], {"metadata": {"annotations": notes}})
    return Continuation(Cluster(NOW, objects))


def _begun(course: Continuation) -> str | None:
    """The claim whose rotation begins now."""
    course.turn()
    found: str | None = course.cluster.notes().get("noderotation.io/active-rotation")
    return found


@pytest.mark.parametrize("stored", IDLE)
@pytest.mark.parametrize(
    ("kind", "name", "notes"),
    [
        (POOL, "api", {"noderotation.io/freeze": AFTER}),
        (POOL, "api", {"noderotation.io/last-rotation-at": BEFORE}),
        (POOL, "api", {"noderotation.io/last-failure-at": BEFORE}),
        (CLAIM, DUE, {"noderotation.io/state": "failed", "noderotation.io/failed-at": BEFORE}),
        (NODE, f"node-{DUE}", {"karpenter.sh/do-not-disrupt": "true"}),
    ],
)
def test_what_holds_a_rotation_back(stored: Cluster, kind: str, name: str, notes: Json) -> None:
    assert _begun(_annotated(stored, POOL, "api", {})) == DUE
    assert _begun(_annotated(stored, kind, name, notes)) is None


@pytest.mark.parametrize("stored", IDLE)
@pytest.mark.parametrize(
    ("kind", "name", "notes"),
    [
        (POOL, "api", {"noderotation.io/due-before": BEFORE}),
        (CLAIM, YOUNG, {"noderotation.io/due": "true"}),
    ],
)
def test_what_asks_for_a_rotation(stored: Cluster, kind: str, name: str, notes: Json) -> None:
    objects = {**stored.objects, CLAIM: {YOUNG: stored.objects[CLAIM][YOUNG]}}
    alone = Cluster(NOW, objects)
    assert _begun(_annotated(alone, POOL, "api", {})) is None
    assert _begun(_annotated(alone, kind, name, notes)) == YOUNG


@pytest.mark.parametrize("stored", IDLE)
def test_what_ends_a_rotation(stored: Cluster) -> None:
    course = _annotated(stored, POOL, "api", {})
    assert _begun(course) == DUE
    course.cluster.notes()["noderotation.io/abort"] = DUE
    course.cluster.touch(course.cluster.pool)
    assert course.to_rest().startswith("RotationStarted, RotationFailed")
