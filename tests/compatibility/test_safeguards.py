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
from tests.support.surroundings import edit_template, later


@pytest.fixture(autouse=True)
def _no_log() -> Iterator[None]:
    with capture_logs():
        yield


def _record(stored: Cluster, kind: str, name: str, key: str) -> Json:
    found: Json = json.loads(note(stored.objects[kind][name], key) or "{}")
    return found


def each(journeys: str, chosen: Callable[[Cluster], object]) -> pytest.MarkDecorator:
    """Run the test for the chosen clusters of the journeys "a|b". Each release must have stored one."""
    cases: list[object] = []
    for path in files("safeguards.json"):
        found = [
            pytest.param(stored, id=f"{path.parent.name}: {title}")
            for title, stored in read(path).items()
            if title.partition(",")[0] in journeys.split("|") and chosen(stored)
        ]
        assert found, f"{path} has no such cluster of the journeys {journeys!r}."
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


def _with_failing_pods(stored: Cluster) -> Guarded:
    """Return a continuation in which the moved Pods do not become Ready."""
    course = Guarded(stored)
    course.around.pods_start = False
    # The tests of 0.3.0 moved a Pod without recreating it, which a real cluster cannot do.
    moved = course.cluster.objects[POD]["default/web-of-old"]
    moved["metadata"]["creationTimestamp"] = note(course.cluster.pool, "last-rotation-at")
    return course


every_halt = each("halt", lambda stored: _record(stored, POOL, "api", "verification-failed"))


@every_halt
def test_a_halt_ends_when_the_workload_runs_again(stored: Cluster) -> None:
    course = _with_failing_pods(stored)
    assert _sync(course, 2) == ["RotationHalted"]
    course.around.pods_start = True
    assert _sync(course, 4)[1:] == ["RotationResumed", "RotationStarted"]


@every_halt
def test_a_halt_outlasts_the_deletion_of_the_workload_and_a_template_edit(stored: Cluster) -> None:
    course = _with_failing_pods(stored)
    del course.cluster.objects[POD]["default/web-of-old"]
    del course.cluster.objects["replicasets"]["default/web"]
    assert _sync(course, 2, seconds_apart=60) == ["RotationHalted"]
    edit_template(course.cluster)
    assert _sync(course, 4, seconds_apart=60) == ["RotationHalted"]


@every_halt
def test_each_template_edit_gets_one_trial_until_the_workload_runs(stored: Cluster) -> None:
    course, expected = _with_failing_pods(stored), ["RotationHalted"]
    for latest in ("new-1", "new-2"):
        edit_template(course.cluster)
        expected += ["RotationStarted", "RotationCompleted"]
        assert _sync(course, 20, seconds_apart=10) == expected
        assert course.cluster.objects[CLAIM].keys() == {latest, "other", "young"}
    course.around.pods_start = True
    assert _sync(course, 4) == [*expected, "RotationResumed", "RotationStarted"]


@every_halt
def test_a_halt_lasts_until_the_user_resumes(stored: Cluster, tmp_path: Path) -> None:
    course = _with_failing_pods(stored)
    assert set(_sync(course, 4, seconds_apart=1200)) == {"RotationHalted"}

    with serving([course.cluster.pool, *course.cluster.policies.values()]) as server:
        resumed = says("resume", "api", "--kubeconfig", kubeconfig(tmp_path, server.url, {}))
    assert resumed["halted"]
    for key in resumed["removedAnnotations"]:
        del course.cluster.notes()[key]
    course.cluster.touch(course.cluster.pool)
    assert _sync(course, 3)[-1] == "RotationStarted"


def _is_recovering(stored: Cluster) -> bool:
    return _verifying(stored).keys() & {"workloads", "recovered"} == {"workloads"}


def _awaits_a_proven_revision(stored: Cluster) -> bool:
    has_next_node = "other" in stored.objects[CLAIM]
    return has_next_node and _is_recovering(stored) and "canary" not in _verifying(stored)


@each("verification|halt", _awaits_a_proven_revision)
def test_a_verification_blocks_the_next_node_until_its_workload_counts_as_broken(
    stored: Cluster,
) -> None:
    course = _with_failing_pods(stored)
    assert _sync(course, 4, seconds_apart=15) == []
    # The revision is proven, so only the next node's workload is evidence against the new nodes.
    assert _sync(course, 4, seconds_apart=15) == ["WorkloadNotRecovered", "RotationStarted"]
    halt = ["RotationCompleted", "VerificationFailed", "RotationHalted"]
    assert _sync(course, 16, seconds_apart=15)[2:] == halt


@each("canary", _is_recovering)
def test_a_canary_blocks_the_next_node_and_halts_if_the_pods_stay_unready(stored: Cluster) -> None:
    course = _with_failing_pods(stored)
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
