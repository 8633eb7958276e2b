"""Each call to the API server is counted once, by what came of it."""

import math
from dataclasses import replace

import pytest

from hooks import names
from hooks.cluster import errors, resources
from hooks.cluster.connection import Connection
from hooks.cluster.drain import DrainApiClient
from hooks.cluster.resources import PODDISRUPTIONBUDGETS, PODS
from hooks.cluster.verbs import ApiClient
from hooks.telemetry.calls import count_calls
from hooks.telemetry.metrics import Metrics
from tests.support.api.live import Json
from tests.support.api.standin import LONG, StandIn
from tests.support.api.things import EVENT
from tests.support.objects.scene import running
from tests.support.objects.singleton import cluster, deployment, evicted, replica_set
from tests.support.objects.world import uid_of
from tests.support.servers.samples import samples

STORED = (
    resources.NODEPOOLS,
    resources.NODECLAIMS,
    resources.NODES,
    resources.PODS,
    resources.REPLICASETS,
    resources.DEPLOYMENTS,
)


@pytest.fixture
def metrics() -> Metrics:
    return Metrics()


@pytest.fixture
def api(connection: Connection, metrics: Metrics) -> ApiClient:
    return ApiClient(count_calls(connection, metrics)).within(math.inf).briefly(LONG)


@pytest.fixture
def drain_api(api: ApiClient) -> DrainApiClient:
    return DrainApiClient(api.connection)


def store(server: StandIn, objects: Json) -> None:
    for kind in STORED:
        for one in objects.get(kind.plural, {}).values():
            server.put(kind.collection_path(one["metadata"].get("namespace")), one)


def test_every_verb_is_counted_by_its_resource(
    server: StandIn, api: ApiClient, metrics: Metrics
) -> None:
    store(server, running().live())
    pod = next(iter(running().live()["pods"]))
    assert api.get_nodepool("api") is not None
    assert api.get_nodeclaim("old") is not None
    assert api.get_node("node-old") is not None
    assert api.get_pod(*pod.split("/")) is not None
    assert len(api.list_pods_on("node-old")) == 2
    assert list(api.list_all(PODDISRUPTIONBUDGETS)) == []
    claim = api.patch_nodeclaim("old", [])
    api.patch_node("node-old", [])
    version = claim["metadata"]["resourceVersion"]
    api.delete_nodeclaim("old", uid=uid_of("old"), resource_version=version)
    assert [api.create_event("default", EVENT), api.create_event("default", EVENT)] == [True, False]
    assert samples(metrics, "noderotation_api_calls_total") == {
        ("get", "nodepools", "ok"): 1,
        ("get", "nodeclaims", "ok"): 1,
        ("get", "nodes", "ok"): 1,
        ("get", "pods", "ok"): 1,
        ("list", "pods", "ok"): 1,
        ("list", "poddisruptionbudgets", "ok"): 1,
        ("patch", "nodeclaims", "ok"): 1,
        ("patch", "nodes", "ok"): 1,
        ("delete", "nodeclaims", "ok"): 1,
        ("create", "events", "ok"): 1,
        ("create", "events", "alreadyExists"): 1,
    }


def test_the_namespace_and_the_selectors_of_a_list_are_passed_on(
    server: StandIn, api: ApiClient, metrics: Metrics
) -> None:
    store(server, running().live())
    (placeholder,) = api.list_all(PODS, namespace=names.NAMESPACE)
    assert list(api.list_all(PODS, labels=names.SURGE_FOR)) == [placeholder]
    assert list(api.list_all(PODS, "spec.nodeName=node-new", labels=names.SURGE_FOR)) == [
        placeholder
    ]
    assert list(api.list_all(PODS, "spec.nodeName=node-old", labels=names.SURGE_FOR)) == []
    assert samples(metrics, "noderotation_api_calls_total") == {("list", "pods", "ok"): 4}


def test_an_object_that_is_not_there_is_an_answer(api: ApiClient, metrics: Metrics) -> None:
    assert api.get_node("node-old") is None
    assert samples(metrics, "noderotation_api_calls_total") == {("get", "nodes", "notFound"): 1}


@pytest.mark.parametrize(
    ("error", "result"),
    [
        (errors.NotFound("x"), "notFound"),
        (errors.Conflict("x"), "conflict"),
        (errors.AlreadyExists("x"), "alreadyExists"),
        (errors.NotServed("x"), "notServed"),
        (errors.Refused(403, "x"), "refused"),
        (errors.OutOfTime("x"), "outOfTime"),
        (errors.Unavailable("x"), "unavailable"),
    ],
)
def test_an_error_is_counted_and_passed_on(
    api: ApiClient, metrics: Metrics, error: errors.ClusterError, result: str
) -> None:
    def fail() -> str:
        raise error

    api = ApiClient(replace(api.connection, authorization=fail))
    with pytest.raises(type(error)):
        api.patch_node("node-old", [])
    assert samples(metrics, "noderotation_api_calls_total") == {("patch", "nodes", result): 1}


def test_every_verb_of_the_drain_is_counted_by_its_resource(
    server: StandIn, drain_api: DrainApiClient, metrics: Metrics
) -> None:
    store(server, cluster(evicted(), replica_set(), deployment()))
    assert drain_api.get_pod("default", "single-6d6cd94fd5-sjv82") is not None
    assert drain_api.get_replicaset("default", "single-6d6cd94fd5") is not None
    assert drain_api.get_deployment("default", "single") is not None
    assert drain_api.get_deployment("default", "gone") is None
    drain_api.patch_deployment("default", "single", [])
    assert [drain_api.create_event("default", EVENT), drain_api.create_event("default", EVENT)] == [
        True,
        False,
    ]
    assert samples(metrics, "noderotation_api_calls_total") == {
        ("get", "pods", "ok"): 1,
        ("get", "replicasets", "ok"): 1,
        ("get", "deployments", "ok"): 1,
        ("get", "deployments", "notFound"): 1,
        ("patch", "deployments", "ok"): 1,
        ("create", "events", "ok"): 1,
        ("create", "events", "alreadyExists"): 1,
    }


def test_a_patch_that_was_lost_is_a_conflict(
    server: StandIn, drain_api: DrainApiClient, metrics: Metrics
) -> None:
    store(server, cluster(deployment()))
    stale: list[Json] = [{"op": "test", "path": "/metadata/resourceVersion", "value": "old"}]
    with pytest.raises(errors.Conflict):
        drain_api.patch_deployment("default", "single", stale)
    assert samples(metrics, "noderotation_api_calls_total") == {
        ("patch", "deployments", "conflict"): 1
    }
