"""Tests which controller a Pod belongs to, and how that controller's Pods are counted."""

import pytest

from hooks.rotation.health.controllers import (
    Health,
    has_stopping_pod,
    read_health,
    read_pods,
    workload_of,
)
from hooks.rotation.model.pods import Controller, Pod
from hooks.rotation.model.records import Workload
from tests.support.rotation.health_objects import NOW, app, pod, reader_of

DB = Workload("shop", "StatefulSet", "db")


@pytest.mark.parametrize(
    ("member", "expected"),
    [
        pytest.param(pod("db-0"), DB, id="StatefulSet"),
        pytest.param(pod("db-0", controller_kind=""), None, id="bare Pod"),
        pytest.param(
            pod("web-5d9c7-x", controller_kind="ReplicaSet", labels={"pod-template-hash": "5d9c7"}),
            Workload("shop", "Deployment", "web"),
            id="Deployment",
        ),
        pytest.param(
            pod("web-5d9c7-x", controller_kind="ReplicaSet"),
            Workload("shop", "ReplicaSet", "web-5d9c7"),
            id="ReplicaSet without a Deployment",
        ),
        pytest.param(
            pod("report-x", controller_kind="Job"),
            Workload("shop", "Job", "report", finite=True),
            id="Job",
        ),
        pytest.param(
            pod(
                "db-1", controller_kind="Cluster", labels={"cnpg.io/cluster": "db", "role": "main"}
            ),
            Workload("shop", "Cluster", "db", labels=(("cnpg.io/cluster", "db"),)),
            id="custom controller that labels Pods with its name",
        ),
        pytest.param(
            pod("db-1", foreign_controller=True, labels={"app": "mysql", "role": "main"}),
            Workload("shop", "StatefulSet", "db", labels=(("app", "mysql"),)),
            id="StatefulSet of another API group",
        ),
    ],
)
def test_the_workload_of_a_pod(member: Pod, expected: Workload | None) -> None:
    assert workload_of(member) == expected


def test_terminating_pods_and_pods_of_other_controllers_are_not_counted() -> None:
    pods = pod("db-0"), pod("db-1", ready=False), pod("db-2", deleting=True)
    reader = reader_of(*pods, pod("backup-0", labels={"app": "db"}), wanted={"db": 3})
    assert read_health(reader, DB) == Health(3, 1, 1)


def test_a_pod_that_has_been_given_back_counts_before_its_replicaset_has_adopted_it() -> None:
    labels = {"app": "web", "pod-template-hash": "5d9c7"}
    orphans = (pod(name, controller_kind="", labels=labels) for name in ("web-5d9c7-x", "debug"))
    reader = reader_of(*orphans, wanted={"web": 1})
    assert read_health(reader, Workload("shop", "Deployment", "web")) == Health(1, 1, 0)


def test_the_pods_of_a_small_workload_overrule_its_status() -> None:
    reader = reader_of(pod("db-0"), wanted={"db": Controller(app("db"), 50, 50)})
    assert read_health(reader, DB) == Health(50, 1, 0)


def test_a_large_workload_is_judged_by_its_status() -> None:
    reader = reader_of(pod("db-0"), wanted={"db": Controller(app("db"), 51, 49, 2)})
    assert read_health(reader, DB) == Health(51, 49, 2)


def test_the_status_is_used_if_the_selector_matches_too_many_pods() -> None:
    pods = (pod(f"other-{n}", labels={"app": "db"}) for n in range(500))
    reader = reader_of(*pods, wanted={"db": Controller(app("db"), 3, 2, 1)})
    assert read_health(reader, DB) == Health(3, 2, 1)


def test_a_deleted_workload_wants_and_has_no_pods() -> None:
    reader = reader_of(pod("db-0"))
    assert (read_health(reader, DB), read_pods(reader, DB)) == (Health(0), [])


def test_the_size_of_a_custom_workload_is_its_number_of_pods() -> None:
    pods = (pod(f"db-{n}", ready=n > 0, controller_kind="Cluster") for n in range(3))
    health = read_health(
        reader_of(*pods), Workload("shop", "Cluster", "db", labels=(("app", "db"),))
    )
    assert (health, health.size) == (Health(None, 2, 1), 3)


@pytest.mark.parametrize(("count", "found"), [(499, True), (500, False)])
def test_a_stopping_pod_is_found_unless_there_are_too_many_pods(count: int, found: bool) -> None:
    others = (pod(f"db-{n}") for n in range(1, count))
    stopping = pod("db-0", deleting=True)
    assert has_stopping_pod(reader_of(stopping, *others, wanted={"db": count}), DB, NOW) is found
