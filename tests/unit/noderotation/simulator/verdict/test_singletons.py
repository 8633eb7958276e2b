"""The only Pod of a Deployment goes after its successor is Ready: to whom that is promised."""

import pytest

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.checks import SINGLETONS, judge
from noderotation.simulator.verdict.history import Change, Object
from noderotation.simulator.verdict.singletons import ready_pod_remains, singletons_there
from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.histories import GOOD, POOL, HistoryBuilder
from tests.support.simulator.verdict.singletons import (
    READY,
    UNREADY,
    endpoints,
    evicted,
    pod,
    put,
    singleton,
)

UID = "graceful-drain.stonal.com/last-pod-uid"
TIMEOUT = "graceful-drain.stonal.com/rollout-timeout"
ALONE = "till-1 was evicted although it was the only Ready Pod of Deployment shop/till"


def complaints(history: HistoryBuilder) -> list[str]:
    return ready_pod_remains(Case(history.changes, POOL))


def test_the_only_pod_goes_first() -> None:
    assert complaints(evicted(singleton())) == [ALONE]


def test_it_vanishes() -> None:
    history = singleton()
    history.gone("Pod", "till-1")
    assert complaints(history) == [ALONE]


def test_a_successor_that_is_not_ready_is_none() -> None:
    history = singleton()
    pod(history, 2, UNREADY)
    assert complaints(evicted(history)) == [ALONE]


def test_a_ready_successor_is_one() -> None:
    history = singleton()
    pod(history, 2)
    evicted(history)
    history.gone("Pod", "till-1")
    assert complaints(history) == []


def test_the_successor_must_not_go_either() -> None:
    history = singleton()
    pod(history, 2)
    evicted(history)
    history.leave("Pod", "till-2")
    assert complaints(history) == [ALONE.replace("till-1", "till-2")]


def test_a_ready_pod_of_another_deployment_is_no_successor() -> None:
    history = singleton()
    put(history, "Deployment", "other")
    put(history, "ReplicaSet", "other-1", "Deployment/other")
    put(history, "Pod", "other-1", "ReplicaSet/other-1", status=READY)
    assert complaints(evicted(history)) == [ALONE]


def test_a_pod_that_is_not_ready_by_itself_may_go() -> None:
    history = singleton()
    pod(history, 1, UNREADY)
    assert complaints(evicted(history)) == []


@pytest.mark.parametrize(
    ("spec", "promised"),
    [
        ({}, True),
        ({"replicas": 2}, False),
        ({"replicas": 0}, False),
        ({"paused": True}, False),
        ({"paused": False}, True),
        ({"strategy": {"type": "Recreate"}}, False),
        ({"strategy": {"type": "RollingUpdate"}}, True),
        ({"strategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}, True),
        ({"strategy": {"rollingUpdate": {"maxSurge": 0}}}, False),
        ({"strategy": {"rollingUpdate": {"maxSurge": "0%"}}}, False),
        ({"strategy": {"rollingUpdate": {"maxSurge": "1%", "maxUnavailable": "99%"}}}, True),
        ({"strategy": {"rollingUpdate": {"maxUnavailable": "100%"}}}, False),
        ({"strategy": {"rollingUpdate": {"maxUnavailable": 1}}}, False),
    ],
)
def test_for_whom_it_is_promised(spec: Object, *, promised: bool) -> None:
    assert complaints(evicted(singleton(spec))) == ([ALONE] if promised else [])


def test_one_replica_is_what_nobody_says() -> None:
    history = singleton()
    put(history, "Deployment", "till", spec={})
    assert complaints(evicted(history)) == [ALONE]


def test_pods_of_others_are_promised_nothing() -> None:
    history = HistoryBuilder()
    put(history, "Pod", "bare", status=READY)
    put(history, "Pod", "db-0", "StatefulSet/db", status=READY)
    put(history, "ReplicaSet", "lone")
    put(history, "Pod", "lone-1", "ReplicaSet/lone", status=READY)
    put(history, "ReplicaSet", "rollout-1", "Rollout/argo")
    put(history, "Pod", "rollout-1", "ReplicaSet/rollout-1", status=READY)
    for name in ("bare", "db-0", "lone-1", "rollout-1"):
        history.leave("Pod", name)
    assert complaints(history) == []


def test_a_deployment_that_goes_takes_its_pod_along() -> None:
    leaving, gone = singleton(), singleton()
    leaving.leave("Deployment", "till")
    gone.gone("Deployment", "till")
    assert (complaints(evicted(leaving)), complaints(evicted(gone))) == ([], [])


# --- What excuses ---


def tracked(seconds: float, annotations: Object, uid: str = "uid-till-1") -> HistoryBuilder:
    """A successor is asked for, and so much later the Pod is sent away."""
    history = singleton()
    put(history, "Deployment", "till", metadata={"annotations": {UID: uid, **annotations}})
    put(
        history, "Deployment", "till", metadata={"annotations": {UID: uid, **annotations, "a": "b"}}
    )
    changes = evicted(history).changes
    last = changes[-1]
    at = changes[-3].at + seconds
    changes[-1] = Change(at, last.revision, last.kind, last.type, last.object)
    return history


@pytest.mark.parametrize(
    ("seconds", "annotations", "excused"),
    [
        (590, {}, False),
        (600, {}, True),
        (50, {TIMEOUT: "1m"}, False),
        (60, {TIMEOUT: "1m"}, True),
        (60, {TIMEOUT: "soon"}, False),
        (600, {TIMEOUT: "soon"}, True),
        (3600, {TIMEOUT: "Never"}, True),
    ],
)
def test_a_rollout_that_was_not_done_in_time(
    seconds: float, annotations: Object, *, excused: bool
) -> None:
    assert complaints(tracked(seconds, annotations)) == ([] if excused else [ALONE])


def test_the_time_of_another_pod_excuses_nobody() -> None:
    assert complaints(tracked(3600, {}, uid="uid-till-0")) == [ALONE]


# --- Endpoints ---


# --- That there was something to judge by ---


NOTHING = "no Pod on any of the deleted nodes was the only one of a Deployment, behind a Service"


def with_singleton(node: str, *, served: bool = True) -> HistoryBuilder:
    """The good rotation, with a singleton on a node, whose successor is there in time."""
    history = singleton()
    pod(history, 1, node=node)
    if not served:
        endpoints(history)
    for step in GOOD:
        step(history)
        if step is histories.deleted:
            pod(history, 2)
            endpoints(history, 1, 2)
            evicted(history)
            endpoints(history, 2)
    return history


def test_a_singleton_on_a_deleted_node_is_something_to_judge_by() -> None:
    verdict = judge(with_singleton("old").changes, POOL, also=SINGLETONS)
    assert [str(one) for one in verdict.violations] == []


@pytest.mark.parametrize(("node", "served"), [("", True), ("new", True), ("old", False)])
def test_elsewhere_or_behind_no_service_it_is_not(node: str, *, served: bool) -> None:
    case = Case(with_singleton(node, served=served).changes, POOL)
    assert singletons_there(case) == [NOTHING]


def test_breaches_have_the_names_of_their_checks() -> None:
    changes = evicted(singleton()).changes
    named = {one.check for one in judge(changes, POOL, also=SINGLETONS).violations}
    assert {"ready_pod_remains", "singletons_there"} <= named
    assert "ready_pod_remains" not in {one.check for one in judge(changes, POOL).violations}
