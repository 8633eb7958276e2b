"""A halt, a verification, a closed node and a pre-pull that a release stored keep their effect.

``test_courses.py`` continues the same clusters when everything goes well. Here the Pods stay unready, the
Job keeps running or the pull does not end, so code that ignored the stored state would continue too early.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from tests.cluster.kubeconfigs import kubeconfig
from tests.compatibility.clusters import Cluster, Json, read
from tests.compatibility.marks import PREFIX, left, note
from tests.compatibility.program import says
from tests.compatibility.releases import files
from tests.compatibility.safeguards import Guarded
from tests.forecast.served import serving
from tests.support import pulls
from tests.support.live import CLAIM, NODE, POD, POOL
from tests.support.surroundings import later


@pytest.fixture(autouse=True)
def _no_log() -> Iterator[None]:
    with capture_logs():
        yield


def _record(stored: Cluster, kind: str, name: str, key: str) -> Json:
    found: Json = json.loads(note(stored.objects[kind][name], key) or "{}")
    return found


def each(journey: str, chosen: Callable[[Cluster], object]) -> pytest.MarkDecorator:
    """Run the test for the chosen clusters of a journey. Each release must have stored at least one."""
    cases: list[object] = []
    for path in files("safeguards.json"):
        found = [
            pytest.param(stored, id=f"{path.parent.name}: {title}")
            for title, stored in read(path).items()
            if title.startswith(f"{journey},") and chosen(stored)
        ]
        assert found, f"{path} has no such cluster of the journey {journey!r}."
        cases += found
    return pytest.mark.parametrize("stored", cases)


def _sync(course: Guarded, times: int, seconds_apart: int = 1) -> list[str]:
    """Run some syncs, and return the reasons of all Events so far that show the course."""
    for _ in range(times):
        now = course.cluster.now
        course.turn()
        course.cluster.now = later(now, seconds_apart)
    return course.told()


def _verifying(stored: Cluster) -> Json:
    return _record(stored, POOL, "api", "verifying")


@each("halt", lambda stored: _record(stored, POOL, "api", "verification-failed"))
def test_a_halt_lasts_until_the_user_resumes(stored: Cluster, tmp_path: Path) -> None:
    course = Guarded(stored)
    course.around.pods_start = False
    assert set(_sync(course, 4, seconds_apart=1200)) == {"RotationHalted"}

    with serving([course.cluster.pool, *course.cluster.policies.values()]) as server:
        resumed = says("resume", "api", "--kubeconfig", kubeconfig(tmp_path, server.url, {}))
    assert resumed["halted"]
    for key in resumed["removedAnnotations"]:
        del course.cluster.notes()[key]
    course.cluster.touch(course.cluster.pool)
    assert _sync(course, 3)[-1] == "RotationStarted"


@each("halt", lambda stored: "workloads" in _verifying(stored))
def test_a_verification_blocks_the_next_node_and_fails_if_the_pods_stay_unready(
    stored: Cluster,
) -> None:
    course = Guarded(stored)
    course.around.pods_start = False
    # The cooldown lasts 20 seconds, and the recoveryTimeout one minute.
    assert _sync(course, 4, seconds_apart=15) == []
    assert _sync(course, 4, seconds_apart=15) == ["VerificationFailed", "RotationHalted"]


@each("canary", lambda stored: "recovered" in _verifying(stored))
def test_a_canary_keeps_the_second_lane_idle_until_it_has_soaked(stored: Cluster) -> None:
    course = Guarded(stored)
    # The canarySoak lasts 30 seconds.
    assert _sync(course, 3, seconds_apart=10) == []
    assert _sync(course, 4, seconds_apart=10) == ["RotationStarted"]


@each("closed node", lambda _stored: True)
def test_a_closed_node_waits_for_its_job_and_is_reopened_by_a_freeze(stored: Cluster) -> None:
    course = Guarded(stored)
    course.jobs_finish = False
    assert _sync(course, 3, seconds_apart=60) == []
    host, released = course.cluster.objects[NODE]["node-n0"], stored.objects[NODE]["node-n0"]
    assert host["spec"]["taints"] == released["spec"]["taints"] != []
    assert note(host, "closed-at") == note(released, "closed-at")

    course.cluster.notes()[PREFIX + "freeze"] = later(course.cluster.now, 3600)
    course.cluster.touch(course.cluster.pool)
    assert (_sync(course, 2), left(course.cluster.objects)) == (["NodeReopened"], [])


@each("pre-pull", lambda stored: "requested" in _record(stored, CLAIM, "old", "pre-pull"))
def test_a_pre_pull_keeps_its_pod_and_delays_the_drain_until_it_ends(stored: Cluster) -> None:
    course = Guarded(stored)
    pod = course.cluster.objects[POD][pulls.PULLER]
    pod["status"], course.around.pull_state = {"phase": "Pending"}, None
    assert (_sync(course, 3, seconds_apart=5), pulls.is_deleted(course.cluster)) == ([], False)
    assert pulls.puller(course.cluster)["metadata"]["uid"] == pod["metadata"]["uid"]
    started = _record(stored, CLAIM, "old", "pre-pull")["started"]
    assert pulls.record(course.cluster)["started"] == started

    course.around.pull_state = pulls.RUNNING
    assert course.to_rest() == "PrePullCompleted, RotationCompleted, over"
