"""``noderotation doctor`` names each protection that is off, and says if nobody would be paged."""

import copy
import json
from collections.abc import Callable
from typing import Any

import pytest
import yaml

from tests.support.api.standin import Reply, Seen, StandIn, status_of
from tests.support.commands.doctor_paths import BINDINGS, DEPLOYMENT, POLICIES
from tests.support.commands.running import Run
from tests.support.hook_calls.mergepatch import merged
from tests.support.repository.manifest_files import (
    ADMISSION,
    EVICTION,
    HOOKS,
    OVERLAYS,
    SYSTEM,
    the,
)

pytestmark = pytest.mark.long

type Cluster = dict[str, Any]
OPERATOR = "/apis/monitoring.coreos.com/v1"
WEBHOOK = DEPLOYMENT.replace(HOOKS, EVICTION)
SETTINGS = f"/api/v1/namespaces/{SYSTEM}/configmaps/noderotation-drain"
FLOWSCHEMA = f"/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas/{EVICTION}"
NETWORK = f"/apis/networking.k8s.io/v1/namespaces/{SYSTEM}/networkpolicies"
RULES, MONITORS = f"{OPERATOR}/prometheusrules", f"{OPERATOR}/servicemonitors"
PROMETHEUSES = f"{OPERATOR}/prometheuses"
DENIED = "denied"
"""The key of what no ServiceAccount is allowed, as (verb, resource) or (verb, resource, namespace)."""
NIGHTLY = {"timezone": "UTC", "days": ["Mon", "Wed", "Fri"], "start": "02:00", "end": "06:00"}
ALL_THREE = {("create", "pods"), ("patch", "nodepools"), ("patch", "pods")}


def monitoring(file: str) -> Any:
    return yaml.safe_load((OVERLAYS / "monitoring" / f"{file}.yaml").read_text())


def policy(**spec: object) -> Any:
    return {
        "apiVersion": "noderotation.io/v1alpha1",
        "kind": "RotationPolicy",
        "metadata": {"name": "nightly", "generation": 1},
        "spec": {"nodePoolSelector": {}, "maintenanceWindows": [NIGHTLY], **spec},
    }


def prometheus(namespace: str = "monitoring", **change: object) -> Any:
    spec: dict[str, Any] = {"alerting": {"alertmanagers": [{"name": "main"}]}}
    for field in ("rule", "serviceMonitor"):
        spec |= {f"{field}Selector": {}, f"{field}NamespaceSelector": {}}
    return {"metadata": {"name": "main", "namespace": namespace}, "spec": merged(spec, change)}


@pytest.fixture
def cluster(server: StandIn) -> Cluster:
    """The default installation with a minimal policy, beside a Prometheus that selects everything."""
    kinds = ("Prometheus", "PrometheusRule", "ServiceMonitor")
    policies = [the("NetworkPolicy", SYSTEM, name) for name in ("default-deny", HOOKS, EVICTION)]
    responses: Cluster = copy.deepcopy(
        {
            "/version": {"gitVersion": "v1.33.1"},
            DEPLOYMENT: the("Deployment", SYSTEM, HOOKS),
            WEBHOOK: the("Deployment", SYSTEM, EVICTION),
            SETTINGS: the("ConfigMap", SYSTEM, "noderotation-drain"),
            FLOWSCHEMA: the("FlowSchema", None, EVICTION),
            **{
                f"{BINDINGS}/{e['metadata']['name']}": e
                for e in ADMISSION
                if e["kind"].endswith("Binding")
            },
            POLICIES: {"items": [policy()]},
            OPERATOR: {"resources": [{"kind": kind} for kind in kinds]},
            RULES: {"items": [monitoring("prometheusrule")]},
            MONITORS: {"items": [monitoring("servicemonitor")]},
            PROMETHEUSES: {"items": [prometheus()]},
            NETWORK: {"items": [*policies, monitoring("networkpolicy")]},
            DENIED: set(),
        }
    )
    for name in (SYSTEM, "monitoring", "other"):
        labels = {"kubernetes.io/metadata.name": name}
        responses[f"/api/v1/namespaces/{name}"] = {"metadata": {"name": name, "labels": labels}}

    def respond(seen: Seen) -> Reply:
        if seen.path.endswith("/subjectaccessreviews"):
            asked = seen.body["spec"]["resourceAttributes"]
            scoped = (asked["verb"], asked["resource"], asked["namespace"])
            is_denied = not responses[DENIED].isdisjoint({scoped[:2], scoped})
            return Reply(201, {"status": {"allowed": not is_denied}})
        found = responses.get(seen.path)
        return status_of(404, "NotFound") if found is None else Reply(200, found)

    server.rules.append(respond)
    return responses


def results(run: Run, check: str) -> list[Any]:
    output = json.loads(run("doctor", "--output=json", "--wait=0").stdout)
    return [one for one in output["checks"] if one["check"] == check]


@pytest.mark.usefixtures("cluster")
@pytest.mark.parametrize("check", ["protections-off", "alerts", "hook-server-permissions"])
def test_the_default_installation_passes(run: Run, check: str) -> None:
    assert [each["status"] for each in results(run, check)] == ["passed"]


@pytest.mark.parametrize(
    ("spec", "named"),
    [
        ({"strategy": "Surge"}, "strategy: Surge"),
        ({"rotateDrifted": False}, "rotateDrifted: false"),
        ({"manageBudgets": False}, "manageBudgets: false"),
        ({"drift": {"soak": "0s"}}, "drift.soak"),
        ({"safety": {"detachPods": False}}, "detachPods: false"),
    ],
)
def test_a_setting_of_a_policy_is_named(
    run: Run, cluster: Cluster, spec: dict[str, object], named: str
) -> None:
    cluster[POLICIES] = {"items": [policy(**spec)]}
    (found,) = results(run, "protections-off")
    assert found["status"] == "warning"
    assert found["message"].startswith("RotationPolicy nightly")
    assert named in found["message"]


def test_declined_permissions_are_named_before_a_policy_exists(run: Run, cluster: Cluster) -> None:
    cluster[POLICIES], cluster[DENIED] = {"items": []}, ALL_THREE
    (found,) = results(run, "protections-off")
    assert found["status"] == "warning"
    for action in ("evict Pods", "patch NodePools", "patch or delete Pods"):
        assert f"no permission to {action}," in found["message"]
    assert found["fix"].count(" -f manifests/permissions/") == 3


def test_permissions_that_a_policy_needs_fail_once_with_both_ways_out(
    run: Run, cluster: Cluster
) -> None:
    cluster[DENIED] = ALL_THREE
    cluster[DEPLOYMENT]["metadata"]["annotations"] = {"meta.helm.sh/release-name": "rotator"}
    (found,) = results(run, "hook-server-permissions")
    assert found["status"] == "failed"
    values = "moveFirst.enabled=true,manageBudgets.enabled=true,detachPods.enabled=true"
    assert f"--set {values}`" in found["fix"]
    assert "`strategy: Surge` and `manageBudgets: false`" in found["fix"]
    assert results(run, "protections-off") == []


def test_a_missing_permission_to_delete_dead_pods_is_a_warning(run: Run, cluster: Cluster) -> None:
    cluster[DENIED] = {("delete", "pods", "")}
    (found,) = results(run, "hook-server-permissions")
    assert found["status"] == "warning"
    assert "is not allowed to: delete pods." in found["message"]
    assert "manifests/permissions/detach-pods.yaml" in found["fix"]


def test_a_missing_graceful_drain_is_named(run: Run, cluster: Cluster) -> None:
    del cluster[WEBHOOK]
    (found,) = results(run, "protections-off")
    assert (found["status"], "no graceful drain" in found["message"]) == ("warning", True)


def test_a_weakened_graceful_drain_is_named(run: Run, cluster: Cluster) -> None:
    cluster[SETTINGS]["data"] |= {"protectLastReplica": "false", "enabledAnnotation": "a/b"}
    del cluster[FLOWSCHEMA]
    (found,) = results(run, "protections-off")
    for named in ("protectLastReplica: false", "without the annotation a/b", "no FlowSchema"):
        assert named in found["message"]


def with_prometheus(*servers: Any) -> Callable[[Cluster], None]:
    return lambda cluster: cluster.update({PROMETHEUSES: {"items": [*servers]}})


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        (lambda cluster: cluster.pop(OPERATOR), "the cluster has no Prometheus operator"),
        (lambda cluster: cluster[RULES]["items"].clear(), "the PrometheusRule noderotation is not"),
        (lambda cluster: cluster[MONITORS]["items"].clear(), "the ServiceMonitor noderotation is"),
        (with_prometheus(), "no Prometheus selects"),
        (with_prometheus(prometheus(ruleSelector=None)), "no Prometheus selects"),
        (with_prometheus(prometheus(ruleNamespaceSelector=None)), "no Prometheus selects"),
        (
            with_prometheus(prometheus(serviceMonitorSelector={"matchLabels": {"release": "a"}})),
            "no Prometheus selects",
        ),
        (with_prometheus(prometheus(alerting=None)), "the Prometheus monitoring/main has no Alert"),
        (with_prometheus(prometheus("other")), f"no NetworkPolicy in {SYSTEM} lets"),
        (
            lambda cluster: cluster[DENIED].add(("list", "services")),
            "the Prometheus monitoring/main may not list services",
        ),
    ],
)
def test_each_missing_link_to_a_page_is_named(
    run: Run, cluster: Cluster, change: Callable[[Cluster], object], cause: str
) -> None:
    change(cluster)
    (found,) = results(run, "alerts")
    assert found["status"] == "warning"
    assert found["message"].startswith(f"Nobody is paged if a new image fails, because {cause}")


def test_one_prometheus_that_pages_is_enough(run: Run, cluster: Cluster) -> None:
    with_prometheus(prometheus(alerting=None), prometheus("other"))(cluster)
    cluster[NETWORK]["items"].clear()
    (found,) = results(run, "alerts")
    assert (found["status"], "other/main" in found["message"]) == ("passed", True)


def test_admission_policies_that_are_missing_or_only_warn_are_named(
    run: Run, cluster: Cluster
) -> None:
    del cluster[f"{BINDINGS}/noderotation-pod-creations"]
    cluster[f"{BINDINGS}/noderotation-updates"]["spec"]["validationActions"] = ["Warn"]
    (found,) = results(run, "protections-off")
    assert found["message"].endswith(": noderotation-pod-creations, noderotation-updates.")
    assert "manifests/admission" in found["fix"]
