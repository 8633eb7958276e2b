"""The runs of the embedded cluster whose states a release records in ``backups.json``.

The other files have clusters without controllers. A detached Pod or an evicted one needs a ReplicaSet
controller and PodDisruptionBudgets that work, so these backups have every object of a running cluster.
"""

import json
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from itertools import groupby
from operator import attrgetter
from typing import Final
from unittest.mock import patch
from uuid import UUID

from hooks import names
from noderotation.simulator.cluster.objects import annotations_of, labels_of, name_of
from noderotation.simulator.cluster.store import identity
from tests.support.api.editable_store import key_of
from tests.support.compatibility.clusters import Cluster, Objects
from tests.support.compatibility.marks import PREFIX
from tests.support.moves import nights
from tests.support.moves.closed_pdbs import DETACHING, WEB
from tests.support.twin import incidents
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival
from tests.support.twin.moving_situations import bad_image, image, moving_cluster, shops
from tests.support.twin.playing import play
from tests.support.twin.timeline import Timeline, is_serving, node_of

_NOT_RESTORED: Final = frozenset(
    {"events", "secrets", "decoratorcontrollers", "validatingwebhookconfigurations"}
)
"""The upgrade brings its own installation, and nothing reads old Events."""
_PINNED: Final = DAY + 7 * HOUR + 15 * MINUTE
_WEEK: Final = 7 * DAY


def backups() -> dict[str, Cluster]:
    """Return the clusters at each moment of the journeys at which a Pod or a mark of ours has changed."""
    # Names and UIDs follow from a counter, which begins again in the cluster that restores a backup.
    with patch.object(identity, "_UIDS", UUID(int=1)):
        return {
            f"{journey}, {cluster.now}": cluster
            for journey, run, since in _runs()
            for cluster in _states(run, MONDAY + since)
        }


def _runs() -> Iterator[tuple[str, Timeline, timedelta]]:
    yield "detach", nights.night(WEB, nights.NEW_IMAGE, like=DETACHING), HOUR
    yield "detach and return", nights.night(WEB, nights.BAD_IMAGE, like=DETACHING), HOUR
    yield "repair", _repair("AlwaysAllow"), _PINNED
    yield "repair with a detach", _repair("IfHealthyBudget"), _PINNED
    yield "old drift", _week_of_drift(strategy="MoveFirst", rotateDrifted=True), _WEEK
    yield "only windows", _week_of_drift(), _WEEK


def _repair(unhealthy_pod_eviction_policy: str) -> Timeline:
    """Return a morning on which a scale-up meets a bad image, and the previous image is pinned."""
    apps = shops(1, pdb=unhealthy_pod_eviction_policy)
    images = bad_image(DAY + 5 * HOUR + 30 * MINUTE), image(_PINNED)
    return play(moving_cluster(*apps, *images, until=_PINNED + 30 * MINUTE))


def _week_of_drift(**spec: object) -> Timeline:
    """Return the week from a new image to the next window. One of two nodes has a protected Pod."""
    protected = {names.DO_NOT_DISRUPT: names.TRUE}
    arrivals = (
        nights.service("web", 2, cpu="1200m"),
        nights.service("protected", cpu="2500m", after=5 * MINUTE, annotations=protected),
        Arrival("new-image", incidents.new_image, 6 * HOUR),
        # This marks a moment just before the window, at which nothing else may change.
        Arrival("mail", nights.service("mail", cpu="100m").situation, _WEEK + 30 * MINUTE),
    )
    cluster = replace(nights.MOVE_FIRST, arrivals=arrivals, days=("Mon",), features=spec)
    return play(replace(cluster, lifetime=60 * DAY, duration=_WEEK + 2 * HOUR))


def _states(run: Timeline, since: datetime) -> Iterator[Cluster]:
    objects: Objects = {}
    seen: set[frozenset[str]] = set()
    for at, changes in groupby(run.changes, attrgetter("at")):
        for change in changes:
            if change.resource.plural in _NOT_RESTORED:
                continue
            things = objects.setdefault(change.resource.plural, {})
            key = key_of(change.obj["metadata"].get("namespace", ""), name_of(change.obj))
            things[key] = change.obj
            if change.type == "DELETED":
                del things[key]
        if at >= since and (state := frozenset(_progress(objects))) not in seen:
            seen.add(state)
            yield Cluster(identity.stamp(at), {kind: dict(each) for kind, each in objects.items()})


def _progress(objects: Objects) -> Iterator[str]:
    for kind in ("nodepools", "nodeclaims", "nodes", "pods"):
        for name, thing in objects[kind].items():
            for key, value in (annotations_of(thing) | labels_of(thing)).items():
                if key.startswith(PREFIX):
                    yield f"{name} {key} {sorted(json.loads(value)) if value[:1] == '{' else ''}"
    for name, pod in objects["pods"].items():
        yield f"{name} {node_of(pod)} {is_serving(pod)}"
