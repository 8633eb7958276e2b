"""What a release stores beside the state of a plain rotation, such as a halt, and how that continues."""

import copy
import json
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Final, override

from tests.support.api.live import POD
from tests.support.compatibility.clusters import Cluster, Json, Objects
from tests.support.compatibility.marks import PREFIX
from tests.support.compatibility.rotations import POLICIES, TURNS, Continuation
from tests.support.compatibility.safeguard_journeys import JOURNEYS, fail_over
from tests.support.journeys.mishaps import Journey, Run
from tests.support.objects import pulls

KEYS: Final = frozenset(
    PREFIX + key
    for key in (
        *("moving", "verifying", "last-verified", "verification-failed", "unrecovered", "waiting"),
        *("last-chance", "for-drift", "drift-probe", "closed-at", "pre-pull"),
        *("shortages", "awaited", "ahead-until", "health-unknown", "registered-since"),
        *("deregistered-at", "larger-node", "waited-attempt", "refused", "due", "renewed-before"),
        *(
            "watched",
            "has-primary",
            "failovers",
            "spread-relaxed",
            "longest-grace",
            "failure-cause",
            "rotate-now",
            "repair",
        ),
    )
)
"""The annotations whose states are recorded. The state of a plain rotation is in ``rotations.json``."""


def safeguards() -> dict[str, Cluster]:
    """Return the clusters after each sync of the journeys in which the annotations of KEYS are new."""
    return distinct_states(JOURNEYS, _progress)


def distinct_states(
    journeys: Iterable[Journey], progress: Callable[[Objects], Iterable[str]]
) -> dict[str, Cluster]:
    """Return the clusters after each sync whose ``progress`` is new in its journey."""
    found: dict[str, Cluster] = {}
    for journey in journeys:
        run, seen = Run(journey), {frozenset[str]()}
        while not run.ended:
            run.round()
            state = frozenset(progress(run.cluster.objects))
            if state not in seen and run.cluster.policies:
                seen.add(state)
                objects = {**run.cluster.objects, POLICIES: run.cluster.policies}
                title = f"{journey.name}, sync {run.passes}"
                found[title] = Cluster(run.cluster.now, copy.deepcopy(objects))
    return found


def _progress(objects: Objects) -> Iterator[str]:
    """Yield the annotations of KEYS with the members of their JSON, and the phase of a pre-pull Pod."""
    for things in objects.values():
        for thing in things.values():
            for key, value in thing["metadata"].get("annotations", {}).items():
                if re.sub(r"^lane-\d+\.", "", key) in KEYS:
                    yield f"{key} {sorted(json.loads(value)) if value.startswith('{') else ''}"
    if pulls.PULLER in objects[POD]:
        yield objects[POD][pulls.PULLER]["status"]["phase"]


class Guarded(Continuation):
    """A continuation that also reports the safeguards' Events.

    Jobs finish after its first sync, and a database fails over when its primary's node is cordoned.
    """

    turns = TURNS | {
        *("VerificationFailed", "RotationHalted", "RotationResumed", "RotationPostponed"),
        *("LastChance", "DriftLoop", "NodeReopened", "PrePullCompleted", "PrePullFailed"),
        *("WorkloadNotRecovered", "RotationWaiting", "MalformedState", "RenewalCompleted"),
    }
    jobs_finish = True

    @override
    def turn(self) -> bool:
        at_rest = super().turn()
        pods = self.cluster.objects[POD]
        finished = [name for name, pod in pods.items() if self.jobs_finish and _is_of_a_job(pod)]
        for name in finished:
            del pods[name]
        fail_over(self.cluster)
        return at_rest and not finished


def _is_of_a_job(pod: Json) -> bool:
    return any(owner["kind"] == "Job" for owner in pod["metadata"].get("ownerReferences", ()))
