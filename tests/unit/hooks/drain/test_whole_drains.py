"""Webhook and sync hook together, by their bytes, where a rollout alone isn't the right answer."""

import copy
import json
import math
from datetime import timedelta

import pytest

from hooks import names
from hooks.admission.eviction import EvictionReview
from hooks.cluster.errors import ClusterError, Conflict
from hooks.sync.deployment import DeploymentSync
from tests.support.api.live import DEPLOYMENT, NODE, Client, Json, Live
from tests.support.drain.webhook import NOW, SETTINGS
from tests.support.objects.singleton import (
    NEW_POD,
    OLD_UID,
    TRACKED,
    cluster,
    deployment,
    evicted,
    replica_set,
    review,
    rolling,
    sync_request,
)

ROLLED = {"restarted-at": TRACKED, "rolled-for": TRACKED, "last-pod-uid": OLD_UID}
CORDONED: Json = {"unschedulable": True}
EVERY_TAINT = [{"operator": "Exists"}]
HOST = evicted()["spec"]["nodeName"]


class Drain:
    """Both servers, and a spot Node with the Pods on it."""

    def __init__(self, *things: Json, node: Json = CORDONED) -> None:
        self.live, self.now = Live(cluster(replica_set(), *things)), NOW
        meta = {"name": HOST, "uid": "node-1", "labels": {names.CAPACITY_TYPE_LABEL: "spot"}}
        self.live.objects[NODE][HOST] = {"metadata": meta, "spec": node}
        self.webhook = EvictionReview(SETTINGS, self.live.within, lambda: self.now)
        self.hook = DeploymentSync(SETTINGS, self.live.within, lambda: self.now)

    @property
    def deployment(self) -> Json:
        return self.live.objects[DEPLOYMENT]["default/single"]

    def allows(self) -> bool:
        answer = self.webhook(json.dumps(review()).encode(), deadline=math.inf)
        return bool(json.loads(answer)["response"]["allowed"])

    def sync(self) -> None:
        self.now += timedelta(seconds=1)
        answer = self.hook(json.dumps(sync_request(self.deployment)).encode(), deadline=math.inf)
        meta = self.deployment["metadata"]
        marks = meta["annotations"] | json.loads(answer).get("annotations", {})
        meta["annotations"] = {key: text for key, text in marks.items() if text is not None}

    def observe(self) -> None:
        self.deployment["status"]["observedGeneration"] = self.deployment["metadata"]["generation"]

    def told(self) -> list[str]:
        return [event["reason"] for event in self.live.events.values()]


def tainted(key: str) -> Json:
    return {"taints": [{"key": key, "effect": "NoSchedule"}]}


@pytest.mark.parametrize(
    ("pods", "node", "event"),
    [
        ([evicted()], CORDONED, names.DRAIN_REVERTED),
        (
            [evicted(metadata__deletionTimestamp=TRACKED), evicted(NEW_POD)],
            {},
            names.DRAIN_COMPLETED,
        ),
        ([evicted(NEW_POD)], CORDONED, names.DRAIN_COMPLETED),
        ([evicted(NEW_POD, spec__tolerations=EVERY_TAINT)], {}, names.DRAIN_COMPLETED),
        ([evicted(NEW_POD, spec__tolerations=EVERY_TAINT)], CORDONED, names.DRAIN_MISPLACED),
    ],
)
def test_the_pod_that_is_left_tells_how_it_ended(pods: list[Json], node: Json, event: str) -> None:
    drain = Drain(deployment(ROLLED), *pods, node=node)
    drain.sync()
    assert drain.told() == [event]
    assert names.DRAIN_RESTARTED_AT not in drain.deployment["metadata"]["annotations"]


@pytest.mark.parametrize("marks", [ROLLED, {}, {**ROLLED, names.REVISION: "unknown"}])
def test_the_old_pod_waits_until_its_successor_is_available(marks: dict[str, str]) -> None:
    drain = Drain(rolling(marks, ready=2, spec__minReadySeconds=60), evicted())
    drain.deployment["status"]["availableReplicas"] = 1
    assert not drain.allows()
    drain.deployment["status"]["availableReplicas"] = 2
    assert drain.allows()


@pytest.mark.parametrize(
    ("toleration", "node", "warned"),
    [
        ({"operator": "Exists"}, CORDONED, True),
        ({"operator": "Exists", "effect": "NoSchedule"}, tainted(names.DISRUPTED_TAINT), True),
        ({"key": names.REBOOTING_TAINT}, tainted(names.REBOOTING_TAINT), True),
        ({"key": "node.kubernetes.io/unschedulable"}, CORDONED, True),
        ({"key": "node.kubernetes.io/unschedulable"}, CORDONED | tainted("other"), False),
        ({"operator": "Exists", "effect": "NoExecute"}, CORDONED, False),
        ({"operator": "Exists"}, {}, False),
    ],
)
def test_a_successor_that_may_stay_is_told_of_before(
    toleration: Json, node: Json, *, warned: bool
) -> None:
    drain = Drain(deployment(), evicted(spec__tolerations=[toleration]), node=node)
    assert not drain.allows()
    assert (names.DRAIN_NODE_TOLERATED in drain.told()) is warned


def test_so_is_one_that_names_its_node() -> None:
    drain = Drain(deployment(spec__template__spec__nodeName=HOST), evicted())
    assert not drain.allows()
    assert list(drain.live.events.values())[-1]["note"].endswith(
        "spec.nodeName from the Deployment."
    )


@pytest.mark.parametrize(
    "key", ["aws-node-termination-handler/spot-itn", "cloud.google.com/impending-node-termination"]
)
def test_nothing_is_held_on_a_node_with_the_taint_of_an_interruption(key: str) -> None:
    drain = Drain(deployment(), evicted(), node=tainted(key))
    assert drain.allows()
    assert (drain.told(), drain.deployment) == ([names.DRAIN_IMPOSSIBLE], deployment())


def test_a_spot_node_is_like_any_other_until_it_is_interrupted() -> None:
    drain = Drain(deployment(), evicted(), node=tainted(names.DISRUPTED_TAINT))
    for uid in ("a-namesake", "node-1"):
        assert not drain.allows()
        drain.live.objects["events"][f"default/{uid}"] = {
            "metadata": {"name": uid, "namespace": "default"},
            "involvedObject": {"kind": "Node", "name": HOST, "uid": uid},
            "reason": "SpotInterrupted",
        }
    assert drain.allows()


@pytest.mark.parametrize("verb", ["get nodes", "list events"])
def test_a_pod_is_protected_whose_node_can_not_be_read(verb: str) -> None:
    def fails(called: str, _name: str) -> None:
        if called == verb:
            raise ClusterError("no answer")

    drain = Drain(deployment(), evicted())
    drain.live.fault = fails
    assert not drain.allows()


@pytest.mark.parametrize("minutes", [0, 20])
@pytest.mark.parametrize(
    "change", [{"replicas": 0}, {"paused": True}, {"strategy": {"type": "Recreate"}}]
)
def test_a_request_that_ended_before_it_rolled_is_not_held_against_the_pod(
    change: Json, minutes: int
) -> None:
    drain = Drain(deployment(), evicted())
    assert not drain.allows()
    drain.deployment["spec"] |= change
    drain.sync()
    assert names.DRAIN_LAST_POD_UID not in drain.deployment["metadata"]["annotations"]
    drain.deployment["spec"] = deployment()["spec"]
    drain.now += timedelta(minutes=minutes)
    assert [drain.allows(), drain.allows()] == [False, False]
    # A timeout is final, also where nothing was rolled: the drain would never end otherwise.
    drain.now += SETTINGS.rollout_timeout
    drain.sync()
    assert drain.allows()


def test_a_second_patch_that_is_lost_to_another_review_lets_no_pod_go(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    drain = Drain(deployment(), evicted())
    winners = [deployment(), deployment(ROLLED)]

    def loses(*_: object) -> None:
        drain.deployment.update(winners.pop(0))
        raise Conflict("another resourceVersion")

    monkeypatch.setattr(Client, "patch_deployment", loses)
    assert (drain.allows(), winners) == (False, [])


def test_a_rollout_was_taken_back_also_when_the_old_pod_is_evicted_already() -> None:
    drain = Drain(deployment(ROLLED), evicted(metadata__deletionTimestamp=TRACKED))
    drain.sync()
    assert drain.told() == [names.DRAIN_REVERTED]


@pytest.mark.parametrize("has_rolled", [False, True])
@pytest.mark.parametrize("replicas", [2, 8])
def test_a_delay_lasts_through_a_scale_up_until_another_pod_is_available(
    replicas: int, *, has_rolled: bool
) -> None:
    drain = Drain(deployment(spec__strategy={}, spec__minReadySeconds=60), evicted())
    assert not drain.allows()
    if has_rolled:
        drain.observe()
        drain.sync()
    template = copy.deepcopy(drain.deployment["spec"]["template"])
    assert ("annotations" in template["metadata"]) is has_rolled
    drain.deployment["spec"]["replicas"] = replicas
    for ready in (1, 2):
        drain.deployment["status"] |= {
            "replicas": replicas,
            "updatedReplicas": replicas,
            "readyReplicas": ready,
            "availableReplicas": 1,
            "unavailableReplicas": replicas - 1,
        }
        drain.observe()
        drain.sync()
        assert not drain.allows()
    assert drain.deployment["spec"]["template"] == template
    drain.deployment["status"]["availableReplicas"] = 2
    assert drain.allows()
    drain.sync()
    assert names.DRAIN_RESTARTED_AT not in drain.deployment["metadata"]["annotations"]
    assert drain.told() == [names.DRAIN_TRIGGERED]


@pytest.mark.parametrize("change", [{"replicas": 2}, {"paused": True}])
def test_a_delay_whose_second_pod_never_gets_ready_ends_at_its_timeout(change: Json) -> None:
    drain = Drain(rolling(ROLLED), evicted())
    drain.deployment["spec"] |= change
    drain.sync()
    assert not drain.allows()
    drain.now += SETTINGS.rollout_timeout
    assert drain.allows()
    drain.sync()
    assert (drain.allows(), drain.told()) == (True, [names.DRAIN_TIMEOUT])


def test_the_event_of_an_undone_restart_names_the_owner_of_the_deployment() -> None:
    owner = {"apiVersion": "grafana.integreatly.org/v1beta1", "kind": "Grafana", "name": "main"}
    owners = [owner | {"uid": "grafana-1"}]
    drain = Drain(deployment(metadata__ownerReferences=owners), evicted())
    assert not drain.allows()
    drain.observe()
    drain.sync()
    annotations = drain.deployment["spec"]["template"]["metadata"].pop("annotations")
    assert names.POD_TEMPLATE_RESTARTED_AT in annotations
    drain.observe()
    drain.sync()
    assert drain.told() == [names.DRAIN_TRIGGERED, names.DRAIN_REVERTED]
    note = list(drain.live.events.values())[-1]["note"]
    assert "Grafana main, which owns the Deployment" in note
    assert "GitOps" not in note


def test_a_deployment_that_cannot_be_read_does_not_end_a_delay() -> None:
    def fails(called: str, _name: str) -> None:
        if called == "get deployments":
            raise ClusterError("no answer")

    drain = Drain(deployment(), evicted())
    assert not drain.allows()
    drain.live.fault = fails
    assert not drain.allows()
    drain.now += SETTINGS.rollout_timeout
    assert drain.allows()
