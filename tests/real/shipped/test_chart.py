"""The chart renders what kustomize renders, and each value reaches its place."""

import base64
import json
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest
import yaml

from hooks import names
from hooks.protocol.drain_settings import parse_namespace_selector
from hooks.rotation.model.selectors import matches
from tests.support.compatibility.releases import files
from tests.support.hook_calls.mergepatch import merged
from tests.support.real.shipped.rendered import by_name
from tests.support.real.shipped.shell import VERSION, Failed, Shell, blocks
from tests.support.repository.manifest_files import (
    ADMISSION,
    DETACH_PODS,
    DRAIN,
    EVICTION,
    HOOKS,
    MANAGE_BUDGETS,
    MANIFESTS,
    MOVE_FIRST,
    OVERLAYS,
    SYSTEM,
    metacontroller_affinity,
    objects_of,
    the,
)

CHART = "charts/noderotation"
PEM = "-----BEGIN CERTIFICATE-----\n"
TOKEN = "a1" * 32
OWN = "../manifests/overlays/own-metacontroller"
SHARED = {"metacontroller": {"install": False}}
ON = {"enabled": True}
ON_HOST = {**ON, "hostNetwork": True}
CRDS = ("rotationpolicies", "rotationrecords", "nodeinventories")
WEBHOOK = "ValidatingWebhookConfiguration/graceful-drain"
NAMESPACE_NAME = "kubernetes.io/metadata.name"
SPREAD = {
    "topologyKey": "kubernetes.io/hostname",
    "maxSkew": 1,
    "whenUnsatisfiable": "DoNotSchedule",
}
OFF = {"enabled": False}
EVERYTHING: dict[str, Any] = {
    "drain": {},
    "monitoring": ON,
    "policies": {"api": {"nodePoolSelector": {}, "maintenanceWindows": []}},
}
WITH_OPERATOR = f"{CHART} --api-versions monitoring.coreos.com/v1"
PERMISSIONS = {"moveFirst": MOVE_FIRST, "manageBudgets": MANAGE_BUDGETS, "detachPods": DETACH_PODS}
STORED = [
    pytest.param(record["defaults"], values, id=f"{path.parent.name}: {title}")
    for path in files("helm.json")
    for record in [json.loads(path.read_text())]
    for title, values in record["releases"].items()
]
"""The defaults of each released chart, and the values that its releases have stored."""


def render(shell: Shell, values: dict[str, Any], chart: str = CHART) -> dict[str, Any]:
    given = values | {"drain": {"token": TOKEN} | values.get("drain", {})}
    return by_name(shell.run(f"helm template noderotation {chart} -f -", yaml.safe_dump(given)))


def keys_of(objects: Iterable[Any]) -> set[str]:
    return {f"{one['kind']}/{one['metadata']['name']}" for one in objects}


def drop_checksum(pod: Any) -> None:
    del pod["metadata"]["annotations"]["checksum/drain"]
    if not pod["metadata"]["annotations"]:
        del pod["metadata"]["annotations"]


def containers_of(found: dict[str, Any]) -> dict[str, Any]:
    listed = found[f"Deployment/{HOOKS}"]["spec"]["template"]["spec"]["containers"]
    return {each["name"]: each for each in listed}


def notes(shell: Shell, values: dict[str, Any]) -> str:
    command = "helm install noderotation build/chart --dry-run=client --output=json -f -"
    return " ".join(json.loads(shell.run(command, yaml.safe_dump(values)))["info"]["notes"].split())


@pytest.mark.parametrize(
    ("overlay", "chart", "values"),
    [
        ({}, CHART, {}),
        ({"components": []}, CHART, SHARED),
        ({"resources": ["../manifests", "../manifests/overlays/monitoring"]}, WITH_OPERATOR, {}),
        (
            {"components": [OWN, "../manifests/overlays/drain-own-certificates"]},
            CHART,
            {"drain": {"certificate": "own", "caBundle": PEM}},
        ),
    ],
)
def test_it_has_the_objects_of_the_manifests(
    shell: Shell, overlay: dict[str, Any], chart: str, values: dict[str, Any]
) -> None:
    shell.run(f"helm lint --strict {CHART} -f -", yaml.safe_dump(values))
    script = "mkdir -p same; cat >same/kustomization.yaml; kubectl kustomize same"
    whole = {"resources": ["../manifests"], "components": [OWN]} | overlay
    expected = by_name(shell.run(script, yaml.safe_dump(whole)))
    found = render(shell, values, chart)
    # What those who use kustomize do by hand.
    secret = found.pop("Secret/noderotation-eviction-token")
    assert base64.b64decode(secret["data"]["token"]).decode() == TOKEN
    expected[WEBHOOK]["webhooks"][0]["clientConfig"]["service"]["path"] += f"/{TOKEN}"
    if values == SHARED:
        assert (
            len(base64.b64decode(found.pop("Secret/noderotation-hook-token")["data"]["token"]))
            == 64
        )
    else:
        for name, crd in by_name(shell.run(f"cd same; kubectl kustomize {OWN}/crds")).items():
            crd["metadata"]["annotations"]["helm.sh/resource-policy"] = "keep"
            expected[name] = crd
    for crd in (found[f"CustomResourceDefinition/{plural}.noderotation.io"] for plural in CRDS):
        assert crd["metadata"]["annotations"].pop("helm.sh/resource-policy") == "keep"
    for pod in pod_templates(found):
        drop_checksum(pod)
    if "drain" in values:
        (webhook,) = found[WEBHOOK]["webhooks"]
        assert base64.b64decode(webhook["clientConfig"].pop("caBundle")).decode() == PEM
    assert found == expected


@pytest.mark.parametrize("part", PERMISSIONS)
def test_a_value_declines_only_its_permission(shell: Shell, part: str) -> None:
    assert render(shell, {}).keys() - render(shell, {part: OFF}).keys() == keys_of(
        PERMISSIONS[part]
    )
    assert f"are off, because of their values: {part}.enabled: " in notes(shell, {part: OFF})


def test_values_decline_the_graceful_drain_and_its_parts(shell: Shell) -> None:
    whole = render(shell, {}).keys()
    for_metacontroller = yaml.safe_load_all(
        (OVERLAYS / "metacontroller-rights/drain.yaml").read_text()
    )
    drain = keys_of((*DRAIN, *objects_of(MANIFESTS / "certificate"), *for_metacontroller))
    drain.add("Secret/noderotation-eviction-token")
    assert whole - render(shell, {"drain": OFF}).keys() == drain
    level = {f"{kind}/{EVICTION}" for kind in ("FlowSchema", "PriorityLevelConfiguration")}
    assert whole - render(shell, {"drain": {"flowSchema": False}}).keys() == level
    assert "drain.enabled: " in notes(shell, {"drain": OFF})
    assert "drain.protectLastReplica: " in notes(shell, {"drain": {"protectLastReplica": False}})
    assert "are off" not in notes(shell, {})


@pytest.mark.parametrize(
    ("kinds", "values", "has_alerts"),
    [
        ("PrometheusRule ServiceMonitor", {}, True),
        ("PrometheusRule ServiceMonitor", {"monitoring": OFF}, False),
        ("ServiceMonitor", {}, False),
    ],
)
def test_the_alerts_follow_the_kinds_that_argo_cd_passes(
    shell: Shell, kinds: str, values: dict[str, Any], has_alerts: bool
) -> None:
    served = "".join(f",monitoring.coreos.com/v1/{kind}" for kind in kinds.split())
    assert (
        "PrometheusRule/noderotation" in render(shell, values, WITH_OPERATOR + served)
    ) is has_alerts


def test_without_the_operator_the_notes_say_that_nobody_is_paged(shell: Shell) -> None:
    assert "Nobody is paged if a new image fails, because the cluster has no" in notes(shell, {})


def test_argo_cd_must_be_told_who_runs_metacontroller(shell: Shell) -> None:
    chart = f"{CHART} --api-versions metacontroller.k8s.io/v1alpha1"
    with pytest.raises(Failed, match=r"Set metacontroller\.install=false if you run it yourself"):
        render(shell, {}, chart)
    for install in (True, False):
        found = render(shell, {"metacontroller": {"install": install}}, chart)
        assert ("metacontroller" in containers_of(found)) is install


@pytest.mark.parametrize("tag", ["", "1.10"])
def test_make_chart_writes_the_image_into_the_values(shell: Shell, tag: str) -> None:
    make = f"make --silent chart IMAGE=example.com:5000/ours TAG={tag}"
    script = f"trap 'make --silent chart' EXIT; {make}; helm template build/chart"
    images = {
        pod["spec"]["containers"][0]["image"] for pod in pod_templates(by_name(shell.run(script)))
    }
    assert images == {f"example.com:5000/ours:{tag or VERSION}"}


@pytest.mark.parametrize("variable", ["IMAGE=example.com/ours:1", "IMAGE='a b'", "TAG=a/b"])
def test_make_chart_refuses_an_invalid_image(shell: Shell, variable: str) -> None:
    with pytest.raises(Failed, match=f"\n{variable.partition('=')[0]} '"):
        shell.run(f"make --silent chart {variable}")


@pytest.mark.parametrize(("defaults", "values"), STORED)
def test_stored_values_get_every_protection_that_they_do_not_decline(
    shell: Shell, defaults: dict[str, Any], values: dict[str, Any]
) -> None:
    """This is what `helm upgrade --reset-then-reuse-values` renders."""
    del defaults
    found = render(shell, values)
    for part, objects in PERMISSIONS.items():
        assert (keys_of(objects) <= found.keys()) is (values.get(part) != OFF)
    assert keys_of(DRAIN) <= found.keys()
    assert found["ConfigMap/noderotation-drain"]["data"]["protectLastReplica"] == "true"


@pytest.mark.parametrize(("defaults", "values"), STORED)
def test_reused_defaults_keep_what_the_release_had(
    shell: Shell, defaults: dict[str, Any], values: dict[str, Any]
) -> None:
    """This is what `helm upgrade --reuse-values` renders, or a full copy of the old values.yaml."""
    reused = merged(defaults, values)
    found, printed = render(shell, reused), notes(shell, reused)
    for part, objects in (PERMISSIONS | {"drain": [the("Deployment", SYSTEM, EVICTION)]}).items():
        had_it = reused["recommended"] or reused[part]["enabled"]
        assert (keys_of(objects) <= found.keys()) is had_it
        assert (f"{part}.enabled: " not in printed) is had_it
    assert ("also set recommended=false" in printed) is reused["recommended"]
    assert ("metacontroller" in containers_of(found)) is reused["metacontroller"]["install"]


def test_metacontroller_keeps_its_empty_preference(shell: Shell) -> None:
    found = render(shell, {})
    pod = found[f"Deployment/{HOOKS}"]["spec"]["template"]["spec"]
    assert pod["affinity"]["nodeAffinity"] == metacontroller_affinity()["nodeAffinity"]


@pytest.mark.parametrize(
    ("strategy", "may_evict"),
    [({}, False), ({"strategy": "Recreate"}, False), ({"strategy": "MoveFirst"}, True)],
)
def test_a_policy_with_move_first_brings_the_permission_to_evict(
    shell: Shell, strategy: dict[str, str], may_evict: bool
) -> None:
    spec: dict[str, Any] = {"nodePoolSelector": {}, "maintenanceWindows": []}
    found = render(shell, {"moveFirst": OFF, "policies": {"a": spec | strategy, "b": spec}})
    assert (f"ClusterRoleBinding/{names.EVICTION_ROLE}" in found) is may_evict


def test_holds_and_notifications_render_what_the_guides_overlay_renders(shell: Shell) -> None:
    (overlay,) = blocks("docs/guides/on-call.md", "yaml", "Without Helm")
    script = "mkdir on-call; cat >on-call/kustomization.yaml; kubectl kustomize on-call"
    expected = by_name(shell.run(script, overlay))
    values = {
        **SHARED,
        "prometheus": {"url": "http://prometheus-operated.monitoring.svc:9090"},
        "notifications": {**ON, "clusterName": "prod-eu"},
    }
    found = render(shell, values)
    for pod in pod_templates(found):
        drop_checksum(pod)
    for name in (name for name in {*expected, *found} if name.startswith(("Net", "Deployment"))):
        assert found[name] == expected[name]


@pytest.mark.parametrize(
    ("values", "ports"),
    [
        ({"prometheus": {"url": "http://thanos.monitoring.svc:10902/x:1"}}, [9090, 10902]),
        ({"prometheus": {"url": "https://[::1]", "ports": [8481]}}, [8481, 443]),
        ({"prometheus": {"url": "http://prometheus", "ports": None}}, [9090, 80]),
        ({"notifications": {**ON, "clusterName": "a", "ports": [25]}}, [25]),
    ],
)
def test_the_network_policy_allows_the_configured_ports(
    shell: Shell, values: dict[str, Any], ports: list[int]
) -> None:
    (rule,) = render(shell, values)[f"NetworkPolicy/noderotation-{next(iter(values))}"]["spec"][
        "egress"
    ]
    assert rule == {"ports": [{"port": port, "protocol": "TCP"} for port in ports]}


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"prometheus": {"url": "https://me:s3cret@example.com"}}, "without credentials"),
        ({"notifications": ON}, "notifications.clusterName is empty"),
    ],
)
def test_unusable_values_for_on_call_are_refused(
    shell: Shell, values: dict[str, Any], message: str
) -> None:
    with pytest.raises(Failed, match=message) as failure:
        render(shell, values)
    assert "s3cret" not in str(failure.value)


def test_a_generated_certificate_is_installed_like_ones_own(shell: Shell) -> None:
    values = {"token": {"create": False}}
    found = render(shell, {**values, "drain": {**ON, "certificate": "generated"}})
    data = found.pop("Secret/noderotation-eviction-tls")["data"]
    assert data.keys() == {"ca.crt", "tls.crt", "tls.key"}
    own = {**ON, "certificate": "own", "caBundle": base64.b64decode(data["ca.crt"]).decode()}
    assert found == render(shell, {**values, "drain": own})


def test_by_default_no_secret_is_read_and_no_call_leaves_the_pod(shell: Shell) -> None:
    for values in ({}, {"metacontroller": {"readsSecrets": False}}):
        found = render(shell, values)
        for unwanted in ("'secrets'", "noderotation-hook-token", "StatefulSet", ".svc:8080"):
            assert unwanted not in str(
                [each for name, each in found.items() if not name.startswith("Custom")]
            )
    with pytest.raises(
        Failed, match="readsSecrets=false no longer works with a Metacontroller that"
    ):
        render(shell, {"metacontroller": {"install": False, "readsSecrets": False}})


def test_the_webhook_gets_a_random_token_unless_every_sync_would_change_it(shell: Shell) -> None:
    def path() -> str:
        found = render(shell, {"drain": {"token": ""}})
        token = base64.b64decode(
            found["Secret/noderotation-eviction-token"]["data"]["token"]
        ).decode()
        assert re.fullmatch("[a-z0-9]{64}", token)
        given = found[WEBHOOK]["webhooks"][0]["clientConfig"]["service"]["path"]
        assert given == f"{names.ADMISSION_EVICTION}/{token}"
        return str(given)

    assert path() != path()
    with pytest.raises(Failed, match=r"Set drain\.token to the output of"):
        render(shell, {"drain": {"token": ""}, "token": {"create": False}})
    with pytest.raises(Failed, match=r"Set drain\.token to the output of"):
        render(shell, {"drain": {"token": ""}}, f"{CHART} --api-versions karpenter.sh/v1")


def test_the_admission_policies_can_tolerate_keys_warn_or_be_declined(shell: Shell) -> None:
    (overlay,) = blocks("docs/guides/install-options.md", "yaml", "The admission policies")
    script = "mkdir -p warn; cat >warn/kustomization.yaml; kubectl kustomize warn"
    expected = by_name(
        shell.run(script, overlay.replace("['example.com/']", '[\\"example.com/\\"]'))
    )
    values = {"admissionPolicies": {"action": "Warn", "toleratedPrefixes": ["example.com/"]}}
    found = render(shell, values)
    for name in keys_of(ADMISSION):
        assert found[name] == expected[name]
    declined = {"admissionPolicies": OFF}
    assert found.keys() - render(shell, declined).keys() == keys_of(ADMISSION)
    for weakened in (values, declined):
        assert "admissionPolicies: Whoever controls" in notes(shell, weakened)


def test_metacontrollers_placement_is_added_to_the_hook_servers(shell: Shell) -> None:
    own = {"nodeSelector": {"role": "system"}, "imagePullSecrets": [{"name": "mirror"}]}
    found = render(shell, {"metacontroller": own, "imagePullSecrets": [{"name": "mine"}]})
    hooks, webhook = (pod["spec"] for pod in pod_templates(found))
    assert hooks["nodeSelector"] == webhook["nodeSelector"] | own["nodeSelector"]
    assert hooks["imagePullSecrets"] == [{"name": "mine"}, {"name": "mirror"}]


def test_its_package_stands_alone(shell: Shell, tmp_path: Path) -> None:
    shell.run(f"helm package {CHART} --destination {tmp_path}")
    values = {"monitoring": ON, "token": {"create": False}}
    assert render(shell, values, f"{tmp_path}/noderotation-{VERSION}.tgz") == render(shell, values)


def test_values_reach_both_servers(shell: Shell) -> None:
    placing = {
        "priorityClassName": "high",
        "nodeSelector": {"kubernetes.io/os": "linux", "role": "system"},
        "tolerations": [{"operator": "Exists"}],
        "imagePullSecrets": [{"name": "mine"}],
    }
    own = {"resources": {"limits": {"memory": "3Gi"}}, "env": {"NODEROTATION_BODY_LIMIT": 8000000}}
    found = render(
        shell,
        {
            **SHARED,
            **placing,
            **own,
            "replicas": 3,
            "drain": {**ON, **own, "replicas": 0},
            "image": {"repository": "example.com:5000/ours", "tag": "7", "pullPolicy": "Always"},
            "podAnnotations": {"a": "{{ b }}"},
            "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []}},
        },
    )
    for name, replicas in ((HOOKS, 3), (EVICTION, 0)):
        spec = found[f"Deployment/{name}"]["spec"]
        metadata, pod = spec["template"]["metadata"], spec["template"]["spec"]
        (container,) = pod["containers"]
        assert spec["replicas"] == replicas
        assert metadata["labels"]["app.kubernetes.io/version"] == VERSION
        assert metadata["annotations"]["a"] == "{{ b }}"
        assert {key: pod[key] for key in placing} == placing
        assert pod["affinity"].keys() == {"nodeAffinity", "podAntiAffinity"}
        assert container["image"] == "example.com:5000/ours:7"
        assert container["imagePullPolicy"] == "Always"
        assert container["resources"]["limits"] == {"memory": "3Gi"}
        assert {"name": "NODEROTATION_BODY_LIMIT", "value": "8000000"} in container["env"]


@pytest.mark.parametrize(
    ("setting", "thing", "shown"),
    [
        ("suspend=true", f"Deployment/{HOOKS}", "'NODEROTATION_SUSPEND', 'value': 'true'"),
        ("placeholderImage=idle:1", f"Deployment/{HOOKS}", "_IMAGE', 'value': 'idle:1'"),
        (
            "placeholderLabels.team=a",
            f"Deployment/{HOOKS}",
            """_LABELS', 'value': '{"team":"a"}'""",
        ),
        (f"image.digest=sha256:{'0' * 64}", f"Deployment/{HOOKS}", f"'{HOOKS}@sha256:000"),
        (
            "metacontroller.install=false,metacontroller.namespace=x",
            f"NetworkPolicy/{HOOKS}",
            "metadata.name': 'x'",
        ),
        ("drain.rolloutTimeout=20m", "ConfigMap/noderotation-drain", "'rolloutTimeout': '20m'"),
        ("drain.protectLastReplica=false", "ConfigMap/noderotation-drain", "LastReplica': 'false'"),
        ("monitoring.labels.release=x", "ServiceMonitor/noderotation", "'release': 'x'"),
        (
            "monitoring.prometheus.namespace=x",
            "NetworkPolicy/noderotation-metrics",
            "data.name': 'x'",
        ),
        ("monitoring.prometheus.name=x", "NetworkPolicy/noderotation-metrics", "io/name': 'x'"),
    ],
)
def test_a_value_reaches_its_object(shell: Shell, setting: str, thing: str, shown: str) -> None:
    assert shown in str(render(shell, {"monitoring": ON}, f"{CHART} --set {setting}")[thing])


@pytest.mark.parametrize("certificate", ["cert-manager", "own"])
def test_webhook_annotations_are_added_to_the_charts_own(shell: Shell, certificate: str) -> None:
    drain = {**ON, "certificate": certificate, "caBundle": PEM}

    def annotations(added: dict[str, str]) -> Any:
        found = render(shell, {"drain": {**drain, "webhookAnnotations": added}})
        return found["ValidatingWebhookConfiguration/graceful-drain"]["metadata"]["annotations"]

    shipped = annotations({})
    assert shipped["admissions.enforcer/disabled"] == "true"
    for added in ({"example.com/team": "platform"}, {"admissions.enforcer/disabled": "false"}):
        assert annotations(added) == shipped | added


def without_generated_data(found: dict[str, Any]) -> dict[str, Any]:
    """Return the objects without the token and the certificate, which differ in every rendering."""
    for one in found.values():
        if one["kind"] == "Secret":
            del one["data"]
    found[WEBHOOK]["webhooks"][0]["clientConfig"].pop("caBundle", None)
    return found


def pod_templates(found: dict[str, Any]) -> list[Any]:
    return [found[f"Deployment/{name}"]["spec"]["template"] for name in (HOOKS, EVICTION)]


@pytest.mark.parametrize("certificate", ["cert-manager", "generated"])
def test_common_labels_reach_every_object_and_pod_but_no_selector(
    shell: Shell, certificate: str
) -> None:
    labels = {"example.com/team": "platform", "cost-center": "4711", "audited": "true", "empty": ""}
    values = {**EVERYTHING, "drain": {**EVERYTHING["drain"], "certificate": certificate}}
    expected = without_generated_data(render(shell, values))
    assert {"Secret/noderotation-eviction-token", "RotationPolicy/api"} <= expected.keys()
    for one in (*expected.values(), *pod_templates(expected)):
        one["metadata"].setdefault("labels", {}).update(labels)
    assert without_generated_data(render(shell, {**values, "commonLabels": labels})) == expected


def test_pod_labels_reach_only_the_pods(shell: Shell) -> None:
    labels = {"sidecar.istio.io/inject": "false"}
    expected = without_generated_data(render(shell, EVERYTHING))
    for pod in pod_templates(expected):
        pod["metadata"]["labels"].update(labels)
    assert without_generated_data(render(shell, {**EVERYTHING, "podLabels": labels})) == expected


def test_specific_labels_take_precedence_over_common_labels(shell: Shell) -> None:
    found = render(
        shell,
        {
            "commonLabels": {"team": "common"},
            "podLabels": {"team": ""},
            "monitoring": {**ON, "labels": {"team": "monitoring"}},
        },
    )
    assert [pod["metadata"]["labels"]["team"] for pod in pod_templates(found)] == ["", ""]
    assert found["ServiceMonitor/noderotation"]["metadata"]["labels"]["team"] == "monitoring"
    assert found[f"Deployment/{HOOKS}"]["metadata"]["labels"]["team"] == "common"


@pytest.mark.parametrize("value", ["commonLabels", "podLabels"])
def test_labels_that_something_relies_on_are_refused(shell: Shell, value: str) -> None:
    keys = {
        "app.kubernetes.io/managed-by",
        "pod-template-hash",
        NAMESPACE_NAME,
        "rbac.authorization.k8s.io/aggregate-to-view",
        "metacontroller.k8s.io/decorator-controller",
        names.NODEPOOL_LABEL,
        names.SURGE_FOR,
    }
    found = render(shell, EVERYTHING)
    for one in (*found.values(), *pod_templates(found)):
        keys.update(one["metadata"].get("labels", {}))
    for key in sorted(keys):
        message = f'{value} has the reserved key "{key}" with the value "mine". Remove that key'
        with pytest.raises(Failed, match=re.escape(message)):
            render(shell, {value: {key: "mine"}})


@pytest.mark.parametrize("value", ["commonLabels", "podLabels", "placeholderLabels"])
@pytest.mark.parametrize(
    ("labels", "message"),
    [
        ({"my team": "a"}, 'has the invalid key "my team"'),
        ({"team": "a b"}, 'gives team the invalid value "a b"'),
        ({"app.kubernetes.io/name": "a"}, "has the reserved key"),
    ],
)
def test_all_values_with_labels_are_checked(
    shell: Shell, value: str, labels: dict[str, str], message: str
) -> None:
    with pytest.raises(Failed, match=f"{value} {message}"):
        render(shell, {value: labels})


def test_placeholders_may_have_keys_that_are_reserved_only_elsewhere(shell: Shell) -> None:
    values = {
        "placeholderLabels": {"app.kubernetes.io/version": "1"},
        "placeholderAnnotations": {"app.kubernetes.io/name": "any text"},
    }
    assert "any text" in str(render(shell, values)[f"Deployment/{HOOKS}"])


def test_a_spread_constraint_without_a_selector_gets_the_servers_own(shell: Shell) -> None:
    with_selector = [
        {**SPREAD, "topologyKey": "rack", "labelSelector": {"matchLabels": {"team": "a"}}},
        {**SPREAD, "topologyKey": "row", "labelSelector": {}},
    ]
    values = {
        "podLabels": {"team": "a"},
        "topologySpreadConstraints": [SPREAD, *with_selector],
    }
    found = render(shell, values)
    for name in (HOOKS, EVICTION):
        spec = found[f"Deployment/{name}"]["spec"]
        expected = [{**SPREAD, "labelSelector": spec["selector"]}, *with_selector]
        assert spec["template"]["spec"]["topologySpreadConstraints"] == expected


def by_namespace_name(operator: str, *values: str) -> dict[str, Any]:
    return {
        "matchExpressions": [{"key": NAMESPACE_NAME, "operator": operator, "values": [*values]}]
    }


@pytest.mark.parametrize(
    ("given", "covered"),
    [
        ({}, {"shop", "batch"}),
        ({"matchLabels": {}, "matchExpressions": []}, {"shop", "batch"}),
        ({"matchLabels": {"drain": "on"}}, {"shop"}),
        ({"matchLabels": {NAMESPACE_NAME: "kube-system"}}, set()),
        (by_namespace_name("Exists"), {"shop", "batch"}),
        (by_namespace_name("NotIn", "shop"), {"batch"}),
        (by_namespace_name("In", "batch", "kube-system", SYSTEM), {"batch"}),
        ({"matchLabels": {"drain": "on"}, **by_namespace_name("NotIn", "shop")}, set()),
    ],
)
def test_the_namespace_selector_only_narrows_the_webhook(
    shell: Shell, given: dict[str, Any], covered: set[str]
) -> None:
    expected = without_generated_data(render(shell, {}))
    found = without_generated_data(render(shell, {"drain": {**ON, "namespaceSelector": given}}))
    # `noderotation plan` reads the selector with the same function.
    selector = parse_namespace_selector(found.pop(WEBHOOK))
    assert selector is not None
    drain_labels = {"shop": "on", "batch": "off", "kube-system": "on", SYSTEM: "on"}
    for namespace, label in drain_labels.items():
        labels = {NAMESPACE_NAME: namespace, "drain": label}
        assert matches(selector, labels) is (namespace in covered), namespace
    del expected[WEBHOOK]
    assert found == expected


def test_values_that_an_older_release_lacks_may_be_missing(shell: Shell) -> None:
    # Helm removes a value that is null, which is the state after `helm upgrade --reuse-values`.
    missing = {
        **EVERYTHING,
        "commonLabels": None,
        "podLabels": None,
        "topologySpreadConstraints": None,
        "drain": {**EVERYTHING["drain"], "namespaceSelector": None},
    }
    expected = without_generated_data(render(shell, EVERYTHING))
    assert without_generated_data(render(shell, missing)) == expected


def test_host_network_moves_only_the_webhook_to_the_host_ports(shell: Shell) -> None:
    drain: dict[str, Any] = {**ON, "hostPorts": {"webhook": 9443, "metrics": 9480}}
    before = render(shell, {"drain": drain, "monitoring": ON, "token": {"create": False}})
    drain["hostNetwork"] = True
    found = render(shell, {"drain": drain, "monitoring": ON, "token": {"create": False}})
    changed = [found[name] for name in sorted(found) if found[name] != before[name]]
    deployment, namespace, webhook_policy, metrics_policy = changed
    assert deployment["metadata"]["name"] == EVICTION
    assert deployment["spec"]["strategy"]["rollingUpdate"] == {"maxSurge": 0, "maxUnavailable": 1}
    pod = deployment["spec"]["template"]["spec"]
    assert (pod["hostNetwork"], pod["dnsPolicy"]) == (True, "ClusterFirstWithHostNet")
    (container,) = pod["containers"]
    assert {"name": "NODEROTATION_BIND", "value": ":9443,:9480"} in container["env"]
    ports = {one["name"]: (one["containerPort"], one["hostPort"]) for one in container["ports"]}
    assert ports == {"webhook": (9443, 9443), "http": (9480, 9480)}
    assert {one["targetPort"] for one in found[f"Service/{EVICTION}"]["spec"]["ports"]} == {*ports}
    labels = namespace["metadata"]["labels"]
    assert labels["pod-security.kubernetes.io/enforce"] == "privileged"
    assert labels["pod-security.kubernetes.io/audit"] == "restricted"
    for policy, allowed in ((webhook_policy, [9443]), (metrics_policy, [8080, 9480])):
        assert [one["port"] for one in policy["spec"]["ingress"][0]["ports"]] == allowed


def test_host_network_changes_nothing_without_the_graceful_drain(shell: Shell) -> None:
    values = {"monitoring": ON, "token": {"create": False}}
    assert render(shell, {**values, "drain": {**OFF, "hostNetwork": True}}) == render(
        shell, {**values, "drain": OFF}
    )


def test_the_history_and_the_maximum_node_age_can_be_set(shell: Shell) -> None:
    history = {"enabled": False, "maxAge": "90d", "maxRecords": 20000}
    found = render(shell, {"history": history, "monitoring": {**ON, "maxNodeAgeDays": 21}})
    container = containers_of(found)["hooks"]
    assert {one["name"]: one["value"] for one in container["env"] if "HISTORY" in one["name"]} == {
        "NODEROTATION_HISTORY": "false",
        "NODEROTATION_HISTORY_MAX_AGE": "90d",
        "NODEROTATION_HISTORY_MAX_RECORDS": "20000",
    }
    assert "age_seconds) > 21 * 24 * 3600" in str(found["PrometheusRule/noderotation"])


def test_what_others_bring_is_left_out(shell: Shell) -> None:
    without = "--set crd.install=false,token.create=false,networkPolicy.enabled=false"
    gone = (
        render(shell, SHARED).keys()
        - render(shell, SHARED, f"{CHART} -n {SYSTEM} {without}").keys()
    )
    kinds = {name.split("/")[0] for name in gone}
    assert kinds == {"Namespace", "CustomResourceDefinition", "Secret", "NetworkPolicy"}


@pytest.mark.parametrize(
    ("values", "said"),
    [
        ({"replica": 3}, "replica"),
        (
            {"nodeSelector": {"a": "1"}, "metacontroller": {"nodeSelector": {"b": "2"}}},
            "different nodes",
        ),
        ({"drain": {"token": "TOKEN"}}, "token"),
        ({"admissionPolicies": {"toleratedPrefixes": [""]}}, "toleratedPrefixes"),
        ({"monitoring": {"enabled": "yes"}}, "enabled"),
        ({"metacontroller": {"install": "no"}}, "install"),
        ({"image": {"repository": "example.com/ours:1"}}, "repository"),
        ({"drain": {"rolloutTimeout": "10"}}, "rolloutTimeout"),
        ({"drain": {**ON, "rolloutTimeout": "24h1s"}}, "at most 24h"),
        ({"drain": {**ON, "rolloutTimeout": "0s"}}, "a positive duration"),
        ({"drain": {**ON, "certificate": "own"}}, "--set-file drain.caBundle"),
        ({"drain": {**ON_HOST, "hostPorts": {"metrics": 8443}}}, "are both 8443"),
        ({"drain": {**ON_HOST, "hostPorts": {"webhook": 443}}}, "webhook"),
        ({"drain": {**ON_HOST, "env": {"NODEROTATION_BIND": ":1"}}}, "set drain.hostPorts"),
        ({"policies": {"api": {"spec": {}}}}, "nodePoolSelector"),
        ({"commonLabels": {"audited": True}}, "audited"),
        ({"topologySpreadConstraints": [{"topologyKey": "rack"}]}, "maxSkew"),
        ({"drain": {"namespaceSelector": {"team": "shop"}}}, "team"),
        ({"drain": {"namespaceSelector": by_namespace_name("Is", "shop")}}, "operator"),
        ({"drain": {"namespaceSelector": by_namespace_name("In")}}, "matchExpressions.0.values"),
        (
            {"drain": {"namespaceSelector": by_namespace_name("Exists", "a")}},
            "matchExpressions.0.values",
        ),
    ],
)
def test_bad_values_are_refused(shell: Shell, values: dict[str, Any], said: str) -> None:
    with pytest.raises(Failed, match=said):
        render(shell, values)


@pytest.mark.parametrize("stored", [True, False])
def test_the_stored_value_recommended_changes_no_default(shell: Shell, stored: bool) -> None:
    fixed = {"token": {"create": False}}
    assert render(shell, fixed | {"recommended": stored}) == render(shell, fixed)


def test_without_a_cluster_metacontroller_needs_no_hooks_and_its_crds_are_never_pruned(
    shell: Shell,
) -> None:
    found = render(shell, {})
    assert "helm.sh/hook" not in str(found)
    crds = [each for name, each in found.items() if name.endswith(".metacontroller.k8s.io")]
    ours = found["CustomResourceDefinition/rotationpolicies.noderotation.io"]
    assert len(crds) == 3
    for crd in crds:
        assert crd["metadata"]["annotations"].items() >= ours["metadata"]["annotations"].items()


def test_the_chart_and_the_kustomization_install_the_same_metacontroller(shell: Shell) -> None:
    found = render(shell, {})
    container = containers_of(found)["metacontroller"]
    text = shell.run("cat prerequisites/metacontroller/kustomization.yaml")
    assert f"?ref={container['image'].partition(':')[2]}\n" in text
    assert container["args"][:2] == re.findall(r"value: (--.*)", text)


def test_every_alert_links_to_the_users_copy_of_the_runbook(shell: Shell) -> None:
    address = "https://git.example.com/noderotation/docs/runbook.md"
    found = render(shell, {"monitoring": {**ON, "runbookUrl": address}})
    (rules,) = (each for each in found.values() if each["kind"] == "PrometheusRule")
    alerts = [e for group in rules["spec"]["groups"] for e in group["rules"] if "alert" in e]
    assert alerts
    for alert in alerts:
        assert alert["annotations"]["runbook_url"] == f"{address}#{alert['alert'].lower()}"
    with pytest.raises(Failed, match='runbookUrl is "wiki/runbook"'):
        render(shell, {"monitoring": {**ON, "runbookUrl": "wiki/runbook"}})
