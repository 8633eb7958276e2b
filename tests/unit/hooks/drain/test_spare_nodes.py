"""Tests the annotation that keeps Karpenter from provisioning a node for a Pod that a rollout replaces."""

import json
import math
from datetime import datetime

import pytest

from hooks import names
from hooks.admission.eviction import EvictionReview
from hooks.cluster.errors import ClusterError, Conflict, OutOfTime
from hooks.protocol import core
from tests.support.api.live import DEPLOYMENT, NODE, POD, REPLICASET, Json, Live
from tests.support.drain.webhook import SETTINGS
from tests.support.objects.singleton import OLD_POD, deployment, evicted, replica_set, review

NOW = "2026-11-29T20:01:00Z"
"""The Pod started 78 seconds before."""
KEY = f"default/{OLD_POD}"
OWNER = {"apiVersion": "karpenter.sh/v1", "kind": "NodeClaim", "name": "old", "uid": "1"}
ROTATED = {
    "name": "kwok-1",
    "deletionTimestamp": NOW,
    "ownerReferences": [OWNER],
    "annotations": {names.SURGE_FOR: "old"},
}


def cluster(pod: Json, timeout: str = "10m", **node_metadata: object) -> Live:
    return Live(
        {
            POD: {KEY: pod},
            REPLICASET: {"default/single-6d6cd94fd5": replica_set()},
            DEPLOYMENT: {"default/single": deployment({names.DRAIN_ROLLOUT_TIMEOUT: timeout})},
            NODE: {"kwok-1": {"metadata": ROTATED | node_metadata}},
        }
    )


def pod_after_denial(live: Live) -> Json:
    webhook = EvictionReview(SETTINGS, lambda _: live.api, lambda: datetime.fromisoformat(NOW))
    answer = json.loads(webhook(json.dumps(review()).encode(), deadline=math.inf))
    assert answer["response"]["status"]["code"] == 429
    return live.objects[POD][KEY]


@pytest.mark.parametrize(("timeout", "value"), [("10m", "138s"), ("30s", "108s")])
def test_the_protection_ends_after_a_minute_or_at_the_timeout(timeout: str, value: str) -> None:
    pod = pod_after_denial(cluster(evicted(), timeout))
    assert pod["metadata"]["annotations"][names.DO_NOT_DISRUPT] == value


@pytest.mark.parametrize("value", ["true", "720h"])
def test_a_rotation_takes_only_a_users_value_for_a_blocker(value: str) -> None:
    pod = pod_after_denial(cluster(evicted()))
    assert core.parse_pod(pod).do_not_disrupt is None
    pod["metadata"]["annotations"][names.DO_NOT_DISRUPT] = value
    assert core.parse_pod(pod).do_not_disrupt == value


@pytest.mark.parametrize(
    "node",
    [
        pytest.param({"labels": {names.CAPACITY_TYPE_LABEL: "spot"}}, id="spot"),
        pytest.param({"deletionTimestamp": None}, id="the rotation can still be rolled back"),
        pytest.param({"annotations": {}}, id="no rotation"),
        pytest.param({"annotations": {names.SURGE_FOR: "other"}}, id="a successor"),
    ],
)
def test_pods_on_other_nodes_are_left_alone(node: Json) -> None:
    assert pod_after_denial(cluster(evicted(), **node)) == evicted()


@pytest.mark.parametrize(
    "change", [{"metadata__annotations": {names.DO_NOT_DISRUPT: "1m"}}, {"status__startTime": None}]
)
def test_a_pod_with_its_own_value_or_no_start_time_is_left_alone(change: Json) -> None:
    assert pod_after_denial(cluster(evicted(**change))) == evicted(**change)


@pytest.mark.parametrize("error", [ClusterError, Conflict, OutOfTime])
def test_the_eviction_is_still_delayed_if_the_patch_fails(error: type[ClusterError]) -> None:
    def fail(verb: str, name: str) -> None:
        if verb == f"patch {POD}":
            raise error(name)

    live = cluster(evicted())
    live.fault = fail
    assert pod_after_denial(live) == evicted()
    assert {"patch": f"{POD}/{KEY}", "raises": error.__name__} in live.calls
