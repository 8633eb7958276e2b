"""``noderotation doctor`` on the real API server, with real admission policies.

There is no kubelet, so a Pod object stands in for the hook server, which runs on this machine. The API
server does not proxy to loopback addresses. One test therefore reads the real server's metrics directly.
"""

import json
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
import requests
from click.testing import CliRunner

from hooks import names
from hooks.cluster.dry_run import DryRunClient
from hooks.cluster.transport import Response
from noderotation.commands.main import group
from noderotation.simulator.verdict.queries import annotation
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.audit import WRITES
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.server import GracefulDrain
from tests.support.real.e2e.installation import NAMESPACE, SERVICE_ACCOUNT, Installation
from tests.support.real.e2e.stage import HookServer
from tests.support.real.e2e.visible import denial, present, thing, visibly_running
from tests.support.real.e2e.world import World
from tests.support.real.prometheus import real_prometheus
from tests.support.repository.manifest_files import DETACH_PODS, MOVE_FIRST
from tests.support.scenarios.policies import policy
from tests.support.waiting import wait_until

POOL = "doctor"
DRY_RUNS = ("nodepool-update", "nodeclaim-patch", "node-patch", "placeholder", "nodeclaim-delete")
RBAC = "rbac.authorization.k8s.io"
READ = {"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", "list"]}
TRY = [
    {"apiGroups": [""], "resources": ["serviceaccounts"], "verbs": ["impersonate"]},
    {"apiGroups": [""], "resources": ["pods/eviction"], "verbs": ["create"]},
    {
        "apiGroups": ["authorization.k8s.io"],
        "resources": ["subjectaccessreviews"],
        "verbs": ["create"],
    },
]


def user(name: str, *rules: Object) -> list[Object]:
    """A ServiceAccount with the given permissions, in the namespace that the audit log covers."""
    return [
        thing("v1", "ServiceAccount", name, NAMESPACE),
        thing(f"{RBAC}/v1", "ClusterRole", name, rules=rules),
        thing(
            f"{RBAC}/v1",
            "ClusterRoleBinding",
            name,
            roleRef={"apiGroup": RBAC, "kind": "ClusterRole", "name": name},
            subjects=[{"kind": "ServiceAccount", "name": name, "namespace": NAMESPACE}],
        ),
    ]


@dataclass(frozen=True)
class Doctor:
    """The command, as one user."""

    kubeconfig: Path

    def run(self, wait: int = 0, *more: str) -> tuple[int, dict[str, Object]]:
        """Return the exit status, and the results by the name of the check."""
        flags = [f"--kubeconfig={self.kubeconfig}", "--output=json", f"--wait={wait}"]
        done = CliRunner().invoke(group, ["doctor", POOL, *flags, *more], catch_exceptions=False)
        return done.exit_code, {one["check"]: one for one in json.loads(done.stdout)["checks"]}

    def until(self, status: str, *checks: str) -> dict[str, Object]:
        """Run the command until the checks have a status. Admission policies take effect with a delay."""
        found: dict[str, Object] = {}

        def has_status() -> bool:
            found.update(self.run()[1])
            return all(found[check]["status"] == status for check in checks)

        wait_until(f"{checks} to be {status}", has_status, 60, every=0.5)
        return found


def doctor_as(plane: ControlPlane, name: str) -> Doctor:
    token = plane.api.kubectl("create", "token", name, f"--namespace={NAMESPACE}").strip()
    return Doctor(plane.credentials.kubeconfig_of(name, token))


@pytest.fixture(scope="module")
def world(plane: ControlPlane, installation: Installation, server: HookServer) -> Iterator[World]:
    """One node, no RotationPolicy, and the objects that show the hook server and Metacontroller."""
    assert server is not None
    # Earlier tests leave parts of the graceful drain behind, which doctor would rightly report.
    GracefulDrain(plane, installation).uninstall()
    made = World(plane.api, POOL, stateful=0, stateless=1)
    users = (*user("doctor", READ, *TRY), *user("reader", READ))
    with visibly_running(plane), present(plane, *users):
        made.create()
        yield made
    for kind in ("Deployment", "StatefulSet", "PodDisruptionBudget", "NodePool"):
        for one in plane.api.find(kind):
            if one["metadata"]["name"].startswith(POOL):
                plane.api.delete(
                    kind, one["metadata"]["name"], one["metadata"].get("namespace", "")
                )


@pytest.fixture(scope="module")
def doctor(plane: ControlPlane, world: World) -> Doctor:
    assert world is not None
    return doctor_as(plane, "doctor")


def test_a_working_installation_passes_before_any_policy_exists_and_nothing_changes(
    plane: ControlPlane,
    world: World,
    doctor: Doctor,
    server: HookServer,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def metrics(_client: DryRunClient, path: str) -> str:
        assert path == f"/api/v1/namespaces/{NAMESPACE}/pods/hooks:8080/proxy/metrics"
        text = requests.get(f"{server.url}/metrics", timeout=30).text
        # A changed NodePool causes a sync, so that the test does not wait for the periodic one.
        plane.api.patch("NodePool", POOL, {"metadata": {"annotations": {"at": str(time.time())}}})
        return text

    monkeypatch.setattr(DryRunClient, "text", metrics)
    monkeypatch.setattr("noderotation.doctor.hook_calls.POLL_SECONDS", 0.2)
    status, results = doctor.run(wait=120)
    # Metacontroller has reported errors for the time in which no hook server ran.
    assert results.pop("sync-errors")["status"] in {"passed", "warning"}
    # These tests install neither the graceful drain nor a Prometheus.
    others = {name: one["status"] for name, one in results.items() if one["status"] != "passed"}
    assert others == {"protections-off": "warning", "alerts": "warning"}
    assert {*DRY_RUNS, "hook-calls"} <= results.keys()
    assert status == 0

    (claim,) = map(world.claim, world.claims())
    node = world.node_of(claim["metadata"]["name"])
    assert "deletionTimestamp" not in claim["metadata"]
    assert "unschedulable" not in node["spec"]
    assert names.PREFIX not in json.dumps([claim, node, world.pool()])
    assert plane.api.find("Pod", labelSelector=names.SURGE_FOR) == []
    entries = map(json.loads, plane.audit_log.read_text().split("\n")[:-1])
    ours = [one for one in entries if one["user"]["username"].endswith(":doctor")]
    writes = [one for one in ours if one["verb"] in WRITES]
    assert all("?dryRun=All" in one["requestURI"] for one in writes)
    assert all("limit=" in one["requestURI"] for one in ours if one["verb"] == "list")
    assert {
        (one["verb"], resource, one["impersonatedUser"]["username"].rpartition(":")[2])
        for one in writes
        if not (resource := one["objectRef"]["resource"]).endswith("reviews")
    } == {
        ("update", "nodepools", "metacontroller"),
        ("create", "pods", "metacontroller"),
        ("patch", "nodes", SERVICE_ACCOUNT),
        ("patch", "nodeclaims", SERVICE_ACCOUNT),
        ("delete", "nodeclaims", SERVICE_ACCOUNT),
    }


@pytest.mark.usefixtures("world")
def test_what_a_user_may_not_try_is_not_checked(plane: ControlPlane) -> None:
    _, results = doctor_as(plane, "reader").run()
    for check in DRY_RUNS:
        assert results[check]["status"] == "notChecked"
        assert "cannot impersonate" in results[check]["refusal"]
    assert results["hook-server-permissions"]["status"] == "notChecked"
    assert results["hook-calls"]["status"] == "notChecked"
    assert "address not allowed" in results["hook-calls"]["refusal"]


def test_traces_in_the_api_suffice_where_the_api_server_reaches_no_pod(
    plane: ControlPlane, doctor: Doctor
) -> None:
    """Nothing is replaced here, so the API server refuses to proxy to both Pods."""
    with present(plane, policy(POOL, suspend=True)):
        results = doctor.until("passed", "hook-calls", "policy-status")
        assert "were not available" in results["hook-calls"]["message"]
        assert doctor.run()[0] == 0
        # Events expire after an hour, so the NodeInventory must be enough.
        wait_until(
            "a NodeInventory", lambda: plane.api.kubectl("get", "nodeinventories", "-o=name"), 60
        )
        ours = f"--field-selector=reportingComponent={names.REPORTING_CONTROLLER}"
        plane.api.kubectl("delete", "events", f"--namespace={names.EVENT_NAMESPACE}", ours)
        assert doctor.run()[1]["hook-calls"]["status"] == "passed"


def test_admission_policies_are_quoted_and_the_installed_settings_are_used(
    plane: ControlPlane, doctor: Doctor
) -> None:
    by_hooks = f"request.userInfo.username.endsWith(':{SERVICE_ACCOUNT}')"
    policies = (
        *denial(
            "labels",
            "nodes",
            "UPDATE",
            f"{by_hooks} && object.metadata.labels != oldObject.metadata.labels",
        ),
        *denial("keep", "nodeclaims", "DELETE", by_hooks),
        *denial(
            "team",
            "pods",
            "CREATE",
            f"request.namespace == '{NAMESPACE}' && !('team' in object.metadata.labels)",
        ),
    )
    set_env = ("set", "env", f"--namespace={NAMESPACE}", f"deployment/{SERVICE_ACCOUNT}")
    with present(plane, *policies):
        denied = ("node-patch", "nodeclaim-delete", "placeholder")
        doctor.until("failed", *denied)
        # The policies may have taken effect between two patches of that run, which changes the message.
        results = doctor.until("failed", *denied)
        plane.api.kubectl(*set_env, "NODEROTATION_PLACEHOLDER_LABELS=team=platform")
        try:
            status, with_label = doctor.run()
        finally:
            plane.api.kubectl(*set_env, "NODEROTATION_PLACEHOLDER_LABELS-")
    assert "denies label changes" in results["node-patch"]["message"]
    assert "labels says no" in results["node-patch"]["refusal"]
    assert "keep says no" in results["nodeclaim-delete"]["refusal"]
    assert "team says no" in results["placeholder"]["refusal"]
    assert "NODEROTATION_PLACEHOLDER_LABELS" in results["placeholder"]["fix"]
    assert results["nodeclaim-patch"]["status"] == "passed"
    assert (status, with_label["placeholder"]["status"]) == (1, "passed")
    doctor.until("passed", *DRY_RUNS)


def test_the_taint_is_tried_unless_the_wait_for_jobs_is_off(
    plane: ControlPlane, doctor: Doctor
) -> None:
    closes = f"has(object.spec.taints) && object.spec.taints.exists(t, t.key == '{names.CLOSED}')"
    with present(plane, *denial("no-taint", "nodes", "UPDATE", closes)):
        result = doctor.until("failed", "node-patch")["node-patch"]
        with present(plane, policy(POOL, suspend=True, jobs={"enabled": False})):
            assert doctor.run()[1]["node-patch"]["status"] == "passed"
    assert "no-taint says no" in result["refusal"]
    assert "spec.jobs.enabled" in result["fix"]
    doctor.until("passed", "node-patch")


def test_move_first_needs_the_permission_to_evict_and_the_taint(
    plane: ControlPlane, installation: Installation, world: World, doctor: Doctor
) -> None:
    checks = ("move-eviction", "move-taint", "hook-server-permissions")
    closes = f"has(object.spec.taints) && object.spec.taints.exists(t, t.key == '{names.CLOSED}')"
    denials = (
        *denial("no-taint", "nodes", "UPDATE", closes),
        *denial("no-eviction", "pods/eviction", "CREATE", "true"),
    )
    assert "move-eviction" not in doctor.run()[1]
    installation.allow_evictions()
    with present(plane, policy(POOL, suspend=True, strategy="MoveFirst")):
        doctor.until("passed", *checks)
        # The hook server stops trying once it has passed, so the audit log gets no refusal of its own.
        wait_until(
            "the hook server's own check",
            lambda: annotation(world.pool(), names.MOVE_CHECK) == names.MOVE_CHECK_PASSED,
            120,
        )
        with present(plane, *denials):
            taint = doctor.until("failed", "move-taint")["move-taint"]
            denied = doctor.until("warning", "move-eviction")["move-eviction"]
        plane.api.kubectl("delete", "clusterrolebinding", names.EVICTION_ROLE)
        try:
            missing = doctor.until("failed", "move-eviction", "hook-server-permissions")
        finally:
            plane.api.apply_objects(*MOVE_FIRST)
        doctor.until("passed", *checks)
    assert "no-taint says no" in taint["refusal"]
    assert "no-eviction says no" in denied["refusal"]
    assert 'cannot create resource "pods/eviction"' in missing["move-eviction"]["refusal"]
    assert (
        "kubectl apply -f manifests/permissions/move-first.yaml" in missing["move-eviction"]["fix"]
    )
    assert missing["hook-server-permissions"]["message"].endswith(": create pods/eviction.")


def test_a_detach_needs_the_permission_to_delete_where_owners_are_enforced(
    plane: ControlPlane, doctor: Doctor
) -> None:
    """The control plane has the admission plugin OwnerReferencesPermissionEnforcement."""
    role, _ = DETACH_PODS
    without = role | {"rules": [rule for rule in role["rules"] if "delete" not in rule["verbs"]]}
    detaching = policy(POOL, suspend=True, strategy="MoveFirst", safety={"detachPods": True})
    with present(plane, detaching):
        doctor.until("passed", "move-detach")
        plane.api.apply_objects(without)
        try:
            result = doctor.until("failed", "move-detach")["move-detach"]
        finally:
            plane.api.apply_objects(role)
        doctor.until("passed", "move-detach")
    assert "on a resource you can't delete" in result["refusal"]
    assert "manifests/permissions/detach-pods.yaml" in result["fix"]


def test_the_budgets_are_tried_in_a_nodepool_that_has_as_many_as_karpenter_allows(
    plane: ControlPlane, world: World, doctor: Doctor
) -> None:
    def set_budgets(budgets: list[Object]) -> None:
        plane.api.patch("NodePool", POOL, {"spec": {"disruption": {"budgets": budgets}}})

    before = world.pool()["spec"]["disruption"]["budgets"]
    set_budgets([{"nodes": "0"}] * 50)
    try:
        with present(plane, policy(POOL, suspend=True, manageBudgets=True)):
            doctor.until("passed", "budget-patch")
    finally:
        set_budgets(before)


def test_a_cordoned_node_proves_nothing_and_recreate_needs_no_node_patch(
    plane: ControlPlane, world: World, doctor: Doctor
) -> None:
    (claim,) = world.claims()
    node = world.node_of(claim)["metadata"]["name"]
    plane.api.kubectl("cordon", node)
    try:
        assert doctor.run()[1]["node-patch"]["status"] == "notChecked"
    finally:
        plane.api.kubectl("uncordon", node)
    recreate = policy(POOL)
    recreate["spec"] |= {"strategy": "Recreate", "suspend": True}
    with present(plane, recreate):
        assert "node-patch" not in doctor.run()[1]


def test_the_pre_pull_pod_is_tried_if_the_policy_enables_it(
    plane: ControlPlane, doctor: Doctor
) -> None:
    assert "pre-pull" not in doctor.run()[1]
    has_images = "has(object.spec.volumes) && object.spec.volumes.exists(v, has(v.image))"
    with present(plane, policy(POOL, suspend=True, prePull={"enabled": True})):
        doctor.until("passed", "pre-pull")
        with present(plane, *denial("no-image-volumes", "pods", "CREATE", has_images)):
            results = doctor.until("failed", "pre-pull")
    assert "no-image-volumes says no" in results["pre-pull"]["refusal"]
    assert results["placeholder"]["status"] == "passed"


def test_a_limit_range_that_rejects_the_placeholder_is_named(
    plane: ControlPlane, doctor: Doctor
) -> None:
    limits = [{"type": "Container", "max": {"cpu": "50m"}}]
    with present(plane, thing("v1", "LimitRange", "small", NAMESPACE, spec={"limits": limits})):
        result = doctor.until("failed", "placeholder")["placeholder"]
    assert "maximum cpu usage per Container is 50m" in result["refusal"]
    assert "LimitRange" in result["fix"]
    doctor.until("passed", "placeholder")


def test_the_webhook_passes_only_if_the_api_server_reaches_and_trusts_it(
    plane: ControlPlane, installation: Installation, doctor: Doctor
) -> None:
    drain = GracefulDrain(plane, installation)
    kinds = {"ServiceAccount", "Deployment", "ValidatingWebhookConfiguration"}
    with (
        present(plane, *(one for one in drain.manifests() if one["kind"] in kinds)),
        drain.serving(),
    ):
        results = doctor.until("passed", "eviction-webhook")
        plane.api.kubectl(
            "patch",
            f"validatingwebhookconfiguration/{names.WEBHOOK_CONFIGURATION}",
            "--type=json",
            '--patch=[{"op": "remove", "path": "/webhooks/0/clientConfig/caBundle"}]',
        )
        untrusted = doctor.until("failed", "eviction-webhook")["eviction-webhook"]
    assert "no caBundle" in untrusted["message"]
    # The roles of the graceful drain were left out.
    assert results["eviction-server-permissions"]["status"] == "failed"
    assert "patch deployments.apps" in results["hook-server-permissions"]["message"]


def test_each_query_of_a_hold_is_run(
    plane: ControlPlane, doctor: Doctor, monkeypatch: pytest.MonkeyPatch
) -> None:
    def result_of(query: str, *flags: str) -> Object:
        holds = [{"name": "incident", "query": query}]
        plane.api.patch("RotationPolicy", POOL, {"spec": {"safety": {"holdWhile": holds}}})
        return doctor.run(0, *flags)[1]["hold-query"]

    def set_address(change: str) -> None:
        plane.api.kubectl(
            "set", "env", f"--namespace={NAMESPACE}", f"deployment/{SERVICE_ACCOUNT}", change
        )

    with real_prometheus() as prometheus, present(plane, policy(POOL, suspend=True)):
        assert "no address of Prometheus" in result_of("up == 0")["message"]
        set_address("NODEROTATION_PROMETHEUS_URL=http://prometheus.monitoring.svc:9090/prefix")
        try:
            flag = f"--prometheus-url={prometheus.url}"
            assert result_of("up == 0", flag)["status"] == "passed"
            firing, invalid = result_of("up", flag), result_of("up{", flag)
            assert (firing["status"], 'job="test"' in firing["message"]) == ("warning", True)
            assert (invalid["status"], "parse error" in invalid["refusal"]) == ("failed", True)
            assert result_of("up == 0")["status"] == "notChecked"

            # The API server's proxy refuses addresses on loopback.
            def forward(_client: DryRunClient, path: str) -> Response:
                proxy = "/api/v1/namespaces/monitoring/services/http:prometheus:9090/proxy/prefix"
                if not path.startswith(proxy):
                    return Response(503, {}, b"")
                response = requests.get(prometheus.url + path.removeprefix(proxy), timeout=30)
                return Response(response.status_code, {}, response.content)

            monkeypatch.setattr(DryRunClient, "proxied", forward)
            assert result_of("up")["message"] == firing["message"]
        finally:
            set_address("NODEROTATION_PROMETHEUS_URL-")


def test_old_traces_do_not_hide_that_the_hook_server_has_stopped_answering(
    plane: ControlPlane, doctor: Doctor, server: HookServer
) -> None:
    with present(plane, policy(POOL, suspend=True)):
        doctor.until("passed", "hook-calls", "policy-status")
        # Its Pod stays Ready, as if a NetworkPolicy blocked Metacontroller.
        server.kill()
        try:
            plane.api.patch("NodePool", POOL, {"metadata": {"annotations": {"at": "blocked"}}})
            results = doctor.until("failed", "sync-errors")
            status, _ = doctor.run()
        finally:
            server.start()
    assert (status, results["policy-status"]["status"]) == (1, "passed")
    assert "reported a SyncError" in results["hook-calls"]["message"]
