"""What a release stores for a verification, a halt, a closed node and a pre-pull, and how that continues."""

from __future__ import annotations

import copy
import json
from collections.abc import Iterator
from functools import partial
from typing import Final

from typing_extensions import override

from tests.compatibility.clusters import Cluster, Json, Objects
from tests.compatibility.marks import PREFIX
from tests.compatibility.rotations import POLICIES, TURNS, Continuation
from tests.support import pulls
from tests.support import safety_journeys as safety
from tests.support.happenings import DECIDED, always, announced, delete_policy, on
from tests.support.job_worlds import busy
from tests.support.live import POD
from tests.support.mishaps import Journey, Run
from tests.support.world import YOUNG

_STRICT_PULL: Final = partial(pulls.world, failurePolicy="Fail")
JOURNEYS: Final = (
    Journey("verification", safety.two_nodes),
    Journey("canary", safety.new_image),
    Journey(
        "halt",
        lambda: safety.unproven(safety.two_nodes()),
        (*safety.BREAK_PODS, *on(safety.HALT_IS_REPORTED, delete_policy)),
    ),
    Journey("last chance", safety.protected_queue, on(DECIDED, delete_policy)),
    Journey("drift", partial(safety.drifted, YOUNG), on(DECIDED, delete_policy)),
    Journey("closed node", busy, on(announced("NodeClosed"), delete_policy)),
    Journey("pre-pull", _STRICT_PULL),
    Journey("failed pre-pull", pulls.world, on(always, pulls.kubelet_reports(pulls.not_found()))),
)
"""Nothing is recorded after a journey has lost its policy."""
KEYS: Final = frozenset(
    PREFIX + key
    for key in (
        *("moving", "verifying", "last-verified", "verification-failed", "unrecovered", "waiting"),
        *("last-chance", "for-drift", "drift-probe", "closed-at", "pre-pull"),
    )
)
"""The annotations whose states are recorded. The state of a plain rotation is in ``rotations.json``."""


def safeguards() -> dict[str, Cluster]:
    """Return the clusters after each sync of the journeys in which the annotations of KEYS are new."""
    found: dict[str, Cluster] = {}
    for journey in JOURNEYS:
        run, seen = Run(journey), {frozenset[str]()}
        while not run.ended:
            run.round()
            state = frozenset(_progress(run.cluster.objects))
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
                if key in KEYS:
                    yield f"{key} {sorted(json.loads(value)) if value.startswith('{') else ''}"
    if pulls.PULLER in objects[POD]:
        yield objects[POD][pulls.PULLER]["status"]["phase"]


class Guarded(Continuation):
    """A continuation that also reports the safeguards' Events. Jobs finish after its first sync."""

    turns = TURNS | {
        *("VerificationFailed", "RotationHalted", "RotationResumed", "RotationPostponed"),
        *("LastChance", "DriftLoop", "NodeReopened", "PrePullCompleted", "PrePullFailed"),
        *("WorkloadNotRecovered", "RotationWaiting"),
    }
    jobs_finish = True

    @override
    def turn(self) -> bool:
        at_rest = super().turn()
        pods = self.cluster.objects[POD]
        finished = [name for name, pod in pods.items() if self.jobs_finish and _is_of_a_job(pod)]
        for name in finished:
            del pods[name]
        return at_rest and not finished


def _is_of_a_job(pod: Json) -> bool:
    return any(owner["kind"] == "Job" for owner in pod["metadata"].get("ownerReferences", ()))
