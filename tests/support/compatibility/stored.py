"""What a release stores on a cluster: every state of a rotation, and of a Deployment that is waited for."""

import copy
import json
import re
from datetime import datetime
from typing import Any, Final

from hooks.admission.eviction import EvictionReview
from hooks.settings import read_settings
from tests.support.api.live import DEPLOYMENT, POD, Live
from tests.support.compatibility.clusters import Cluster
from tests.support.compatibility.drains import Drain
from tests.support.compatibility.marks import PREFIX
from tests.support.compatibility.rotations import POLICIES
from tests.support.journeys.catalogue import IN_LANES, JOURNEYS
from tests.support.journeys.mishaps import Journey, Run
from tests.support.objects import scene, singleton
from tests.support.objects.singleton import deployment, evicted, replica_set
from tests.support.objects.world import World

DO_NOT_DISRUPT: Final = "karpenter.sh/do-not-disrupt"
PASSING: Final = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z|[0-9a-f-]{36}|(?<=new)-\d+|\b(\d+[hms])+\b")
"""Times, UIDs, the numbers of new nodes, durations: no state of their own."""


def _under_recreate() -> World:
    world = scene.idle()
    world.policies[0]["spec"]["strategy"] = "Recreate"
    return world


def rotations() -> dict[str, Cluster]:
    """The clusters of all journeys, before each call of the hook and after each pass, each once."""
    found: dict[str, Cluster] = {}
    seen: set[str] = set()
    for journey in (*JOURNEYS, *IN_LANES, Journey("recreated", _under_recreate)):
        run = Run(journey)

        def look(_verb: str, _name: str, run: Run = run) -> None:
            marks = marks_of(run.cluster.objects)
            if marks in seen:
                return
            seen.add(marks)
            objects = {**run.cluster.objects, POLICIES: run.cluster.policies}
            name = f"{run.journey.name}, pass {run.passes}, {len(seen)}"
            found[name] = Cluster(run.cluster.now, copy.deepcopy(objects))

        run.cluster.fault = look
        while not run.ended:
            run.round()
            look("", "")
    return found


def deployments() -> dict[str, Cluster]:
    """A Deployment from the eviction of its only Pod until nobody waits any more, after each sync."""
    live = Live(singleton.cluster(evicted(), replica_set(), deployment()), singleton.NOW)
    settings = read_settings({"NODEROTATION_TOKEN_FILE": "token"})
    webhook = EvictionReview(settings, live.within, lambda: datetime.fromisoformat(live.now))
    webhook(json.dumps(singleton.review()).encode(), deadline=0.0)
    # The new annotations have raised the generation, but they start no rollout.
    (tracked,) = live.objects[DEPLOYMENT].values()
    tracked["status"]["observedGeneration"] = tracked["metadata"]["generation"]
    drain = Drain(Cluster(live.now, {DEPLOYMENT: live.objects[DEPLOYMENT]}))
    found: dict[str, Cluster] = {}
    while drain.is_tracked:
        objects = copy.deepcopy({DEPLOYMENT: drain.live.objects[DEPLOYMENT]})
        found[f"after {len(found)} syncs"] = Cluster(drain.stamp, objects)
        drain.turn()
    return found


def marks_of(objects: dict[str, Any]) -> str:
    """What there is of a rotation on these objects, whenever that was."""
    marks = [
        (kind, name, _ours(thing), "deletionTimestamp" in thing["metadata"], _place(kind, thing))
        for kind, things in sorted(objects.items())
        for name, thing in sorted(things.items())
        if _ours(thing) or "deletionTimestamp" in thing["metadata"]
    ]
    return PASSING.sub("", json.dumps(marks, sort_keys=True))


def _ours(thing: Any) -> dict[str, str]:
    meta = thing["metadata"]
    marks = {**(meta.get("labels") or {}), **(meta.get("annotations") or {})}
    return {k: v for k, v in marks.items() if PREFIX in k or k == DO_NOT_DISRUPT}


def _place(kind: str, thing: Any) -> object:
    if kind == POD:
        return thing["spec"].get("nodeName"), thing["status"]["phase"]
    return thing["spec"].get("unschedulable", False)
