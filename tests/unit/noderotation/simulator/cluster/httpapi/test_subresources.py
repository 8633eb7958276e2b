"""Subresources over HTTP: bindings, evictions, and whatever somebody answers for."""

import requests

from noderotation.simulator.cluster.httpapi import ApiServer, SubresourceCall, evictions
from noderotation.simulator.cluster.httpapi.bodies import success
from noderotation.simulator.cluster.httpapi.httpserver import Answer
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.apierrors import RefusedError
from noderotation.simulator.cluster.store.kinds import PODS
from tests.support.simulator.cluster.httpapi.client import PODS_PATH, Client
from tests.support.simulator.cluster.store.worlds import World, pod


def test_a_pod_is_bound_through_its_subresource(world: World, client: Client) -> None:
    world.store.create(PODS, pod("a"))
    to_n1 = {"target": {"kind": "Node", "name": "n1"}}
    path = f"{PODS_PATH}/a/binding"
    assert client.ask("POST", f"{path}?dryRun=All", to_n1)[0] == 201
    assert client.ask("POST", path, to_n1) == (
        201,
        {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201},
    )
    assert client.ask("POST", path, to_n1)[0] == 409
    stored = world.store.get(PODS, "shop", "a")
    assert (stored["spec"]["nodeName"], stored["metadata"]["generation"]) == ("n1", 1)
    assert stored["status"]["conditions"] == [
        {
            "type": "PodScheduled",
            "status": "True",
            "lastProbeTime": None,
            "lastTransitionTime": "2026-11-01T12:00:00Z",
        }
    ]
    assert world.store.revision == 2


class Evictions:
    """Remembers what is to be evicted, and refuses when it is told to."""

    def __init__(self) -> None:
        self.asked: list[tuple[object, ...]] = []
        self.refusal: RefusedError | None = None

    def __call__(
        self, namespace: str, name: str, *, uid: str, grace_seconds: int | None, dry_run: bool
    ) -> None:
        self.asked.append((namespace, name, uid, grace_seconds, dry_run))
        if self.refusal is not None:
            raise self.refusal


def eviction(**options: object) -> Obj:
    return {"metadata": {"name": "a", "namespace": "shop"}, "deleteOptions": options}


def test_evictions_go_to_whoever_evicts(world: World) -> None:
    evict = Evictions()
    with (
        ApiServer(world.store, subresources={("pods", "eviction"): evictions(evict)}) as api_server,
        Client(api_server.url) as client,
    ):
        path = f"{PODS_PATH}/a/eviction"
        done = client.ask("POST", path, eviction(preconditions={"uid": "u"}, gracePeriodSeconds=3))
        client.ask("POST", path, eviction(dryRun=["All"]))
        client.ask("POST", f"{path}?dryRun=All", eviction())
        evict.refusal = RefusedError(
            429, "TooManyRequests", "Cannot evict pod", {"retryAfterSeconds": 10}
        )
        refused = client.send("POST", path, eviction())
        assert client.ask("POST", f"{PODS_PATH}/b/eviction", eviction())[0] == 400
        assert [call.resource for call in api_server.calls] == ["pods/eviction"] * 5
    assert (done[0], done[1]["status"]) == (201, "Success")
    assert evict.asked == [
        ("shop", "a", "u", 3, False),
        ("shop", "a", "", None, True),
        ("shop", "a", "", None, True),
        ("shop", "a", "", None, False),
    ]
    assert (refused.status_code, refused.headers["Retry-After"]) == (429, "10")


def test_any_subresource_can_be_answered_for(world: World) -> None:
    seen: list[SubresourceCall] = []

    def answer(call: SubresourceCall) -> Answer:
        seen.append(call)
        return success()

    subresources = {("deployments", "scale"): answer}
    with (
        ApiServer(world.store, subresources=subresources) as api_server,
        Client(api_server.url) as client,
    ):
        path = "/apis/apps/v1/namespaces/shop/deployments/web/scale"
        client.ask("PUT", path, {"spec": {"replicas": 2}})
    assert seen == [
        SubresourceCall(
            "update",
            "shop",
            "web",
            {"spec": {"replicas": 2}},
            dry_run=False,
            user_agent=f"python-requests/{requests.__version__}",
        )
    ]
