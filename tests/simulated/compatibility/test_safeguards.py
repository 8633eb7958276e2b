"""The safeguards that a release stored, such as a halt, a closed node or a pre-pull, keep their effect.

``test_courses.py`` continues the same clusters when everything goes well. Here the Pods stay unready, the
Job keeps running or the pull does not end, so code that ignored the stored state would continue too early.
"""

import copy
import json
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.live import CLAIM, NODE, POD, POOL
from tests.support.compatibility import releases
from tests.support.compatibility.as_stored import FAULTY_NODE, Halted
from tests.support.compatibility.clusters import Cluster, Json, read
from tests.support.compatibility.marks import EXCLUDED, PREFIX, left, note
from tests.support.compatibility.program import says
from tests.support.compatibility.rotations import POLICIES
from tests.support.compatibility.safeguard_journeys import SHORT_SINCE
from tests.support.compatibility.safeguards import Guarded
from tests.support.forecast.served import serving
from tests.support.journeys.surroundings import edit_template, later
from tests.support.objects import pulls
from tests.support.objects.workloads import app_of, is_ready, set_ready

pytestmark = pytest.mark.long

each = partial(releases.each, "safeguards.json")


@pytest.fixture(autouse=True)
def _no_log() -> Iterator[None]:
    with capture_logs():
        yield


def _record(stored: Cluster, kind: str, name: str, key: str) -> Json:
    found: Json = json.loads(note(stored.objects[kind][name], key) or "{}")
    return found


def _sync(course: Guarded, times: int, seconds_apart: int = 1) -> list[str]:
    """Run some syncs, and return the reasons of all Events so far that show the course."""
    for _ in range(times):
        now = course.cluster.now
        course.turn()
        course.cluster.now = later(now, seconds_apart)
    return course.told()


def _verifying(stored: Cluster) -> Json:
    return _record(stored, POOL, "api", "verifying")


def _with_failing_pods(stored: Cluster, kind: type[Guarded] = Guarded) -> Guarded:
    """Return a continuation in which the moved Pods do not become Ready."""
    course = kind(stored)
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
    assert _sync(course, 4)[1:] == ["RotationResumed", "NodeReopened", "RotationStarted"]


@every_halt
def test_a_halt_outlasts_the_deletion_of_the_workload_and_a_template_edit(stored: Cluster) -> None:
    course = _with_failing_pods(stored)
    del course.cluster.objects[POD]["default/web-of-old"]
    del course.cluster.objects["replicasets"]["default/web"]
    assert _sync(course, 2, seconds_apart=60) == ["RotationHalted"]
    edit_template(course.cluster)
    assert _sync(course, 4, seconds_apart=60) == ["RotationHalted"]


def _after_an_edit_that_has_not_helped(stored: Cluster) -> Guarded:
    course = _with_failing_pods(stored, Halted)
    _sync(course, 2)
    edit_template(course.cluster)
    assert _sync(course, 15, seconds_apart=10) == ["RotationHalted"]
    assert course.cluster.evicted == (f"web-of-old from {FAULTY_NODE}",)
    assert course.cluster.objects[CLAIM].keys() == {"new", "new-1", "other", "young"}
    return course


@every_halt
def test_a_template_edit_replaces_the_dead_pod_whose_recovery_ends_the_halt(
    stored: Cluster,
) -> None:
    course = _after_an_edit_that_has_not_helped(stored)
    course.around.pods_start = True
    assert _sync(course, 5)[1:] == ["RotationResumed", "NodeReopened", "RotationStarted"]


@every_halt
def test_no_window_drains_a_healthy_node_for_an_edit_that_has_not_helped(
    stored: Cluster,
) -> None:
    course = _after_an_edit_that_has_not_helped(stored)
    assert "RotationResumed" not in _sync(course, 4, seconds_apart=5 * 3600)
    course.cluster.now = "2026-11-30T18:00:00Z"
    assert {"RotationResumed", "RotationStarted"}.isdisjoint(_sync(course, 5))


def _is_halted_without_a_fix(stored: Cluster) -> bool:
    pool = stored.objects[POOL]["api"]
    return bool(note(pool, "verification-failed")) and not note(pool, "repair")


@each("broken workloads|trial by day", _is_halted_without_a_fix, since=(0, 7), read=read)
def test_a_halt_stays_through_the_next_window_and_ends_with_the_recovery(stored: Cluster) -> None:
    course = _with_failing_pods(stored)
    assert set(_sync(course, 14, seconds_apart=2 * 3600)) == {"RotationHalted"}
    halt = json.loads(course.cluster.notes()[PREFIX + "verification-failed"])
    released = _record(stored, POOL, "api", "verification-failed")
    assert (halt["count"], halt["at"]) == (released["count"], released["at"])
    assert note(course.cluster.objects[NODE][FAULTY_NODE], "closed-at")

    course.around.pods_start = True
    assert course.to_rest().endswith("over")
    assert course.told().count("RotationResumed") == 1
    assert note(course.cluster.pool, "verification-failed") is None


@each(
    "trial|trial by day",
    lambda stored: note(stored.objects[POOL]["api"], "repair"),
    since=(0, 7),
    read=read,
)
def test_a_repair_during_a_halt_replaces_the_dead_pod_and_ends_the_halt(stored: Cluster) -> None:
    course = Halted(stored)
    told = _sync(course, 20, seconds_apart=10)
    objects = course.cluster.objects
    assert [is_ready(pod) for pod in objects[POD].values() if app_of(pod)] == [True]
    assert told.count("RotationResumed") == 1
    assert "MalformedState" not in told

    # The faulty node stays closed until a window rotates it. The soak of the fix is over in this one.
    course.cluster.now = "2026-12-01T18:00:00Z"
    assert course.to_rest().endswith("over")
    assert FAULTY_NODE not in objects[NODE]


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


def _assert_soak_ends_on_time(stored: Cluster) -> None:
    """Upgrade two minutes before the end of a ``drift.soak`` of ten minutes, which began at 20:00."""
    course = Guarded(Cluster("2026-11-29T20:08:00Z", stored.objects))
    assert _sync(course, 8, seconds_apart=15) == []
    assert _sync(course, 4, seconds_apart=15) == ["RotationStarted"]


@each("drift soak", lambda stored: "old" not in stored.objects[CLAIM], since=(0, 6))
def test_a_drift_soak_is_neither_lost_nor_restarted(stored: Cluster) -> None:
    objects = copy.deepcopy(stored.objects)
    pod = objects[POD]["default/web-of-old"]
    set_ready(pod, later(pod["metadata"]["creationTimestamp"], 10))
    _assert_soak_ends_on_time(Cluster(stored.now, objects))


@each("drift soak", lambda stored: note(stored.objects[POOL]["api"], "watched"), since=(0, 6))
def test_a_drift_soak_keeps_its_start_if_its_pod_was_replaced_before_the_upgrade(
    stored: Cluster,
) -> None:
    objects = copy.deepcopy(stored.objects)
    pod = objects[POD]["default/web-of-old"]
    pod["metadata"]["creationTimestamp"] = "2026-11-29T20:07:00Z"
    set_ready(pod, "2026-11-29T20:07:10Z")
    _assert_soak_ends_on_time(Cluster(stored.now, objects))


@each("closed node")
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


def _without(stored: Cluster, key: str) -> Cluster:
    """Return the cluster without an annotation of its NodePool, to show what that annotation causes."""
    objects = copy.deepcopy(stored.objects)
    del objects[POOL]["api"]["metadata"]["annotations"][PREFIX + key]
    return Cluster(stored.now, objects)


def _before_the_start(stored: Cluster) -> Cluster:
    """Return the cluster without the rotation that has just started on its NodePool."""
    return _without(_without(stored, "active-rotation"), "active-rotation-uid")


def _anchor_after_one_sync(stored: Cluster) -> str | None:
    course = Guarded(stored)
    course.turn()
    return note(course.cluster.pool, "active-rotation")


def _uses_only_the_first_lane(stored: Cluster) -> bool:
    has_next_node = "other" in stored.objects[CLAIM]
    return has_next_node and not note(stored.objects[POOL]["api"], "active-rotation", "lane-2.")


def _drain_waits(stored: Cluster) -> bool:
    is_waiting = note(stored.objects[POOL]["api"], "waiting") is not None
    return is_waiting and _uses_only_the_first_lane(stored)


@each("waiting drain", _drain_waits, since=(0, 4))
def test_a_waiting_drain_lets_the_next_node_start_and_keeps_its_workloads(stored: Cluster) -> None:
    course = Guarded(stored)
    course.around.blocked = frozenset({"db"})
    course.turn()
    assert note(course.cluster.pool, "active-rotation", "lane-2.") == "other"
    assert note(course.cluster.pool, "waiting") == note(stored.objects[POOL]["api"], "waiting")


@each(
    "slow workload",
    lambda stored: _verifying(stored).get("waiting") and _uses_only_the_first_lane(stored),
    since=(0, 4),
)
def test_a_waiting_verification_lets_the_next_node_start(stored: Cluster) -> None:
    course = _with_failing_pods(stored)
    course.turn()
    assert note(course.cluster.pool, "active-rotation", "lane-2.") == "other"


def _has_one_broken_workload(stored: Cluster) -> bool:
    return len(_record(stored, POOL, "api", "unrecovered").get("broken", ())) == 1


@each("broken workloads", _has_one_broken_workload, since=(0, 4))
@pytest.mark.slow_except(one_in=4)
def test_a_broken_workload_is_evidence_for_a_halt(stored: Cluster) -> None:
    def halts(cluster: Cluster) -> bool:
        return "RotationHalted" in _sync(_with_failing_pods(cluster), 20, seconds_apart=15)

    assert halts(stored)
    # Either record puts the workload's node on trial.
    unaware = _without(stored, "unrecovered")
    unaware.objects[POOL]["api"]["metadata"]["annotations"].pop(PREFIX + "watched", None)
    assert not halts(unaware)


@each("old shortage", since=(0, 4))
def test_a_shortage_keeps_its_age_when_a_rotation_has_replaced_a_pod(stored: Cluster) -> None:
    objects = _before_the_start(stored).objects
    (ready,) = objects[POD]["default/web-of-other"]["status"]["conditions"]
    ready["lastTransitionTime"] = stored.now
    course = Guarded(Cluster(later(stored.now, 60), objects))
    course.turn()
    (released,) = _record(stored, POOL, "api", "shortages")["workloads"]
    (shortage,) = json.loads(course.cluster.notes()[PREFIX + "shortages"])["workloads"]
    assert shortage["since"] == released["since"] == SHORT_SINCE
    assert shortage["until"] > released["until"]


@each("awaited", since=(0, 4))
def test_a_node_that_another_pool_awaits_goes_before_one_that_expires_later(
    stored: Cluster,
) -> None:
    def starts_beside(cluster: Cluster) -> bool:
        objects = copy.deepcopy(_without(stored, "awaited").objects)
        waiting = copy.deepcopy(cluster.objects[POOL]["api"])
        waiting["metadata"] |= {"name": "batch", "uid": "batch"}
        objects[POOL]["batch"] = waiting
        metadata = objects[CLAIM]["old"]["metadata"]
        metadata["creationTimestamp"] = later(metadata["creationTimestamp"], 60)
        return "RotationStarted" in _sync(Guarded(Cluster(stored.now, objects)), 4)

    assert not starts_beside(stored)
    assert starts_beside(_without(stored, "awaited"))


@each("ahead", since=(0, 4))
def test_nodes_that_were_at_risk_keep_their_margin(stored: Cluster) -> None:
    objects = _before_the_start(stored).objects
    # In the next window, six nodes are left. They would just fit into their windows without a margin.
    for name in ("n0", "n1", "n2"):
        del objects[CLAIM][name]
    next_day = Cluster(later(stored.now, 24 * 3600), objects)
    assert _anchor_after_one_sync(next_day) == "n3"
    assert _anchor_after_one_sync(_without(next_day, "ahead-until")) is None


@each("unknown health", since=(0, 4))
def test_status_shows_what_the_hook_server_could_not_check(stored: Cluster) -> None:
    kinds = (POOL, POLICIES, CLAIM, NODE, POD)
    things = [thing for kind in kinds for thing in stored.objects[kind].values()]
    given = "\n---\n".join(map(json.dumps, things))
    shown = says("status", "-f", "-", "--at", stored.now, given=given)
    assert _record(stored, POOL, "api", "health-unknown")["message"] in json.dumps(
        shown, ensure_ascii=False
    )


@each("registration", since=(0, 4))
def test_a_pool_whose_nodes_register_again_starts_at_once(stored: Cluster) -> None:
    assert _anchor_after_one_sync(stored) == "old"
    assert _anchor_after_one_sync(_without(stored, "registered-since")) is None


@each("deregistration", since=(0, 4))
def test_the_wait_for_the_load_balancers_continues(stored: Cluster) -> None:
    began = note(stored.objects[NODE]["node-old"], "deregistered-at")
    assert began is not None
    # The deregistrationDelay lasts 30 seconds.
    course = Guarded(Cluster(later(began, 25), stored.objects))
    _sync(course, 3)
    assert not pulls.is_deleted(course.cluster)
    assert EXCLUDED in course.cluster.objects[NODE]["node-old"]["metadata"]["labels"]

    course.cluster.now = later(began, 31)
    _sync(course, 3)
    assert pulls.is_deleted(course.cluster)


def _is_watched_before_the_next_delete(stored: Cluster) -> bool:
    pool = stored.objects[POOL]["api"]
    return bool(note(pool, "watched")) and "other" in stored.objects[CLAIM]


@each("watch", _is_watched_before_the_next_delete, since=(0, 5))
def test_a_watched_pod_that_fails_delays_the_next_drain_until_it_recovers(stored: Cluster) -> None:
    def after_a_crash(cluster: Cluster) -> Guarded:
        course = Guarded(cluster)
        course.around.failing = frozenset({"web"})
        status = course.cluster.objects[POD]["default/web-of-old"]["status"]
        status["conditions"][0] |= {"status": "False", "lastTransitionTime": cluster.now}
        crashing = {"waiting": {"reason": "CrashLoopBackOff"}}
        status["containerStatuses"] = [{"name": "app", "state": crashing}]
        _sync(course, 15)
        return course

    assert "other" not in after_a_crash(_without(stored, "watched")).cluster.objects[CLAIM]
    course = after_a_crash(stored)
    assert "deletionTimestamp" not in course.cluster.objects[CLAIM]["other"]["metadata"]

    pod = course.cluster.objects[POD]["default/web-of-old"]
    del pod["status"]["containerStatuses"]
    set_ready(pod, course.cluster.now)
    course.cluster.touch(pod)
    assert course.to_rest().endswith("RotationCompleted, over")


@each("failover", lambda stored: note(stored.objects[CLAIM]["old"], "failovers"), since=(0, 5))
def test_a_former_primary_keeps_its_node_until_another_pod_has_the_role(stored: Cluster) -> None:
    course = Guarded(stored)
    pods = course.cluster.objects[POD]
    pods["default/pg-0"]["metadata"]["labels"]["role"] = "replica"
    _sync(course, 5, seconds_apart=10)
    assert not pulls.is_deleted(course.cluster)

    pods["default/pg-1"]["metadata"]["labels"]["role"] = "primary"
    course.cluster.touch(pods["default/pg-1"])
    assert course.to_rest().endswith("RotationCompleted, over")
