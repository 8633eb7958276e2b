"""Deployments, ReplicaSets, StatefulSets and Jobs are parsed into the numbers that show their health."""

from typing import Any

import pytest

from hooks.protocol.controllers import parse_controller
from hooks.protocol.errors import ShapeError
from hooks.rotation.model.pods import Controller
from hooks.rotation.model.selectors import Requirement, Selector

Json = dict[str, Any]


def controller(spec: Json, status: Json | None = None, **metadata: str) -> Json:
    return {"metadata": {"name": "web", **metadata}, "spec": spec, "status": status}


@pytest.mark.parametrize("kind", ["Deployment", "ReplicaSet", "StatefulSet"])
def test_the_selector_and_the_replica_counts_are_read(kind: str) -> None:
    selector = {
        "matchLabels": {"app": "web"},
        "matchExpressions": [{"key": "tier", "operator": "In", "values": ["gold"]}],
    }
    value = controller({"replicas": 5, "selector": selector}, {"replicas": 4, "readyReplicas": 3})
    assert parse_controller(kind, value) == Controller(
        selector=Selector((("app", "web"),), (Requirement("tier", "In", ("gold",)),)),
        wanted=5,
        ready=3,
        unready=1,
        first_ordinal=0 if kind == "StatefulSet" else None,
    )


@pytest.mark.parametrize(
    ("spec", "status", "counts"),
    [
        ({}, None, (1, 0, 0)),
        ({"replicas": None}, {"replicas": None, "readyReplicas": None}, (1, 0, 0)),
        ({"replicas": 0}, {}, (0, 0, 0)),
        ({"replicas": 2}, {"replicas": 2}, (2, 0, 2)),
        ({"replicas": 2}, {"replicas": 2, "readyReplicas": 3}, (2, 3, 0)),
    ],
)
def test_missing_and_inconsistent_counts(
    spec: Json, status: Json | None, counts: tuple[int, int, int]
) -> None:
    read = parse_controller("Deployment", controller(spec, status))
    assert (read.wanted, read.ready, read.unready) == counts
    assert read.selector is None


@pytest.mark.parametrize("kind", ["Deployment", "Job"])
def test_a_controller_that_is_being_deleted_wants_no_pods(kind: str) -> None:
    value = controller({"replicas": 3, "parallelism": 3}, deletionTimestamp="2026-11-29T20:00:00Z")
    assert parse_controller(kind, value).wanted == 0


def test_a_job_counts_its_active_and_ready_pods() -> None:
    read = parse_controller("Job", controller({"parallelism": 4}, {"active": 3, "ready": 1}))
    assert (read.wanted, read.ready, read.unready) == (4, 1, 2)


@pytest.mark.parametrize(
    ("spec", "status", "wanted"),
    [
        ({}, {}, 1),
        ({"parallelism": 0}, {}, 0),
        ({"parallelism": 4, "suspend": True}, {}, 0),
        ({"parallelism": 4, "completions": 10}, {"succeeded": 2}, 4),
        ({"parallelism": 4, "completions": 10}, {"succeeded": 9}, 1),
        ({"parallelism": 4, "completions": 10}, {"succeeded": 11}, 0),
        # A work queue has no `completions`, and starts no more Pods after the first success.
        ({"parallelism": 4}, {"active": 2}, 4),
        ({"parallelism": 4}, {"active": 2, "succeeded": 1}, 2),
        ({"parallelism": 4}, {"succeeded": 4}, 0),
    ],
)
def test_a_job_wants_only_the_pods_that_it_still_has_to_run(
    spec: Json, status: Json, wanted: int
) -> None:
    assert parse_controller("Job", controller(spec, status)).wanted == wanted


@pytest.mark.parametrize("ending", ["Complete", "Failed", "FailureTarget", "SuccessCriteriaMet"])
@pytest.mark.parametrize(("status", "wanted"), [("True", 0), ("False", 2)])
def test_a_job_that_has_ended_wants_no_pods(ending: str, status: str, wanted: int) -> None:
    value = controller({"parallelism": 2}, {"conditions": [{"type": ending, "status": status}]})
    assert parse_controller("Job", value).wanted == wanted


@pytest.mark.parametrize(
    ("value", "field"),
    [
        ({"metadata": {}}, "spec"),
        (controller({"replicas": "3"}), "spec.replicas"),
        (controller({"replicas": True}), "spec.replicas"),
        (controller({"suspend": "true"}), "spec.suspend"),
        (controller({"selector": "app=web"}), "spec.selector"),
        (controller({}, {"readyReplicas": 1.5}), "status.readyReplicas"),
    ],
)
def test_an_invalid_field_is_named(value: Json, field: str) -> None:
    with pytest.raises(ShapeError, match=field):
        parse_controller("Deployment", value)
