"""Situations in which a rotation could do harm, each with its right outcome.

Unless a test says otherwise, the windows are on Wednesday and Saturday from 01:00 to 05:00, and the nodes are
created on Monday at 14:00. They become due in the second week, and expire on the Monday after it. The
policy only surges for age, which has no way back.
"""

from collections.abc import Callable

import pytest

from noderotation.simulator.cluster.karpenter import names as karpenter
from noderotation.simulator.cluster.karpenter.nodepool import template
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.scenarios.stage import Object
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import (
    DAY,
    EVERY_DAY,
    HOUR,
    MINUTE,
    MONDAY,
    POOL,
    Arrival,
    Cluster,
    Period,
)
from tests.support.twin.measures import EXPIRED, FORCED, KILLED, OUTAGE, ROTATED, outages
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, app, counts, singles, surged, surging
from tests.support.twin.timeline import node_of
from tests.support.twin.verdict import nodes_lost_to_bad_nodes

pytestmark = pytest.mark.slow
FIRST_CHANCE = 9 * DAY + HOUR
"""When the first window opens in which the nodes are due."""
FOUR_LANES = {"surge": {"parallelism": 4}}
EITHER_STRATEGY = pytest.mark.parametrize(
    "features", [{}, {"strategy": "Recreate"}], ids=["Surge", "Recreate"]
)


def test_a_pdb_that_an_operator_closes_after_each_move_is_never_forced() -> None:
    forced, rotated = counts(surged(Cluster([app(catalogue.search)])), FORCED, ROTATED)
    assert forced == 0
    assert rotated >= 4


def test_a_pdb_that_an_operator_closes_two_hours_before_an_expiry_is_not_forced() -> None:
    def maintenance(it: App) -> None:
        it.deploy(2, kind="StatefulSet")
        it.budget(maxUnavailable=1, owned=True)
        it.after(8 * DAY, lambda: it.change("PodDisruptionBudget", maxUnavailable=0))
        it.after(14 * DAY + 5 * MINUTE, lambda: it.change("PodDisruptionBudget", maxUnavailable=1))

    # The nodes expire on Wednesday at 04:00.
    run = surged(Cluster([app(maintenance, 2 * DAY + 4 * HOUR)], 17 * DAY, days=EVERY_DAY))
    assert counts(run, FORCED, EXPIRED) == (0, 2)


def test_no_node_is_rotated_ahead_if_its_successor_would_have_the_same_last_window() -> None:
    """Only five minutes of two nodes' last window are usable."""
    arrivals = [
        app(catalogue.single, 3 * DAY + 1191 * MINUTE, kind="StatefulSet"),
        app(catalogue.web, 3 * DAY + 747 * MINUTE),
        app(catalogue.pipeline, 4 * DAY + 132 * MINUTE),
    ]
    features = {
        "ageThreshold": "calendar",
        "rotateAhead": True,
        "prePull": {"enabled": True},
        "surge": {"parallelism": 4, "cooldownAfter": "2m"},
        "jobs": {"closeBefore": "3h", "maxClosedNodes": "50%"},
    }
    exclusion = Period(MONDAY + 14 * DAY, MONDAY + 20 * DAY)
    cluster = Cluster(
        arrivals, 33 * DAY, grace=10 * MINUTE, exclusion=exclusion, features=features, seed=198
    )
    assert counts(surged(cluster), EXPIRED) == (0,)


@pytest.mark.parametrize("pdb", [True, False])
def test_a_quorum_that_lacks_a_member_for_five_days_keeps_the_other_two(pdb: bool) -> None:
    quorum = app(catalogue.quorum, fails=8 * DAY, down=5 * DAY, pdb=pdb)
    run = surged(Cluster([quorum], duration=14 * DAY))
    assert {name_of(stop.pod) for stop in run.stops} == {"quorum-0"}
    assert counts(run, OUTAGE) == (0,)


def test_a_workload_that_is_scaled_down_at_night_is_left_to_expire_by_day() -> None:
    run = surged(Cluster([app(catalogue.autoscaled)]))
    assert counts(run, OUTAGE, FORCED, EXPIRED) == (0, 0, 1)
    assert "HorizontalPodAutoscaler autoscaled can add" in run.messages("DisruptionNotAllowed")[0]


def test_a_protection_that_ends_before_the_expiry_is_not_forced_ahead_of_an_exclusion() -> None:
    exclusion = Period(MONDAY + 3 * DAY, MONDAY + 15 * DAY)
    run = surged(Cluster([app(catalogue.timed_protection, lasts=13 * DAY)], exclusion=exclusion))
    assert counts(run, FORCED, EXPIRED) == (0, 1)


@EITHER_STRATEGY
def test_drains_that_are_blocked_for_a_day_let_the_healthy_nodes_go_on(features: Object) -> None:
    pinned = [Arrival(f"pinned-{n}", catalogue.pinned) for n in range(3)]
    run = surged(Cluster([*pinned, *singles(6)], grace=DAY, duration=15 * DAY, features=features))
    assert counts(run, EXPIRED, FORCED) == (0, 3)


@EITHER_STRATEGY
def test_a_drain_that_a_quota_blocks_for_ever_names_the_quota_and_blocks_no_other_node(
    features: Object,
) -> None:
    arrivals = [app(catalogue.pinned, quota=True), app(catalogue.single, cpu=SMALL), *singles(1)]
    # The successor of the blocked node becomes due too.
    cluster = Cluster(
        arrivals, 7 * DAY, 4 * DAY, None, days=EVERY_DAY, features=features, graceful_drain=True
    )
    run = surged(cluster)
    assert counts(run, EXPIRED, OUTAGE) == (0, 0)
    assert [drain.gone for drain in run.drains].count(cluster.end) == 1
    for reason in ("GracefulDrainTimeout", "RotationWaiting", "DrainStuck"):
        assert "exceeded quota: one-pod" in run.messages(reason)[0]


def test_a_deleted_image_tag_is_quoted_and_the_other_nodes_are_rotated() -> None:
    run = surged(Cluster([app(catalogue.deleted_tag, repair=NEVER), *singles(3)]))
    assert counts(run, EXPIRED, ROTATED) == (0, 4)
    assert "ImagePullBackOff" in run.messages("WorkloadNotRecovered")[0]


@pytest.mark.parametrize("situation", [catalogue.crashing, catalogue.slow])
def test_a_pod_that_was_restarting_or_slow_is_no_evidence_against_a_new_image(
    situation: Callable[[App], None],
) -> None:
    run = surged(Cluster([app(situation), *singles(2), app(incidents.new_image, 3 * DAY)]))
    assert counts(run, EXPIRED, ROTATED) == (0, 3)
    assert run.messages("RotationHalted") == []
    # Every Ready Pod is awaited, and the restarting one then stays unready for four hours.
    assert len(run.messages("WorkloadNotRecovered")) == (situation is catalogue.crashing)


def test_a_bad_image_costs_one_healthy_node_although_the_template_changes_daily() -> None:
    image = app(incidents.bad_image_and_edits, DAY, repair=NEVER)
    features = {"rotateDrifted": True}
    run = surged(Cluster([*singles(4), image], duration=13 * DAY, features=features))
    assert len({name for name, _ in outages(run)}) == 1
    assert run.is_halted(run.cluster.end)


def test_drift_that_changes_no_hash_gets_a_canary() -> None:
    group = app(incidents.bad_security_group, DAY, repair=NEVER)
    features = {"rotateDrifted": True, **FOUR_LANES}
    run = surged(Cluster([*singles(4), group], duration=6 * DAY, features=features))
    assert len(nodes_lost_to_bad_nodes(run)) == 1


def test_a_halt_outlasts_a_new_hash_version(monkeypatch: pytest.MonkeyPatch) -> None:
    def upgrade_karpenter(it: App) -> None:
        monkeypatch.setattr(karpenter, "HASH_IS_V3", "v4")
        monkeypatch.setattr(template, "_HASH_BYTES", 7)
        pool = it.api.get("NodePool", POOL)
        for each in (pool, *it.api.find("NodeClaim")):
            it.annotate(each, karpenter.HASH_VERSION, "v4")
            it.annotate(each, karpenter.HASH, template.hash_of(pool))

    events = [app(incidents.bad_image, DAY, repair=NEVER), app(upgrade_karpenter, 10 * DAY)]
    run = surged(Cluster([*singles(3), *events], duration=14 * DAY))
    assert counts(run, ROTATED) == (1,)
    assert run.is_halted(run.cluster.end)


def test_a_daemonset_that_fails_on_an_old_node_too_blocks_no_rotation() -> None:
    run = surged(Cluster([app(catalogue.stuck_daemons), *singles(3)]))
    assert counts(run, EXPIRED, ROTATED) == (0, 3)
    assert len(run.lives("NodeClaim")) == 6


def test_nodes_that_always_run_protected_jobs_are_closed_and_rotated() -> None:
    def ci(it: App) -> None:
        catalogue.cron_job(it, "*/5 * * * *", it.task(20 * MINUTE, protected=True))

    run = surged(
        Cluster([*singles(2), app(ci, FIRST_CHANCE - HOUR)], duration=FIRST_CHANCE + 2 * HOUR)
    )
    assert counts(run, KILLED, ROTATED) == (0, 2)
    assert run.messages("NodeClosed")


@pytest.mark.parametrize(
    "work",
    [app(catalogue.daily_job), app(catalogue.runner), app(catalogue.worker, day=9)],
    ids=lambda work: work.name,
)
def test_work_that_overlaps_the_window_finishes_first(work: Arrival) -> None:
    run = surged(Cluster([*singles(1), work]))
    assert counts(run, KILLED, EXPIRED, ROTATED) == (0, 0, 1)


def test_jobs_that_take_seconds_do_not_slow_a_pool() -> None:
    def ticks(it: App) -> None:
        catalogue.cron_job(it, "* * * * *", it.task(MINUTE / 12))

    quiet, busy = (
        play(surging(Cluster([*singles(2), *more], duration=FIRST_CHANCE + 20 * MINUTE)))
        for more in ([], [app(ticks, FIRST_CHANCE - 2 * MINUTE)])
    )
    assert counts(busy, KILLED, ROTATED) == (0, 2)
    assert busy.drains[-1].at <= quiet.drains[-1].at + MINUTE


def test_a_closed_node_that_thins_out_is_not_consolidated() -> None:
    def batch(it: App) -> None:
        it.deploy()
        it.declare(needs=0)
        night = MONDAY + FIRST_CHANCE - it.now()
        it.after(night - 5 * HOUR, lambda: it.run_pod(it.task(6 * HOUR)))
        it.after(night - HOUR, lambda: it.change("Deployment", replicas=0))

    cluster = Cluster(
        [app(batch), app(catalogue.protected, FIRST_CHANCE - 4 * HOUR)],
        duration=10 * DAY,
        consolidation="WhenEmptyOrUnderutilized",
        features={"jobs": {"closeBefore": "3h", "podSelector": {"matchLabels": {"app": "batch"}}}},
    )
    run = surged(cluster)
    assert run.messages("NodeClosed")
    assert counts(run, KILLED) == (0,)


@pytest.mark.parametrize("selected", [False, True])
def test_a_pipeline_that_is_tied_to_a_node_finishes(selected: bool) -> None:
    steps = {"matchExpressions": [{"key": "member", "operator": "DoesNotExist"}]}
    features = {"jobs": {"podSelector": {"matchLabels": {"app": "pipeline"}, **steps}}}
    arrivals = [*singles(1), app(catalogue.pipeline, 9 * DAY)]
    run = surged(Cluster(arrivals, duration=10 * DAY, features=features if selected else {}))
    pods = [life for life in run.lives("Pod") if namespace_of(life[0].obj) == "pipeline"]
    assert len({node_of(life[-1].obj) for life in pods}) == 1
    assert max(map(run.end_of, pods)) < MONDAY + FIRST_CHANCE + 95 * MINUTE
    assert counts(run, KILLED, ROTATED) == (0, 1)


def test_statefulsets_that_share_the_label_app_are_moved_one_at_a_time() -> None:
    run = surged(Cluster([app(catalogue.split_quorum)], features=FOUR_LANES))
    assert counts(run, OUTAGE, ROTATED) == (0, 3)


@pytest.mark.parametrize(
    "arrival",
    [
        app(incidents.interruption, DAY, soon=MINUTE / 4),
        app(catalogue.rescaled, 8 * DAY, minute=3, replicas=0),
        app(catalogue.rescaled, 8 * DAY, minute=3, replicas=3),
        app(catalogue.never_ready, cpu=SMALL),
        app(catalogue.never_ready, cpu="64"),
        app(catalogue.unfinished_rollout, paused=True),
        app(catalogue.runner, pdb=True),
        app(incidents.template_edits),
    ],
    ids=lambda arrival: arrival.name,
)
def test_an_untidy_cluster_is_rotated_without_a_halt(arrival: Arrival) -> None:
    cluster = Cluster([*singles(1), arrival], consolidation="WhenEmptyOrUnderutilized")
    run = surged(cluster)
    assert counts(run, EXPIRED, KILLED, FORCED) == (0, 0, 0)
    assert run.messages("RotationHalted") == []


@pytest.mark.parametrize(("kind", "replicas"), [("Deployment", 2), ("StatefulSet", 3)])
def test_a_leader_is_rotated_although_its_standbys_are_never_ready(
    kind: str, replicas: int
) -> None:
    run = surged(Cluster([app(catalogue.leader, kind=kind, replicas=replicas)], 30 * DAY))
    assert counts(run, EXPIRED, FORCED) == (0, 0)
    assert run.messages("RotationHalted") == run.messages("WorkloadNotRecovered") == []


def test_a_local_volume_lasts_as_long_as_with_karpenter_alone() -> None:
    run = surged(Cluster([app(catalogue.local_volume), *singles(1)]))
    assert counts(run, EXPIRED, ROTATED) == (1, 1)
    assert "local-volume-0" in run.messages("NoSuccessorPossible")[0]
    assert max(end - start for _, (start, end) in outages(run)) < 2 * HOUR


def test_lasting_blockers_on_every_node_are_forced_inside_the_last_window() -> None:
    run = surged(Cluster([Arrival(f"db-{n}", catalogue.protected) for n in range(4)]))
    saturday = MONDAY + 12 * DAY
    assert counts(run, EXPIRED, FORCED) == (0, 4)
    assert all(saturday + HOUR < stop.at < saturday + 5 * HOUR for stop in run.stops)
    assert run.messages("WorkloadNotRecovered") == []
