"""Deletes over HTTP."""

import pytest

from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODES, PODS
from tests.support.simulator.cluster.httpapi.client import CLAIM, NODE, PODS_PATH, Client
from tests.support.simulator.cluster.store.worlds import World, bound, node


def test_a_delete_of_what_goes_at_once_is_a_success(world: World, client: Client) -> None:
    uid = world.store.create(NODECLAIMS, node("c"))["metadata"]["uid"]
    assert client.ask("DELETE", CLAIM) == (
        200,
        {
            "kind": "Status",
            "apiVersion": "v1",
            "metadata": {},
            "status": "Success",
            "details": {
                "name": "c",
                "group": "karpenter.sh",
                "kind": "nodeclaims",
                "uid": uid,
            },
        },
    )
    assert client.ask("DELETE", CLAIM)[0] == 404


def test_a_delete_of_what_stays_answers_with_it(world: World, client: Client) -> None:
    world.store.create(NODECLAIMS, node("c", finalizers=["karpenter.sh/termination"]))
    status, body = client.ask("DELETE", CLAIM, {"propagationPolicy": "Background"})
    assert (status, body) == (200, world.store.get(NODECLAIMS, "", "c"))


def test_a_delete_of_a_pod_answers_with_it_and_keeps_its_grace(
    world: World, client: Client
) -> None:
    world.store.create(PODS, bound("a"))
    status, body = client.ask("DELETE", f"{PODS_PATH}/a", {"gracePeriodSeconds": 7})
    assert (status, body["metadata"]["deletionGracePeriodSeconds"]) == (200, 7)
    status, body = client.ask("DELETE", f"{PODS_PATH}/a?gracePeriodSeconds=0")
    assert (status, body["kind"], world.store.all(PODS)) == (200, "Pod", [])


@pytest.mark.parametrize("stale", [{"uid": "other"}, {"resourceVersion": "9"}])
def test_a_delete_under_a_condition_that_does_not_hold_is_a_conflict(
    world: World, client: Client, stale: dict[str, str]
) -> None:
    world.store.create(NODECLAIMS, node("c"))
    status, body = client.ask("DELETE", CLAIM, {"preconditions": stale})
    assert (status, body["reason"], body["details"]["name"]) == (409, "Conflict", "c")


@pytest.mark.parametrize(
    ("body", "query", "finalizers"),
    [
        ({"propagationPolicy": "Foreground"}, "", ["foregroundDeletion"]),
        ({}, "?propagationPolicy=Foreground", ["foregroundDeletion"]),
    ],
)
def test_a_delete_may_wait_for_what_is_owned(
    world: World, client: Client, body: Obj, query: str, finalizers: list[str]
) -> None:
    world.store.create(NODES, node("n1"))
    status, left = client.ask("DELETE", NODE + query, body)
    assert (status, left["metadata"]["finalizers"]) == (200, finalizers)
    assert client.ask("DELETE", NODE, {"propagationPolicy": "Background"})[0] == 200
    assert world.store.find(NODES, "", "n1") is None


def test_a_delete_in_an_unknown_way_is_invalid(world: World, client: Client) -> None:
    world.store.create(NODES, node("n1"))
    status, body = client.ask("DELETE", NODE, {"propagationPolicy": "Sideways"})
    assert (status, body["message"]) == (
        422,
        (
            'DeleteOptions.meta.k8s.io "" is invalid: propagationPolicy: Unsupported value: '
            '"Sideways": supported values: "Foreground", "Background", "nil"'
        ),
    )
