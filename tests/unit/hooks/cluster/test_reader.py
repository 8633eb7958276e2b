"""Live reads become values of the rotation's vocabulary, or an error that names the object."""

import time
from datetime import UTC, datetime
from typing import Any

import pytest

from hooks.cluster.connection import Connection
from hooks.cluster.errors import MalformedObject, Unavailable
from hooks.cluster.reader import ApiReader
from hooks.cluster.verbs import ApiClient
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.pods import Budget, Controller
from hooks.rotation.model.reader import ListTooLongError, Reader, ReadError, ReadTimeoutError
from hooks.rotation.model.selectors import Requirement, Selector
from tests.support.api.standin import LONG, Reply, StandIn, status_of

POOLS = "/apis/karpenter.sh/v1/nodepools"
CLAIMS = "/apis/karpenter.sh/v1/nodeclaims"
NODES = "/api/v1/nodes"
PODS = "/api/v1/pods"
BUDGETS = "/apis/policy/v1/poddisruptionbudgets"
OURS = "/api/v1/namespaces/node-rotation-system/pods"
WEB = Selector((("app", "web"),))


@pytest.fixture
def reader(connection: Connection) -> Reader:
    return ApiReader(ApiClient(connection), "node-rotation-system")


def thing(name: str, **metadata: object) -> dict[str, Any]:
    return {"metadata": {"name": name, "creationTimestamp": "2026-11-01T00:00:00Z", **metadata}}


def test_what_is_there_is_read(server: StandIn, reader: Reader) -> None:
    server.put(POOLS, thing("api", annotations={"noderotation.io/active-rotation": "api-1"}))
    server.put(CLAIMS, thing("api-1", annotations={"noderotation.io/state": "draining"}))
    server.put(NODES, {**thing("n1"), "spec": {"unschedulable": True}})
    server.put(PODS, {**thing("p1", namespace="x"), "spec": {"nodeName": "n1"}})
    server.put(OURS, {**thing("noderotation-surge-api-1"), "status": {"phase": "Running"}})
    pool, claim, node = reader.pool("api"), reader.claim("api-1"), reader.node("n1")
    pod = reader.placeholder("noderotation-surge-api-1")
    assert pool is not None
    assert pool.lanes[0].anchor == "api-1"
    assert claim is not None
    assert (claim.state, claim.uid, claim.resource_version) == (
        ClaimState.DRAINING,
        "uid-api-1",
        server.objects[f"{CLAIMS}/api-1"]["metadata"]["resourceVersion"],
    )
    assert node is not None
    assert node.unschedulable
    assert pod is not None
    assert pod.phase == "Running"
    assert [(pod.namespace, pod.name, pod.node_name) for pod in reader.pods_on("n1")] == [
        ("x", "p1", "n1")
    ]


def test_budgets_are_read(server: StandIn, reader: Reader) -> None:
    assert reader.budgets("x") == ()
    server.put(BUDGETS, {**thing("web", namespace="x"), "status": {"disruptionsAllowed": 2}})
    server.put(BUDGETS, thing("db", namespace="y"))
    created = datetime(2026, 11, 1, tzinfo=UTC)
    assert reader.budgets("x") == (Budget("web", "x", allowed=2, created=created, written=created),)


def test_a_right_that_is_missing_is_no_answer(server: StandIn, reader: Reader) -> None:
    # So the line of a stuck drain says that much, under a ClusterRole from before that right.
    server.rules.append(lambda _: status_of(403, "Forbidden"))
    with pytest.raises(ReadError):
        reader.budgets("x")


@pytest.mark.long
def test_what_is_only_told_takes_a_moment_at_most(server: StandIn, reader: Reader) -> None:
    server.rules.append(lambda _: Reply(200, {"items": []}, wait=LONG))
    begun = time.monotonic()
    brief = reader.briefly()
    with pytest.raises(Unavailable):
        brief.budgets("x")
    with pytest.raises(ReadTimeoutError):
        brief.pods_on("n1")
    assert time.monotonic() - begun > 1.5
    assert not server.was_waited_for
    # The moment is one for all: after it nothing is sent.
    assert [seen.path for seen in server.seen] == [
        "/apis/policy/v1/namespaces/x/poddisruptionbudgets"
    ]


def test_what_is_not_there_is_none(reader: Reader) -> None:
    assert (reader.pool("a"), reader.claim("a"), reader.node("a"), reader.placeholder("a")) == (
        None,
        None,
        None,
        None,
    )
    assert reader.pods_on("a") == ()


def test_nothing_is_kept(server: StandIn, reader: Reader) -> None:
    server.put(NODES, thing("n1"))
    assert reader.node("n1") is not None
    server.objects.clear()
    assert reader.node("n1") is None


def test_an_object_of_another_shape_is_named(server: StandIn, reader: Reader) -> None:
    server.rules.append(lambda _: Reply(200, {"metadata": {"name": 7}}))
    for read, what in (
        (reader.pool, "NodePool x"),
        (reader.claim, "NodeClaim x"),
        (reader.node, "Node x"),
        (reader.placeholder, "Pod x"),
    ):
        with pytest.raises(
            MalformedObject,
            match=f"^{what} has a field that noderotation cannot parse: metadata",
        ):
            read("x")
    server.rules[:] = [lambda _: Reply(200, {"items": [{"metadata": {"name": 7}}]})]
    with pytest.raises(
        MalformedObject,
        match=r"^a Pod on Node n1 has a field that noderotation cannot parse: metadata",
    ):
        reader.pods_on("n1")
    with pytest.raises(
        MalformedObject,
        match=r"^a PodDisruptionBudget has a field that noderotation cannot parse: metadata",
    ):
        reader.budgets("x")


def test_a_cluster_that_is_away_is_an_error(server: StandIn, reader: Reader) -> None:
    server.rules.append(lambda _: Reply(503, b"no"))
    with pytest.raises(Unavailable):
        reader.claim("x")


def test_no_more_nodes_are_requested_than_the_limit(server: StandIn, reader: Reader) -> None:
    server.put(NODES, *(thing(f"n{number}", labels={"app": "web"}) for number in range(10)))
    assert len(reader.some_nodes(WEB, 3)) == 3
    assert [seen.query for seen in server.seen] == [{"labelSelector": "app=web", "limit": "3"}]


@pytest.mark.parametrize(
    ("kind", "collection", "wanted"),
    [
        ("Deployment", "/apis/apps/v1/namespaces/x/deployments", 3),
        ("ReplicaSet", "/apis/apps/v1/namespaces/x/replicasets", 3),
        ("StatefulSet", "/apis/apps/v1/namespaces/x/statefulsets", 3),
        ("Job", "/apis/batch/v1/namespaces/x/jobs", 2),
    ],
)
def test_a_controller_is_read_by_its_kind_and_name(
    server: StandIn, reader: Reader, kind: str, collection: str, wanted: int
) -> None:
    assert reader.controller("x", kind, "web") is None
    spec = {"selector": {"matchLabels": {"app": "web"}}, "replicas": 3, "parallelism": 2}
    server.put(collection, {**thing("web", namespace="x"), "spec": spec})
    assert reader.controller("x", kind, "web") == Controller(
        selector=WEB, wanted=wanted, first_ordinal=0 if kind == "StatefulSet" else None
    )
    assert reader.controller("y", kind, "web") is None


def test_a_custom_controller_is_not_requested(server: StandIn, reader: Reader) -> None:
    assert reader.controller("x", "Rollout", "web") is None
    assert server.seen == []


def test_an_invalid_controller_is_named(server: StandIn, reader: Reader) -> None:
    server.rules.append(lambda _: Reply(200, {**thing("web"), "spec": {"replicas": "3"}}))
    with pytest.raises(MalformedObject, match=r"^StatefulSet web .*spec\.replicas"):
        reader.controller("x", "StatefulSet", "web")


def test_a_forbidden_controller_does_not_count_as_deleted(server: StandIn, reader: Reader) -> None:
    server.rules.append(lambda _: status_of(403, "Forbidden"))
    with pytest.raises(ReadError):
        reader.controller("x", "Deployment", "web")


def test_a_daemon_set_is_read_as_the_pod_that_it_creates(server: StandIn, reader: Reader) -> None:
    assert reader.daemon_set("x", "cni") is None
    template = {"spec": {"nodeSelector": {"gpu": "true"}, "containers": [{"name": "cni"}]}}
    daemon_set = {**thing("cni", namespace="x"), "spec": {"template": template}}
    server.put("/apis/apps/v1/namespaces/x/daemonsets", daemon_set)
    pod = reader.daemon_set("x", "cni")
    assert pod is not None
    assert pod.node_selector == {"gpu": "true"}


def labelled_pod(key: str, phase: str = "Running", **labels: str) -> dict[str, Any]:
    namespace, name = key.split("/")
    return {**thing(name, namespace=namespace, labels=labels), "status": {"phase": phase}}


def test_the_api_server_selects_the_active_pods(server: StandIn, reader: Reader) -> None:
    server.put(
        PODS,
        labelled_pod("x/running", app="web"),
        labelled_pod("x/pending", "Pending", app="web"),
        labelled_pod("x/succeeded", "Succeeded", app="web"),
        labelled_pod("x/failed", "Failed", app="web"),
        labelled_pod("x/db", app="db"),
        labelled_pod("y/elsewhere", app="web"),
    )
    assert [pod.name for pod in reader.active_pods("x", WEB)] == ["running", "pending"]
    (request,) = server.seen
    assert request.path == "/api/v1/namespaces/x/pods"
    assert request.query["labelSelector"] == "app=web"
    everywhere = reader.active_pods(None, WEB)
    assert [pod.name for pod in everywhere] == ["running", "pending", "elsewhere"]


@pytest.mark.parametrize(
    ("expression", "sent", "selected"),
    [
        (Requirement("tier", "In", ("gold", "silver")), "tier in (gold,silver)", ["gold"]),
        (Requirement("tier", "NotIn", ("gold",)), "tier notin (gold)", ["tin", "none"]),
        (Requirement("tier", "Exists"), "tier", ["gold", "tin"]),
        (Requirement("tier", "DoesNotExist"), "!tier", ["none"]),
        # The query cannot express an invalid operator, so the reader filters the result itself.
        (Requirement("tier", "Gt", ("1",)), None, []),
    ],
)
def test_match_expressions_are_sent_as_a_label_selector(
    server: StandIn, reader: Reader, expression: Requirement, sent: str | None, selected: list[str]
) -> None:
    tiers = (labelled_pod(f"x/{tier}", tier=tier) for tier in ("gold", "tin"))
    server.put(PODS, *tiers, labelled_pod("x/none"))
    pods = reader.active_pods("x", Selector(match_expressions=(expression,)))
    assert [pod.name for pod in pods] == selected
    assert [seen.query.get("labelSelector") for seen in server.seen] == [sent]


def test_no_more_active_pods_are_requested_than_the_limit(server: StandIn, reader: Reader) -> None:
    server.put(PODS, *(labelled_pod(f"x/web-{number}", app="web") for number in range(10)))
    with pytest.raises(ListTooLongError, match=r"too many pods to list \(3 or more\)"):
        reader.active_pods("x", WEB, 3)
    assert [seen.query["limit"] for seen in server.seen] == ["3"]
    assert len(reader.active_pods("x", WEB, 11)) == 10


def test_the_pods_of_a_namespace_are_listed_under_its_path(server: StandIn, reader: Reader) -> None:
    server.put(PODS, labelled_pod("x/here"), labelled_pod("y/elsewhere"))
    assert [pod.name for pod in reader.pods_in("x", Selector())] == ["here"]
    assert [seen.path for seen in server.seen] == ["/api/v1/namespaces/x/pods"]


def test_a_node_without_a_name_does_not_exist_and_has_no_pods(
    server: StandIn, reader: Reader
) -> None:
    server.put(NODES, thing("n1"))
    server.put(OURS, thing("unscheduled", namespace="node-rotation-system"))
    assert (reader.node(""), reader.pods_on("")) == (None, ())
    assert server.seen == []
