"""The admission policies confine noderotation's ServiceAccounts, and a webhook's stamp stops nothing."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
import requests
from click.testing import CliRunner

from hooks import names
from hooks.names import OWN_POLICY
from noderotation.commands.main import group
from noderotation.simulator.verdict.queries import annotation
from tests.support.hook_calls.mergepatch import merged
from tests.support.real.e2e.api import Api, Object
from tests.support.real.e2e.audit import PROVOKED
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.server import GracefulDrain
from tests.support.real.e2e.drain.shapes import node as foreign_node
from tests.support.real.e2e.installation import NAMESPACE, Installation
from tests.support.real.e2e.one_node import one_node, stage
from tests.support.real.e2e.stage import RealStage
from tests.support.real.e2e.visible import ADMISSION, present, thing, visibly_running
from tests.support.real.e2e.world import World
from tests.support.repository.manifest_files import EVICTION, HOOKS
from tests.support.scenarios import manifests
from tests.support.scenarios.driver import RotationDriver
from tests.support.waiting import wait_until

__all__ = ["stage"]
POOL = "confined"
WAIT = 60.0
HASH = names.POD_TEMPLATE_HASH_LABEL
OWNER = {"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "1"}


def refusal(api: Api, account: str, *command: str, given: str = "") -> str:
    """Return why a dry run is refused, or "". The group leaves the decision to the admission policies."""
    who = (f"--as=system:serviceaccount:{NAMESPACE}:{account}", "--as-group=system:masters")
    try:
        api.kubectl(*command, *who, "--dry-run=server", given=given)
    except subprocess.CalledProcessError as error:
        return str(error.stderr)
    return ""


@pytest.fixture(scope="module")
def targets(plane: ControlPlane, installation: Installation) -> Iterator[dict[str, Object]]:
    """One object of each kind that noderotation writes, and a Node that Karpenter does not manage."""
    assert installation is not None
    api, world = plane.api, World(plane.api, POOL, stateful=0, stateless=1)
    world.create()
    (claim,), (pod,) = world.claims(), world.pods()
    (deployment,) = (e for e in api.find("Deployment") if e["metadata"]["name"].startswith(POOL))
    other = foreign_node("managed-group", "managed-group") | {"spec": {"unschedulable": True}}
    found = {
        "nodepool": world.pool(),
        "nodeclaim": world.claim(claim),
        "node": world.node_of(claim),
        "foreign-node": other,
        "deployment": deployment,
        "pod": pod,
    }
    with present(plane, other):
        yield found
    api.delete("Deployment", deployment["metadata"]["name"], manifests.NAMESPACE)
    api.delete("NodePool", POOL)


def patch(
    api: Api,
    targets: dict[str, Object],
    account: str,
    target: str,
    change: object,
    *,
    manager: str = "noderotation",
) -> str:
    meta = targets[target]["metadata"]
    place = (target.removeprefix("foreign-"), meta["name"], f"--namespace={manifests.NAMESPACE}")
    kind = "json" if isinstance(change, list) else "merge"
    flags = (f"--type={kind}", f"--patch={json.dumps(change)}", f"--field-manager={manager}")
    return refusal(api, account, "patch", *place, *flags)


def put(path: str, value: object) -> list[Object]:
    return [{"op": "add", "path": path, "value": value}]


def meta(**fields: object) -> Object:
    return {"metadata": fields}


SECRET = {"name": "stolen", "secret": {"secretName": "tenants"}}
UNTRACKED = {"manager": "a", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1"}
CROWD = [
    UNTRACKED
    | {"manager": f"m{n}", "time": "2099-01-01T00:00:00Z", "fieldsV1": {"f:spec": {f"f:x{n}": {}}}}
    for n in range(12)
]
FORBIDDEN: dict[str, tuple[str, object]] = {
    "a Pod's image": ("pod", put("/spec/containers/0/image", "evil:1")),
    "a Pod's label": ("pod", meta(labels={"app": "payments"})),
    "a new label": ("pod", meta(labels={"role": "admin"})),
    "a label, without managedFields": ("pod", meta(labels={"role": "admin"}, managedFields=[{}])),
    "a label, with forged managedFields": (
        "pod",
        meta(
            labels={"role": "admin"},
            managedFields=[UNTRACKED | {"fieldsV1": {"f:spec": {"k:{}": {}}}}],
        ),
    ),
    "another revision": ("pod", meta(labels={HASH: "other"})),
    "a detach into another revision": ("pod", meta(labels={HASH: None, names.DETACHED: "other"})),
    "a Pod's annotation": ("pod", meta(annotations={"sidecar.istio.io/inject": "false"})),
    "a Pod's owner": ("pod", put("/metadata/ownerReferences/-", OWNER)),
    "a Deployment's image": ("deployment", put("/spec/template/spec/containers/0/image", "evil:1")),
    "a Secret volume": ("deployment", put("/spec/template/spec/volumes", [SECRET])),
    "a ServiceAccount": ("deployment", put("/spec/template/spec/serviceAccountName", "admin")),
    "a template's label": ("deployment", put("/spec/template/metadata/labels/role", "admin")),
    "a template's annotation": ("deployment", {"spec": {"template": meta(annotations={"a": "b"})}}),
    "the replicas": ("deployment", {"spec": {"replicas": 0}}),
    "a user's setting": ("deployment", meta(annotations={names.DRAIN_ALLOW_OVERLAP: "true"})),
    "a limit": ("nodepool", {"spec": {"limits": {"cpu": "9999"}}}),
    "a NodePool's template": ("nodepool", {"spec": {"template": {"spec": {"expireAfter": "1s"}}}}),
    "consolidation": ("nodepool", {"spec": {"disruption": {"consolidateAfter": "7s"}}}),
    "a NodePool's label": ("nodepool", meta(labels={"team": "other"})),
    "a finalizer": ("nodeclaim", meta(finalizers=None)),
    "a drain's deadline": ("nodeclaim", meta(annotations={names.TERMINATION_TIME_ANNOTATION: "1"})),
    "a drain's deadline, with forged managedFields": (
        "nodeclaim",
        meta(
            annotations={names.TERMINATION_TIME_ANNOTATION: "1"},
            managedFields=[UNTRACKED | {"apiVersion": "x/v9", "fieldsV1": {"f:spec": {}}}],
        ),
    ),
    "a label, with so many managers that they are merged": (
        "pod",
        meta(labels={"role": "admin"}, managedFields=CROWD),
    ),
    "a Node's label": ("node", meta(labels={"node-role.kubernetes.io/ingress": "true"})),
    "a Node's annotation": ("node", meta(annotations={"cni.example.com/address": "10.0.0.1"})),
    "another taint": ("node", {"spec": {"taints": [{"key": "a", "effect": "NoSchedule"}]}}),
    "NoExecute": ("node", {"spec": {"taints": [{"key": names.CLOSED, "effect": "NoExecute"}]}}),
    "a foreign Node": ("foreign-node", {"spec": {"unschedulable": False}}),
}


@pytest.mark.parametrize("case", FORBIDDEN)
def test_an_update_is_refused(plane: ControlPlane, targets: dict[str, Object], case: str) -> None:
    for account, manager in ((HOOKS, "noderotation"), (EVICTION, "karpenter")):
        assert OWN_POLICY in patch(plane.api, targets, account, *FORBIDDEN[case], manager=manager)
    assert patch(plane.api, targets, "another", *FORBIDDEN[case]) == ""


@pytest.mark.parametrize("label", names.DETACHED_LABELS)
def test_a_pod_with_either_label_of_a_detach_can_be_given_back(
    plane: ControlPlane, targets: dict[str, Object], label: str
) -> None:
    pod = thing("v1", "Pod", "detached", manifests.NAMESPACE, spec=targets["pod"]["spec"])
    pod["metadata"]["labels"] = {label: "1"}
    pod["metadata"]["name"] += f"-{len(label)}"
    restore = meta(labels={label: None, HASH: "1"})
    with present(plane, pod):
        assert patch(plane.api, {"pod": pod}, HOOKS, "pod", restore) == ""
        assert OWN_POLICY in patch(plane.api, {"pod": pod}, EVICTION, "pod", restore)


def test_the_budgets_need_the_permission_that_a_user_can_decline(
    plane: ControlPlane, targets: dict[str, Object]
) -> None:
    assert targets
    pool = merged(
        plane.api.get("NodePool", POOL), {"spec": {"disruption": {"budgets": [{"nodes": "7"}]}}}
    )
    del pool["metadata"]["resourceVersion"]
    command = (
        "replace",
        "--filename=-",
        "--dry-run=server",
        "--as=system:serviceaccount:metacontroller:metacontroller",
    )
    with pytest.raises(subprocess.CalledProcessError) as refused:
        plane.api.kubectl(*command, given=json.dumps(pool))
    assert "only with the permission to patch NodePools" in refused.value.stderr


def placeholder(container: Object, **spec: object) -> Object:
    context = {"allowPrivilegeEscalation": False}
    pause = {"name": "pause", "image": "pause", "securityContext": context} | container
    usual = {
        "priorityClassName": names.PRIORITY_CLASS,
        "automountServiceAccountToken": False,
        "securityContext": {"runAsNonRoot": True},
    }
    pod = thing(
        "v1",
        "Pod",
        f"{names.PLACEHOLDER_PREFIX}a",
        NAMESPACE,
        spec={"containers": [pause], **usual, **spec},
    )
    pod["metadata"]["labels"] = dict(names.PLACEHOLDER_LABELS)
    return pod


def test_only_a_harmless_pod_can_be_created(
    plane: ControlPlane, installation: Installation
) -> None:
    assert installation is not None
    adding = {"allowPrivilegeEscalation": False, "capabilities": {"add": ["NET_ADMIN"]}}
    token = {"serviceAccountToken": {"audience": "istio-ca", "path": "token"}}
    of_a_mesh = {"name": "istio-token", "projected": {"sources": [token]}}
    forbidden = (
        placeholder({}, volumes=[SECRET]),
        placeholder({}, volumes=[{"name": "root", "hostPath": {"path": "/"}}]),
        placeholder({}, serviceAccountName=HOOKS),
        placeholder({}, automountServiceAccountToken=True),
        placeholder({}, hostPID=True),
        placeholder({}, securityContext={}),
        placeholder({"ports": [{"containerPort": 80, "hostPort": 80}]}),
        placeholder(
            {}, volumes=[{"name": "a", "projected": {"sources": [{"secret": {"name": "tenants"}}]}}]
        ),
        placeholder({}, priorityClassName="noderotation-server"),
        placeholder({"envFrom": [{"secretRef": {"name": "tenants"}}]}),
        placeholder({"securityContext": {"privileged": True}}),
        placeholder({"securityContext": adding}),
        merged(placeholder({}), meta(labels={names.APP_NAME_LABEL: "noderotation"})),
        merged(placeholder({}), meta(namespace="default")),
    )
    # The namespace has this level if the webhook uses the host network.
    level = ("label", "namespace", NAMESPACE, "--overwrite")
    plane.api.kubectl(*level, "pod-security.kubernetes.io/enforce=privileged")
    try:
        harmless, *answers = (
            refusal(plane.api, HOOKS, "create", "--filename=-", given=json.dumps(pod))
            for pod in (placeholder({}, volumes=[of_a_mesh]), *forbidden)
        )
    finally:
        plane.api.kubectl(*level, "pod-security.kubernetes.io/enforce=restricted")
    assert harmless == ""
    assert [OWN_POLICY in answer for answer in answers] == [True] * len(forbidden), answers


def test_a_ready_pod_cannot_be_deleted(plane: ControlPlane, targets: dict[str, Object]) -> None:
    place = (targets["pod"]["metadata"]["name"], f"--namespace={manifests.NAMESPACE}")
    assert OWN_POLICY in refusal(plane.api, HOOKS, "delete", "pod", *place)


@contextmanager
def stamping(
    plane: ControlPlane,
    name: str,
    first: str,
    key: str,
    resources: list[str],
    *,
    template: bool = False,
) -> Iterator[None]:
    """Put a changing label and annotation into noderotation's updates of the objects with that name.

    ``first`` is an object of the first resource, which shows when the stamps have begun.
    """
    rule = {
        "apiGroups": ["*"],
        "apiVersions": ["v1"],
        "resources": resources,
        "operations": ["UPDATE"],
    }
    stamp = f"{{'{key}': oldObject.metadata.resourceVersion}}"
    change = f"Object{{metadata: Object.metadata{{labels: {stamp}, annotations: {stamp}}}}}"
    if template:
        constant = f"Object.spec.template.metadata{{annotations: {{'{key}': 'a'}}}}"
        inner = f"Object.spec.template{{metadata: {constant}}}"
        change = f"{change[:-1]}, spec: Object.spec{{template: {inner}}}}}"
    by_us = "request.dryRun || request.userInfo.username != 'admin'"
    condition = f"request.name.contains('{name}') && ({by_us})"
    spec = {
        "matchConstraints": {"resourceRules": [rule]},
        "matchConditions": [{"name": "scope", "expression": condition}],
        "reinvocationPolicy": "Never",
        "mutations": [
            {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": change}}
        ],
    }
    objects = (
        thing(ADMISSION, "MutatingAdmissionPolicy", name, spec=spec),
        thing(ADMISSION, "MutatingAdmissionPolicyBinding", name, spec={"policyName": name}),
    )
    place = (resources[0], first, f"--namespace={manifests.NAMESPACE}")
    probe = ("annotate", *place, "a=b", "--dry-run=server", "--output=json")

    def is_stamped() -> bool:
        return annotation(json.loads(plane.api.kubectl(*probe)), key) is not None

    with present(plane, *objects):
        wait_until("updates are stamped", is_stamped, WAIT)
        yield


def is_cordoned(stage: RealStage, node: str) -> bool:
    return bool(stage.api.get("Node", node)["spec"].get("unschedulable"))


def await_a_slow_successor(driver: RotationDriver, stage: RealStage, node: str) -> None:
    driver.world.register_after("60m")
    driver.govern({"retryBackoff": "1h"})
    driver.ask()
    driver.launched()
    assert is_cordoned(stage, node)


def test_a_stamp_on_every_update_breaks_no_uncordon_and_no_rotation(stage: RealStage) -> None:
    driver, claim, node = one_node(stage)
    await_a_slow_successor(driver, stage, node)
    # Karpenter owns the keys that it copies from the NodeClaim, and a client may have set any other.
    stage.api.kubectl("label", "node", node, "example.com/changed=never")
    with stamping(
        stage.plane,
        stage.name,
        node,
        "example.com/changed",
        ["nodes", "nodeclaims", "nodepools", "pods", "deployments"],
    ):
        assert stage.command("abort", driver.pool).status == 0
        driver.failed(claim)
        stage.wait_until("the node is released", lambda: not driver.world.has_marked_node())
        assert not is_cordoned(stage, node)
        assert annotation(stage.api.get("Node", node), "example.com/changed")
        driver.world.register_after("0s")
        driver.amend(surge={"retryBackoff": "1s"})
        driver.gone(claim)


def test_a_refused_uncordon_names_the_policy_and_doctor_names_the_remedy(
    stage: RealStage, plane: ControlPlane
) -> None:
    """A key of Karpenter never counts as a stamp."""
    driver, claim, node = one_node(stage)
    key = f"karpenter.{PROVOKED}owner"
    with stamping(plane, stage.name, node, key, ["nodes"]), visibly_running(plane):
        flags = [f"--kubeconfig={plane.kubeconfig}", "--output=json", "--wait=0"]
        report = json.loads(CliRunner().invoke(group, ["doctor", driver.pool, *flags]).stdout)
    (fix,) = (each["fix"] for each in report["checks"] if each["check"] == "node-patch")
    assert f"Add {key} to the chart value admissionPolicies.toleratedPrefixes" in fix

    wait_until(
        "no update is stamped",
        lambda: (
            not patch(
                stage.api,
                {"node": meta(name=node)},
                HOOKS,
                "node",
                {"spec": {"unschedulable": True}},
            )
        ),
        WAIT,
    )
    await_a_slow_successor(driver, stage, node)
    policy = (
        "patch",
        "validatingadmissionpolicy",
        "noderotation-updates",
        "--type=json",
        "--patch",
    )
    with stamping(plane, stage.name, node, key, ["nodes"]):
        assert stage.command("abort", driver.pool).status == 0
        event = stage.wait_for(
            "a Warning that names the policy",
            lambda e: e.kind == "Event" and f"patch Node {node}" in e.object["message"],
            WAIT,
        ).object
        assert (event["type"], event["reason"]) == ("Warning", "WriteRefused")
        assert f"{OWN_POLICY}updates'" in event["message"]
        assert is_cordoned(stage, node)
        stage.api.kubectl(
            *policy, json.dumps(put("/spec/variables/0/expression", f"dyn(['{key}'])"))
        )
        try:
            wait_until("the node is uncordoned", lambda: not is_cordoned(stage, node), 2 * WAIT)
        finally:
            stage.api.kubectl(*policy, json.dumps(put("/spec/variables/0/expression", "dyn([])")))
    assert driver.kept(claim)()


def test_a_forged_review_changes_nothing(
    plane: ControlPlane, installation: Installation, targets: dict[str, Object]
) -> None:
    name, drain = targets["pod"]["metadata"]["name"], GracefulDrain(plane, installation)
    place = {"name": name, "namespace": manifests.NAMESPACE}
    request = {
        "uid": "forged",
        "operation": "CREATE",
        "resource": {"group": "", "version": "v1", "resource": "pods"},
        "subResource": "eviction",
        "object": {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": place},
        **place,
    }
    review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}

    def post(url: str) -> tuple[int, bool]:
        answer = requests.post(url, json=review, verify=str(plane.certificates.ca), timeout=WAIT)
        deployment = targets["deployment"]["metadata"]["name"]
        stored = plane.api.get("Deployment", deployment, manifests.NAMESPACE)
        return answer.status_code, annotation(stored, names.DRAIN_LAST_POD_UID) is not None

    drain.install()
    try:
        with drain.serving(ask_for_a_certificate=False):
            without_token = drain.url.rpartition("/")[0]
            assert post(without_token) == post(f"{without_token}/guessed") == (401, False)
            assert post(drain.url) == (200, True)
    finally:
        drain.remove()


# This test comes last, because it replaces the Pod of `targets`.
def test_a_stamp_on_a_deployment_stops_no_quick_series_of_patches(
    plane: ControlPlane, targets: dict[str, Object]
) -> None:
    """The first patch also gets a stamp on the template. Several of the others share their second."""
    name = targets["deployment"]["metadata"]["name"]
    who = f"--as=system:serviceaccount:{NAMESPACE}:{EVICTION}", "--as-group=system:masters"
    command = (
        "annotate",
        "deployment",
        name,
        f"--namespace={manifests.NAMESPACE}",
        "--overwrite",
        "--field-manager=noderotation",
        *who,
    )
    with stamping(plane, POOL, name, "example.com/changed", ["deployments"], template=True):
        for number in range(12):
            plane.api.kubectl(*command, f"{names.DRAIN_KEPT_POD}={number}")
        plane.api.kubectl(*command, f"{names.DRAIN_KEPT_POD}-")
    stored = plane.api.get("Deployment", name, manifests.NAMESPACE)
    assert annotation(stored["spec"]["template"], "example.com/changed") == "a"
