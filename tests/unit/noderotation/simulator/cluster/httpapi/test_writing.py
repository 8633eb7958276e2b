"""Writes over HTTP."""

import pytest

from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.kinds import CONFIGMAPS, EVENTS, NODECLAIMS, NODES, PODS
from tests.support.simulator.cluster.httpapi.client import (
    CLAIM,
    JSON_PATCH,
    MERGE_PATCH,
    NODE,
    PODS_PATH,
    Client,
)
from tests.support.simulator.cluster.store.worlds import World, node, pod


def test_a_create_answers_with_what_is_stored(world: World, client: Client) -> None:
    bare = pod("a")
    del bare["metadata"]["namespace"]
    status, body = client.ask("POST", PODS_PATH, bare)
    assert (status, body) == (201, world.store.get(PODS, "shop", "a"))


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("POST", "/api/v1/namespaces/other/pods", pod("a")),
        ("POST", PODS_PATH, pod("a") | {"apiVersion": "v1", "kind": "Node"}),
        ("PUT", NODE, node("n2")),
        ("POST", PODS_PATH, ["a list"]),
        ("POST", PODS_PATH, "a text"),
    ],
)
def test_a_request_that_contradicts_itself_is_bad(
    world: World, client: Client, method: str, path: str, body: Obj
) -> None:
    status, answer = client.ask(method, path, body)
    assert (status, answer["reason"], world.store.revision) == (400, "BadRequest", 0)


def test_another_word_than_all_is_no_dry_run(world: World, client: Client) -> None:
    status, answer = client.ask("POST", f"{PODS_PATH}?dryRun=Some", pod("a"))
    assert (status, answer["reason"], world.store.revision) == (422, "Invalid", 0)


def test_an_update_of_a_custom_kind_must_name_a_version(world: World, client: Client) -> None:
    world.store.create(NODECLAIMS, node("c"))
    status, answer = client.ask("PUT", CLAIM, node("c", labels={"a": "b"}))
    assert (status, answer["details"]["causes"][0]["field"]) == (422, "metadata.resourceVersion")


def test_a_body_that_is_no_json_is_bad(client: Client) -> None:
    answer = client.session.post(client.url + PODS_PATH, data=b"{:", timeout=30)
    assert (answer.status_code, answer.json()["reason"]) == (400, "BadRequest")


def test_an_update_replaces_and_a_stale_one_is_a_conflict(world: World, client: Client) -> None:
    stored = world.store.create(NODES, node("n1"))
    status, body = client.ask("PUT", NODE, stored | {"spec": {"unschedulable": True}})
    assert (status, body["spec"]) == (200, {"unschedulable": True})
    status, body = client.ask("PUT", NODE, stored)
    assert (status, body["reason"], body["details"]) == (
        409,
        "Conflict",
        {"name": "n1", "kind": "nodes"},
    )


def test_a_status_is_written_through_its_subresource(world: World, client: Client) -> None:
    world.store.create(NODECLAIMS, node("c"))
    patch = {"status": {"nodeName": "n1"}, "metadata": {"labels": {"a": "b"}}}
    status, body = client.ask("PATCH", f"{CLAIM}/status", patch, MERGE_PATCH)
    assert (status, body["status"], body["metadata"].get("labels")) == (
        200,
        {"nodeName": "n1"},
        None,
    )


def test_a_json_patch_that_can_not_be_applied_is_a_bare_422(world: World, client: Client) -> None:
    world.store.create(NODES, node("n1"))
    test = [{"op": "test", "path": "/metadata/resourceVersion", "value": "0"}]
    assert client.ask("PATCH", NODE, test, JSON_PATCH) == (
        422,
        {
            "kind": "Status",
            "apiVersion": "v1",
            "metadata": {},
            "status": "Failure",
            "message": "the server rejected our request due to an error in our request",
            "reason": "Invalid",
            "details": {},
            "code": 422,
        },
    )


def test_a_server_side_apply_may_come_as_yaml(world: World, client: Client) -> None:
    answer = client.session.patch(
        client.url + "/api/v1/namespaces/shop/configmaps/cm?fieldManager=me",
        data=b"metadata: {name: cm, namespace: shop}\ndata: {a: b}\n",
        headers={"Content-Type": "application/apply-patch+yaml"},
        timeout=30,
    )
    assert answer.status_code == 201
    assert world.store.get(CONFIGMAPS, "shop", "cm")["data"] == {"a": "b"}


def test_a_patch_of_an_unknown_sort_is_not_understood(world: World, client: Client) -> None:
    world.store.create(NODES, node("n1"))
    status, body = client.ask("PATCH", NODE, {}, "application/json")
    assert (status, body["reason"]) == (415, "UnsupportedMediaType")


@pytest.mark.parametrize(
    ("method", "path"), [("POST", NODE), ("PUT", "/api/v1/nodes"), ("PATCH", "/api/v1/nodes")]
)
def test_a_verb_that_has_no_meaning_there_is_not_allowed(
    client: Client, method: str, path: str
) -> None:
    status, body = client.ask(method, path, {})
    assert (status, body["reason"]) == (405, "MethodNotAllowed")


def test_a_dry_run_answers_as_if_and_stores_nothing(world: World, client: Client) -> None:
    world.store.create(NODES, node("n1"))
    merge = {"spec": {"unschedulable": True}}
    answers = [
        client.ask("POST", "/api/v1/nodes?dryRun=All", node("n2")),
        client.ask("PUT", f"{NODE}?dryRun=All", node("n1") | merge),
        client.ask("PATCH", f"{NODE}?dryRun=All", merge, MERGE_PATCH),
        client.ask("DELETE", f"{NODE}?dryRun=All"),
        client.ask("DELETE", NODE, {"dryRun": ["All"]}),
    ]
    assert [status for status, _ in answers] == [201, 200, 200, 200, 200]
    assert world.store.revision == 1


def test_an_event_is_created_in_one_version_and_read_in_the_other(
    world: World, client: Client
) -> None:
    event = {
        "apiVersion": "events.k8s.io/v1",
        "kind": "Event",
        "metadata": {"generateName": "api."},
        "eventTime": "2026-11-01T12:00:00.000000Z",
        "reportingController": "noderotation.io/hooks",
        "reportingInstance": "hooks-1",
        "action": "Rotate",
        "reason": "RotationStarted",
        "type": "Normal",
        "note": "it starts",
        "regarding": {"kind": "NodePool", "name": "api"},
    }
    new = "/apis/events.k8s.io/v1/namespaces/default/events"
    status, made = client.ask("POST", new, event)
    assert (status, made["note"]) == (201, "it starts")
    old = "/api/v1/namespaces/default/events"
    (seen,) = client.get(f"{old}?fieldSelector=involvedObject.name%3Dapi")["items"]
    assert (seen["message"], seen["involvedObject"]["name"]) == ("it starts", "api")
    name = made["metadata"]["name"]
    status, counted = client.ask("PATCH", f"{new}/{name}", {"series": {"count": 2}}, MERGE_PATCH)
    assert (status, counted["note"], counted["series"]) == (200, "it starts", {"count": 2})
    assert client.names(f"{new}?fieldSelector=regarding.name%3Dapi") == [name]
    assert client.ask("DELETE", f"{new}/{name}")[0] == 200
    assert world.store.all(EVENTS) == []


# --- Subresources of others ---
