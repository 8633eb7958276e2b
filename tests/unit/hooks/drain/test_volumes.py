"""The webhook does not wait for a replacement Pod that cannot or must not share its volume."""

import pytest

from hooks import names
from hooks.cluster.errors import ClusterError, OutOfTime
from hooks.cluster.reader import ApiReader
from hooks.drain.model import DrainContext
from hooks.drain.preview import DEFAULT_TIMEOUT, preview_eviction
from hooks.drain.progress import next_step
from hooks.drain.reasons import Reason
from hooks.drain.rollout import why_no_overlap
from hooks.protocol import core
from hooks.protocol.apps import parse_deployment
from tests.support.drain.replicas import Replicas

ONCE = {"spec": {"accessModes": ["ReadWriteOnce"]}}
MANY = {"spec": {"accessModes": ["ReadWriteMany"]}}
WRITER: dict[str, object] = {"volumeMounts": [{"name": "v", "mountPath": "/data"}]}
READER = {"volumeMounts": [{"name": "v", "mountPath": "/data", "readOnly": True}]}


def allow_overlap(app: Replicas, value: str = "true") -> None:
    app.deployment["metadata"]["annotations"][names.DRAIN_ALLOW_OVERLAP] = value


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
def test_a_volume_for_many_nodes_is_shared_only_with_consent(asked: str, bound: str) -> None:
    app = Replicas("n1")
    app.mount({"spec": {"accessModes": [asked]}, "status": {"accessModes": bound.split()}})
    assert app.allows("a")
    (write,) = app.writes
    assert write["reason"] == names.DRAIN_IMPOSSIBLE
    assert names.DRAIN_ALLOW_OVERLAP in write["note"]
    allow_overlap(app)
    assert not app.allows("a")


@pytest.mark.parametrize("value", ["", "false", "yes", "1"])
def test_only_true_is_consent(value: str) -> None:
    app = Replicas("n1")
    app.mount(MANY)
    allow_overlap(app, value)
    assert app.allows("a")


def test_the_explanation_names_the_volume_and_the_consent_until_that_is_given() -> None:
    app = Replicas("n1")
    why = why_no_overlap(parse_deployment(app.deployment), "data")
    assert "the volume data" in why
    assert f'{names.DRAIN_ALLOW_OVERLAP}: "true"' in why
    allow_overlap(app)
    assert why_no_overlap(parse_deployment(app.deployment), "data") == ""


def test_consent_does_not_help_a_volume_for_one_node() -> None:
    app = Replicas("n1")
    app.mount(ONCE)
    allow_overlap(app)
    assert app.allows("a")
    assert "only one node can mount" in app.writes[0]["note"]


def is_delayed(source: object, **containers: object) -> bool:
    """Return whether the webhook starts a second Pod beside one that has this volume and these containers."""
    app = Replicas("n1")
    assert isinstance(source, dict)
    app.pod("a")["spec"] |= {"volumes": [{"name": "v", **source}], **containers}
    # The move and the detach use another parser.
    is_shared = bool(core.parse_pod(app.pod("a")).shared_volume)
    assert app.allows("a") is is_shared
    return not is_shared


@pytest.mark.parametrize(
    "kind",
    [
        "persistentVolumeClaim",
        "nfs",
        "cephfs",
        "azureFile",
        "glusterfs",
        "csi",
        "flexVolume",
        "iscsi",
    ],
)
def test_a_shared_volume_overlaps_only_if_it_is_read_only(kind: str) -> None:
    source = {"claimName": "data"} if kind == "persistentVolumeClaim" else {}
    assert not is_delayed({kind: source}, containers=[WRITER])
    assert is_delayed({kind: source | {"readOnly": True}}, containers=[WRITER])
    assert is_delayed({kind: source}, containers=[READER])


@pytest.mark.parametrize(
    "kind", ["emptyDir", "configMap", "secret", "projected", "downwardAPI", "image", "ephemeral"]
)
def test_a_volume_that_ends_with_its_pod_overlaps(kind: str) -> None:
    assert is_delayed({kind: {}}, containers=[WRITER])


@pytest.mark.parametrize(
    "containers",
    [
        {"containers": [READER, WRITER]},
        {"containers": [READER], "initContainers": [WRITER]},
        {"containers": [READER], "initContainers": [WRITER | {"restartPolicy": "Always"}]},
        {"containers": [READER, {"volumeDevices": [{"name": "v", "devicePath": "/dev/v"}]}]},
        {"containers": [{"volumeMounts": [{"name": "other", "readOnly": True}]}]},
    ],
    ids=["second container", "init container", "sidecar", "block device", "no mount"],
)
def test_any_possible_writer_forbids_the_overlap(containers: dict[str, object]) -> None:
    assert not is_delayed({"hostPath": {"path": "/mnt/efs"}}, **containers)


def test_the_last_of_several_writers_still_waits_for_a_replacement() -> None:
    app = Replicas("n1", "n1")
    app.cordon("n1")
    app.mount(MANY)
    assert app.denied("ab") == "a"


@pytest.mark.parametrize(("pods", "is_allowed"), [(1, True), (2, False)])
def test_a_restart_is_awaited_after_the_consent_only_if_its_pod_exists(
    pods: int, *, is_allowed: bool
) -> None:
    app = Replicas("n1")
    app.mount(MANY)
    app.deployment["spec"]["template"]["spec"]["volumes"] = app.pod("a")["spec"]["volumes"]
    allow_overlap(app)
    assert not app.allows("a")
    allow_overlap(app, "false")
    app.deployment["status"]["replicas"] = pods
    assert app.allows("a") is is_allowed
    step = next_step(parse_deployment(app.deployment), DrainContext(app.now, DEFAULT_TIMEOUT))
    assert (step.clear, step.patch) == (is_allowed, None)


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
def test_a_claim_that_cannot_be_read_is_shared_only_with_consent(error: Exception) -> None:
    app = Replicas("n1")
    app.mount(ONCE)
    app.refuse("get persistentvolumeclaims", error)
    assert app.allows("a")
    allow_overlap(app)
    assert not app.allows("a")


def test_the_preview_asks_about_each_claim_of_the_template() -> None:
    app = Replicas("n1")
    app.deployment["spec"]["template"]["spec"]["volumes"] = [
        {"name": name, "persistentVolumeClaim": {"claimName": name, "readOnly": True}}
        for name in ("shared", "own")
    ]
    parsed = parse_deployment(app.deployment)
    terms = DrainContext(app.now, app.settings.rollout_timeout)
    assert preview_eviction(parsed, terms, "own".__eq__).reason is Reason.VOLUME_NOT_SHARED
    assert preview_eviction(parsed, terms, lambda _: False).reason is Reason.ROLLOUT_REQUESTED


def test_a_rotation_does_not_expect_a_rollout_to_get_such_a_pod_past_its_pdb() -> None:
    app = Replicas("n1")
    app.live.objects["decoratorcontrollers"][names.DRAIN_CONTROLLER] = {}
    reader = ApiReader(app.live.api, names.NAMESPACE)
    assert reader.is_rolled("default", "single", "")
    assert not reader.is_rolled("default", "single", "injected")
    assert not reader.is_rolled("kube-system", "single", "")
    allow_overlap(app)
    assert reader.is_rolled("default", "single", "injected")
    app.mount(ONCE)
    app.deployment["spec"]["template"]["spec"]["volumes"] = app.pod("a")["spec"]["volumes"]
    assert not reader.is_rolled("default", "single", "v")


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
    assert ApiReader(app.live.api, names.NAMESPACE).is_rolled("default", "single", "") == is_rolled
