"""The webhook does not wait for a replacement Pod that cannot mount its volume."""

import pytest

from hooks import names
from hooks.cluster.errors import ClusterError, OutOfTime
from hooks.cluster.reader import ApiReader
from hooks.drain.model import DrainContext
from hooks.drain.preview import preview_eviction
from hooks.drain.reasons import Reason
from hooks.protocol.apps import parse_deployment
from tests.support.drain.replicas import Replicas

ONCE = {"spec": {"accessModes": ["ReadWriteOnce"]}}


@pytest.mark.parametrize("replicas", [1, 2])
@pytest.mark.parametrize("mode", ["ReadWriteOnce", "ReadWriteOncePod"])
def test_a_volume_for_one_node_is_neither_awaited_nor_restarted(mode: str, replicas: int) -> None:
    app = Replicas(*["n1"] * replicas)
    app.mount({"spec": {"accessModes": [mode]}})
    assert app.allows("a")
    (write,) = app.writes
    assert write["reason"] == names.DRAIN_IMPOSSIBLE
    assert "PersistentVolumeClaim data" in write["note"]


@pytest.mark.parametrize(
    ("asked", "bound"),
    [("ReadWriteMany", ""), ("ReadOnlyMany", ""), ("ReadWriteOnce", "ReadWriteOnce ReadWriteMany")],
)
def test_a_volume_for_many_nodes_is_no_obstacle(asked: str, bound: str) -> None:
    app = Replicas("n1")
    app.mount({"spec": {"accessModes": [asked]}, "status": {"accessModes": bound.split()}})
    assert not app.allows("a")


def test_an_ephemeral_volume_is_no_obstacle() -> None:
    app = Replicas("n1")
    app.live.objects["persistentvolumeclaims"]["default/a-v"] = ONCE
    app.pod("a")["spec"]["volumes"] = [{"name": "v", "ephemeral": {"volumeClaimTemplate": ONCE}}]
    assert not app.allows("a")


def test_a_volume_that_the_running_rollout_drops_is_no_obstacle() -> None:
    app = Replicas("n1")
    app.mount(ONCE)
    app.deployment["metadata"]["generation"] += 1
    app.deployment["spec"]["template"]["spec"]["volumes"] = []
    assert not app.allows("a")


@pytest.mark.parametrize("error", [ClusterError("forbidden"), OutOfTime("slow")])
def test_a_claim_that_cannot_be_read_is_no_obstacle(error: Exception) -> None:
    app = Replicas("n1")
    app.mount(ONCE)
    app.refuse("get persistentvolumeclaims", error)
    assert not app.allows("a")


def test_the_preview_asks_about_each_claim_of_the_template() -> None:
    app = Replicas("n1")
    app.deployment["spec"]["template"]["spec"]["volumes"] = [
        {"name": name, "persistentVolumeClaim": {"claimName": name}} for name in ("shared", "own")
    ]
    parsed = parse_deployment(app.deployment)
    terms = DrainContext(app.now, app.settings.rollout_timeout)
    assert preview_eviction(parsed, terms, "own".__eq__).reason is Reason.VOLUME_NOT_SHARED
    assert preview_eviction(parsed, terms, lambda _: False).reason is Reason.ROLLOUT_REQUESTED


def test_a_rotation_does_not_expect_a_rollout_to_get_such_a_pod_past_its_pdb() -> None:
    app = Replicas("n1")
    app.live.objects["decoratorcontrollers"][names.DRAIN_CONTROLLER] = {}
    reader = ApiReader(app.live.api, names.NAMESPACE)
    assert reader.is_rolled("default", "single")
    app.mount(ONCE)
    app.deployment["spec"]["template"]["spec"]["volumes"] = app.pod("a")["spec"]["volumes"]
    assert not reader.is_rolled("default", "single")


def test_a_volume_that_is_in_use_on_two_nodes_is_no_obstacle() -> None:
    app = Replicas("n1", "n2")
    app.cordon("n1", "n2")
    app.mount(ONCE)
    assert app.denied("ab") == "a"
    del app.live.objects["pods"]["default/b"]
    assert not app.allows("a")


@pytest.mark.parametrize(
    ("selector", "is_rolled"),
    [
        ({}, True),
        ({"matchLabels": {"team": "shop"}}, True),
        ({"matchLabels": {"team": "search"}}, False),
        ({"matchLabels": {"kubernetes.io/metadata.name": "default"}}, True),
        ({"matchLabels": {"kubernetes.io/metadata.name": "other"}}, False),
    ],
)
def test_a_rotation_expects_no_rollout_in_a_namespace_that_the_webhook_skips(
    selector: object, is_rolled: bool
) -> None:
    app = Replicas("n1")
    app.live.objects["decoratorcontrollers"][names.DRAIN_CONTROLLER] = {}
    configuration = {"webhooks": [{"namespaceSelector": selector}]}
    app.live.objects["validatingwebhookconfigurations"] = {
        names.WEBHOOK_CONFIGURATION: configuration
    }
    app.live.objects["namespaces"] = {"default": {"metadata": {"labels": {"team": "shop"}}}}
    assert ApiReader(app.live.api, names.NAMESPACE).is_rolled("default", "single") == is_rolled
