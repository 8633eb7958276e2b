"""A Pod with ``do-not-disrupt`` and ``move-in-window``, which only a move may evict."""

import json
from dataclasses import replace
from datetime import timedelta
from typing import override

import pytest

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import ready
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.moves.nights import (
    BAD_IMAGE,
    LAST_NIGHT,
    MOVE_FIRST,
    OPENS,
    ZERO,
    at,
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
from tests.support.twin.clusters import HOUR, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.playing import TwinStage, play
from tests.support.twin.timeline import DO_NOT_DISRUPT, MOVE_IN_WINDOW, Timeline, time_of

pytestmark = pytest.mark.long

BOTH = {DO_NOT_DISRUPT: "true", MOVE_IN_WINDOW: "true"}
EITHER_KIND = pytest.mark.parametrize("kind", ["StatefulSet", "Deployment"])
EITHER_GRACE = pytest.mark.parametrize("grace", [None, HOUR], ids=["endless", "limited"])
DATABASE = service("db", kind="StatefulSet", annotations=BOTH)


def cluster(grace: timedelta | None) -> Cluster:
    return replace(MOVE_FIRST, grace=grace)


def why_skipped(run: Timeline) -> str:
    """Return the message about the blocked node, after checking that nothing has happened to that node."""
    assert (evictions(run), run.drains) == ([], [])
    reasons = ("DisruptionNotAllowed", "DrainCannotEnd", "PodProtected", "JobProtected")
    return next(message for reason in reasons for message in run.messages(reason))


@EITHER_KIND
@EITHER_GRACE
def test_the_pod_moves_in_the_window_and_not_before(kind: str, grace: timedelta | None) -> None:
    run = night(service("db", kind=kind, annotations=BOTH), like=cluster(grace))
    (stop,) = run.stops
    (drain,) = run.drains
    assert OPENS < stop.at <= drain.at
    assert drain.gone < OPENS + 15 * MINUTE
    assert not stop.forced
    assert hosts(run, "db").isdisjoint(old_nodes(run))
    # The graceful drain starts the Deployment's new Pod first.
    assert (seconds_down(run) == 0) is (kind == "Deployment")
    assert leftovers(run) == []


def test_a_protection_for_a_duration_is_treated_in_the_same_way() -> None:
    timed = BOTH | {DO_NOT_DISRUPT: "86400s"}
    run = night(service("db", kind="StatefulSet", annotations=timed))
    assert len(evictions(run)) == 1
    assert remaining_old_nodes(run) == []


@EITHER_KIND
def test_the_pod_goes_back_from_a_bad_image(kind: str) -> None:
    run = night(service("db", kind=kind, annotations=BOTH), BAD_IMAGE, like=cluster(None))
    assert len(events(run, "MoveReturned")) == 1
    assert hosts(run, "db") == old_nodes(run)
    assert not any(stop.forced for stop in run.stops)


@EITHER_GRACE
def test_a_pdb_that_allows_nothing_still_blocks(grace: timedelta | None) -> None:
    closed = service("db", kind="StatefulSet", annotations=BOTH, pdb={"maxUnavailable": 0})
    assert "PodDisruptionBudget db" in why_skipped(night(closed, like=cluster(grace)))


@EITHER_GRACE
@pytest.mark.parametrize("strategy", ["Surge", "Recreate"])
def test_the_other_strategies_skip_the_node(strategy: str, grace: timedelta | None) -> None:
    run = night(DATABASE, like=with_features(cluster(grace), strategy=strategy))
    assert "applies only if MoveFirst can evict the Pod" in why_skipped(run)


@EITHER_GRACE
def test_a_pod_that_only_karpenter_would_evict_still_blocks(grace: timedelta | None) -> None:
    cordon = {"key": "node.kubernetes.io/unschedulable", "operator": "Exists"}
    tolerant = service("db", kind="StatefulSet", annotations=BOTH, tolerations=[cordon])
    run = night(tolerant, service("web", 2), like=cluster(grace))
    assert "applies only if MoveFirst can evict the Pod" in why_skipped(run)


@EITHER_GRACE
def test_another_value_has_no_effect_and_is_quoted(grace: timedelta | None) -> None:
    mistaken = service("db", kind="StatefulSet", annotations=BOTH | {MOVE_IN_WINDOW: "yes"})
    message = why_skipped(night(mistaken, like=cluster(grace)))
    assert f"{MOVE_IN_WINDOW} is 'yes' but must be \"true\"" in message


def test_the_annotation_on_a_node_has_no_effect() -> None:
    def annotate_nodes(it: App, annotations: dict[str, str]) -> None:
        for node in it.api.find("Node"):
            for key, value in annotations.items():
                it.annotate(node, key, value)

    protected = service("db", kind="StatefulSet", annotations={DO_NOT_DISRUPT: "true"})
    run = night(protected, at(10 * MINUTE, annotate_nodes, annotations={MOVE_IN_WINDOW: "true"}))
    assert DO_NOT_DISRUPT in why_skipped(run)
    run = night(DATABASE, at(10 * MINUTE, annotate_nodes, annotations=BOTH))
    assert events(run, names.ROTATION_STARTED) == []


@EITHER_GRACE
def test_a_job_stays_protected_because_no_move_evicts_it(grace: timedelta | None) -> None:
    def job(it: App) -> None:
        template = it.task(100 * HOUR, SMALL)
        template["metadata"]["annotations"] |= BOTH
        it.create("batch/v1", "Job", {"template": template})

    run = night(Arrival("job", job, ZERO), service("web", 2), like=cluster(grace))
    assert "does not apply to a Pod that runs to completion" in why_skipped(run)


def hang(it: App) -> None:
    for pod in it.pods():
        it.hang(pod)


@EITHER_GRACE
def test_an_unready_pod_blocks_an_ordinary_rotation(grace: timedelta | None) -> None:
    run = night(DATABASE, Arrival("db", hang, 10 * MINUTE), like=cluster(grace))
    assert "does not apply while the Pod is not Ready" in why_skipped(run)


@EITHER_GRACE
def test_the_old_node_stays_if_the_move_has_left_the_pod_there(grace: timedelta | None) -> None:
    """The database is unready when the move begins, so the move does not know it."""

    def recover_during_the_move(it: App) -> None:
        def recover() -> None:
            for pod in it.pods():
                for key, value in (BOTH | {READY_AFTER: None}).items():
                    it.annotate(pod, key, value)
                it.change_status(pod, ready)

        def is_moved(pod: Object) -> bool:
            return namespace_of(pod) == "web" and time_of(pod) >= OPENS

        hang(it)
        it.when(is_moved, ZERO, recover)

    database = service("db", kind="StatefulSet")
    incident = Arrival("db", recover_during_the_move, 10 * MINUTE)
    run = night(database, service("web", 2), incident, like=cluster(grace))
    assert len(evictions(run, "web")) == 2
    assert "the old node cannot be drained" in run.messages("RotationFailed")[0]
    # Only a later attempt, which evicts the database, may delete the node.
    assert not any(stop.forced for stop in run.stops)
    (stopped,) = events(run, "RotationFailed")
    assert all(drain.at > stopped for drain in run.drains if drain.node in old_nodes(run))


@EITHER_GRACE
def test_without_the_permission_to_evict_the_pod_blocks(grace: timedelta | None) -> None:
    class Forbidding(TwinStage):
        @override
        def call_api(self, request: transport.Request) -> transport.Response:
            if "/eviction" in request.url:
                message = 'pods is forbidden: User "hooks" cannot create resource "pods/eviction"'
                status = {"reason": "Forbidden", "message": message}
                return transport.Response(403, {}, json.dumps(status).encode())
            return super().call_api(request)

    # In a node's last window, MoveFirst without that permission drains the node as Surge does.
    like = with_features(replace(LAST_NIGHT, grace=grace), safety={"onLastChance": "Expire"})
    run = play(replace(like, arrivals=(DATABASE,), duration=2 * HOUR), make_stage=Forbidding)
    assert run.messages("MoveNotPermitted")
    assert "applies only if MoveFirst can evict the Pod" in why_skipped(run)


@EITHER_GRACE
@pytest.mark.parametrize("is_dead", [False, True], ids=["healthy", "dead"])
def test_rotate_now_moves_the_pod_by_day(grace: timedelta | None, *, is_dead: bool) -> None:
    def rotate_now(it: App) -> None:
        (claim,) = it.api.find("NodeClaim")
        ran = it.command("rotate", "--claim", name_of(claim), "--now", "--yes")
        assert ran.status == 0, ran.output

    failure = [Arrival("db", hang, 10 * MINUTE)] if is_dead else []
    arrivals = (DATABASE, *failure, at(15 * MINUTE, rotate_now))
    run = play(replace(cluster(grace), arrivals=arrivals, duration=40 * MINUTE))
    (drain,) = run.drains
    assert drain.gone < MONDAY + 30 * MINUTE
    assert [stop.forced for stop in run.stops] == [False]
    assert hosts(run, "db") != {drain.node}
