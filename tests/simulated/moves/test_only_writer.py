"""No second Pod runs beside a Deployment's only Pod that writes to a shared volume, such as SQLite on NFS."""

from dataclasses import replace
from datetime import timedelta
from itertools import combinations

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, STOP_AFTER
from noderotation.simulator.cluster.objects import annotations_of, namespace_of
from tests.support.moves.closed_pdbs import DETACHING, ever_detached, printed_by
from tests.support.moves.nights import (
    ABOUT_THE_TIMEOUT,
    BAD_IMAGE,
    MOVE_FIRST,
    NEW_IMAGE,
    ZERO,
    at_the_end,
    events,
    evictions,
    hosts,
    leftovers,
    night,
    old_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    with_features,
)
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import HOUR, Arrival, Setup
from tests.support.twin.playing import play
from tests.support.twin.timeline import Timeline

pytestmark = pytest.mark.long

CLAIM = {"persistentVolumeClaim": {"claimName": "db"}}
NFS = {"nfs": {"server": "files.example.com", "path": "/db"}}
START = 300
"""The seconds that a Pod runs before it is Ready."""
STRATEGIES = pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"], ids=["move", "drain"])
PROTECTING = replace(MOVE_FIRST, protect_last_replica=True)


def database(
    source: Object = CLAIM,
    *,
    consents: bool = False,
    only_reads: bool = False,
    stops_in: str = "0s",
    pdb: Object | None = None,
) -> Arrival:
    def create(it: App) -> None:
        it.create("v1", "PersistentVolumeClaim", {"accessModes": ["ReadWriteMany"]})
        template = it.template(
            SMALL,
            {READY_AFTER: f"{START}s", STOP_AFTER: stops_in},
            volumes=[{"name": "data", **source}],
            terminationGracePeriodSeconds=120,
        )
        mount = {"name": "data", "mountPath": "/data", "readOnly": only_reads}
        template["spec"]["containers"][0]["volumeMounts"] = [mount]
        it.deploy(1, template)
        if consents:
            set_consent(it, "true")
        if pdb is not None:
            it.budget(**pdb)

    return Arrival("db", create, ZERO)


def set_consent(it: App, value: str | None) -> None:
    it.annotate(it.api.get("Deployment", it.name, it.name), names.DRAIN_ALLOW_OVERLAP, value)


def seconds_with_two_writers(run: Timeline) -> float:
    """Return for how long the containers of two Pods have run at once, including their termination."""
    periods = []
    for life in run.lives("Pod"):
        started = life.first(lambda pod: pod["status"]["phase"] == "Running")
        if started and namespace_of(started.obj) == "db":
            periods.append(
                (started.at, life[-1].at if life[-1].type == "DELETED" else run.cluster.end)
            )
    both = (min(a[1], b[1]) - max(a[0], b[0]) for a, b in combinations(periods, 2))
    return sum(max(each, ZERO).total_seconds() for each in both)


def with_stock_karpenter(*arrivals: Arrival) -> Timeline:
    run = play(replace(MOVE_FIRST, arrivals=(*arrivals, NEW_IMAGE), duration=2 * HOUR), Setup.ALONE)
    assert len(run.drains) == 1
    return run


@STRATEGIES
@pytest.mark.parametrize("source", [CLAIM, NFS], ids=["ReadWriteMany", "inline"])
def test_the_only_writer_stops_before_its_replacement_starts(strategy: str, source: Object) -> None:
    run = night(database(source), like=with_features(PROTECTING, strategy=strategy))
    assert seconds_with_two_writers(run) == 0
    assert (remaining_old_nodes(run), leftovers(run)) == ([], [])
    assert len(evictions(run, "db")) == (strategy == "MoveFirst")
    assert START <= seconds_down(run) <= seconds_down(with_stock_karpenter(database(source)))
    assert names.DRAIN_ALLOW_OVERLAP in run.messages(names.DRAIN_IMPOSSIBLE)[0]


@STRATEGIES
def test_a_slow_termination_overlaps_no_longer_than_with_stock_karpenter(strategy: str) -> None:
    slow = database(stops_in="100s")
    run = night(slow, like=with_features(PROTECTING, strategy=strategy))
    assert remaining_old_nodes(run) == []
    # A ReplicaSet replaces a Pod as soon as its termination begins.
    stock = seconds_with_two_writers(with_stock_karpenter(slow))
    assert 0 < seconds_with_two_writers(run) <= stock <= 100


@STRATEGIES
@pytest.mark.parametrize(
    "workload", [database(consents=True), database(only_reads=True)], ids=["consent", "read-only"]
)
def test_a_pod_that_may_overlap_stays_available(strategy: str, workload: Arrival) -> None:
    run = night(workload, like=with_features(PROTECTING, strategy=strategy))
    assert seconds_with_two_writers(run) >= START
    assert (seconds_down(run), remaining_old_nodes(run)) == (0, [])


def test_the_only_writer_goes_back_from_a_bad_image() -> None:
    run = night(database(), BAD_IMAGE, like=DETACHING)
    assert seconds_with_two_writers(run) == 0
    assert hosts(run, "db") <= old_nodes(run)
    assert 0 < seconds_down(run) < 2 * ABOUT_THE_TIMEOUT + START


def test_a_neighbour_tests_the_new_node_before_the_only_writer_stops() -> None:
    run = night(database(), service("web"), BAD_IMAGE, like=DETACHING)
    assert events(run, "MoveStarted")
    assert (seconds_with_two_writers(run), seconds_down(run)) == (0, 0)


def test_a_closed_pdb_keeps_the_only_writer_until_its_team_consents() -> None:
    printed = []

    def read_and_consent(it: App) -> None:
        printed.extend([printed_by(it, "status"), printed_by(it, "plan", "--workload", "db/db")])
        set_consent(it, "true")

    closed = database(pdb={"minAvailable": 1})
    run = night(closed, Arrival("db", read_and_consent, 2 * HOUR), like=DETACHING, until=3 * HOUR)
    (move,) = run.moves
    assert move.at >= run.cluster.end - HOUR
    assert (seconds_down(run), remaining_old_nodes(run)) == (0, [])
    assert [names.DRAIN_ALLOW_OVERLAP in each for each in printed] == [True, True], printed


@pytest.mark.parametrize("consents", [False, True])
def test_a_dead_only_writer_is_detached_only_with_consent(*, consents: bool) -> None:
    hang = Arrival("db", lambda it: it.hang(it.pods()[0]), 6 * HOUR)
    workload = database(consents=consents, pdb={"minAvailable": 1})
    cluster = with_features(DETACHING, rotateDrifted=True, drift={"repairOutsideWindows": True})
    image = NEW_IMAGE._replace(after=7 * HOUR)
    run = play(replace(cluster, arrivals=(workload, hang, image), duration=11 * HOUR))
    assert bool(ever_detached(run)) is consents
    assert (seconds_with_two_writers(run) > 0) is consents


@pytest.mark.parametrize("has_begun", [False, True], ids=["requested", "begun"])
def test_a_restart_that_loses_its_consent_starts_no_further_writer(*, has_begun: bool) -> None:
    def withdraw(it: App) -> None:
        def react(deployment: Object) -> None:
            is_requested = names.DRAIN_RESTARTED_AT in annotations_of(deployment)
            if deployment["status"].get("replicas") == 2 if has_begun else is_requested:
                set_consent(it, None)

        it.watch("Deployment", "MODIFIED", react)

    run = night(database(consents=True), Arrival("db", withdraw, timedelta(minutes=10)))
    (deployment,) = at_the_end(run, "Deployment", "db")
    assert names.DRAIN_ALLOW_OVERLAP not in annotations_of(deployment)
    assert sum(namespace_of(life[0].obj) == "db" for life in run.lives("Pod")) == 2
    assert (seconds_with_two_writers(run) > 0, seconds_down(run) == 0) == (has_begun, has_begun)
    assert (remaining_old_nodes(run), leftovers(run)) == ([], [])
