"""Without values, the chart fits the alerts to the cluster's Prometheus, and ``doctor`` agrees."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from tests.support.real.shipped.monitoring import create_prometheus, install_operator_kinds
from tests.support.real.shipped.shell import Shell
from tests.support.repository.manifest_files import SYSTEM

RELEASE = "noderotation --namespace kube-system"
NOBODY = "Nobody is paged if a new image fails"
BY_NAME = {"matchLabels": {"kubernetes.io/metadata.name": SYSTEM}}
BY_EXPRESSIONS = {
    "matchLabels": None,
    "matchExpressions": [
        {"key": "role", "operator": "In", "values": ["alert-rules", "other"]},
        {"key": "team", "operator": "Exists"},
        {"key": "app.kubernetes.io/name", "operator": "NotIn", "values": ["other"]},
    ],
}


def upgrade(user: Shell, flags: str = "") -> str:
    """Install or upgrade the release, and return Helm's notes."""
    return " ".join(user.run(f"helm upgrade --install {RELEASE} build/chart {flags}").split())


def verdict(user: Shell) -> Any:
    checks = json.loads(user.run("noderotation doctor --wait 0 --output json || :"))["checks"]
    (found,) = (each for each in checks if each["check"] == "alerts")
    return found


def places(user: Shell) -> dict[str, str]:
    found = json.loads(user.run("kubectl get prometheusrules,servicemonitors -A -o json"))["items"]
    return {each["kind"]: each["metadata"]["namespace"] for each in found}


@pytest.fixture(scope="module")
def without_operator(user: Shell) -> tuple[str, Any]:
    """Helm's notes and doctor's verdict from before the cluster got the operator's kinds."""
    found = upgrade(user), verdict(user)
    install_operator_kinds(user)
    return found


@pytest.fixture(autouse=True)
def _no_prometheus(user: Shell, without_operator: object) -> Iterator[None]:
    del without_operator
    yield
    user.run("kubectl delete prometheuses --all --all-namespaces")


def test_without_the_operator_nobody_is_paged(without_operator: tuple[str, Any]) -> None:
    notes, found = without_operator
    sentence = f"{NOBODY}, because the cluster has no Prometheus operator."
    assert sentence in notes
    assert (found["status"], found["message"]) == ("warning", sentence)


@pytest.mark.parametrize(
    ("change", "rules_in", "monitor_in"),
    [
        ({}, SYSTEM, SYSTEM),
        ({"ruleSelector": BY_EXPRESSIONS, "ruleNamespaceSelector": BY_NAME}, SYSTEM, SYSTEM),
        ({"ruleNamespaceSelector": None, "serviceMonitorNamespaceSelector": None}, "o11y", "o11y"),
    ],
)
def test_the_alerts_get_the_labels_and_the_namespace_that_prometheus_selects(
    user: Shell, change: dict[str, Any], rules_in: str, monitor_in: str
) -> None:
    create_prometheus(user, "a-without-pages", alerting=None)
    create_prometheus(user, "o11y", **change)
    assert "The Prometheus o11y/main selects the alerts. Route" in upgrade(user)
    assert places(user) == {"PrometheusRule": rules_in, "ServiceMonitor": monitor_in}
    monitor = json.loads(
        user.run(f"kubectl -n {monitor_in} get servicemonitor noderotation -o json")
    )
    assert monitor["spec"].get("namespaceSelector", {}).get("matchNames", [monitor_in]) == [SYSTEM]
    found = verdict(user)
    assert (found["status"], "o11y/main" in found["message"]) == ("passed", True), found


@pytest.mark.parametrize(
    ("change", "flags", "cause"),
    [
        ({"ruleSelector": None}, "", "no Prometheus selects"),
        ({"ruleNamespaceSelector": {"matchLabels": {"a": "b"}}}, "", "no Prometheus selects"),
        ({}, "--set monitoring.labels.release=other", "no Prometheus selects"),
        ({"alerting": None}, "", "has no Alertmanager"),
        ({}, "--set monitoring.enabled=false", "is not installed"),
    ],
)
def test_the_notes_and_doctor_say_if_nobody_is_paged(
    user: Shell, change: dict[str, Any], flags: str, cause: str
) -> None:
    create_prometheus(user, "o11y", **change)
    assert NOBODY in upgrade(user, f"--reset-values {flags}")
    found = verdict(user)
    assert (found["status"], cause in found["message"]) == ("warning", True), found
