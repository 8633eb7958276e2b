"""The Prometheus operator's objects, and a real Prometheus that runs the installed rules.

The operator itself does not run. ``doctor`` and the chart's tests judge its selectors.
"""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import requests

from tests.support.hook_calls.mergepatch import merged
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.processes import Child, answers, free_ports
from tests.support.real.e2e.programs import source
from tests.support.real.shipped.following import await_kinds
from tests.support.real.shipped.shell import Shell

STACK = {"matchLabels": {"release": "kube-prometheus-stack"}}
_DURATIONS = {"1m": "2s", "15m": "30s"}
"""The rules' interval and the delay of a page, at 30 times the speed. `make rules` tests the real ones."""


def install_operator_kinds(user: Shell) -> None:
    operator = source("prometheus-operator", "github.com/prometheus-operator/prometheus-operator")
    for kind in ("servicemonitors", "prometheusrules", "prometheuses"):
        crd = operator / f"example/prometheus-operator-crd/monitoring.coreos.com_{kind}.yaml"
        user.run(f"kubectl create -f '{crd}'")
    await_kinds(user)


def create_prometheus(user: Shell, namespace: str, name: str = "main", **change: object) -> None:
    """Create a Prometheus object. Without a ``change``, it has the selectors of kube-prometheus-stack."""
    alertmanager = {"name": "alertmanager", "namespace": namespace, "port": "web"}
    spec: Object = {"serviceAccountName": name, "alerting": {"alertmanagers": [alertmanager]}}
    for field in ("rule", "serviceMonitor"):
        spec |= {f"{field}Selector": STACK, f"{field}NamespaceSelector": {}}
    prometheus = {
        "apiVersion": "monitoring.coreos.com/v1",
        "kind": "Prometheus",
        "metadata": {"name": name, "namespace": namespace},
        "spec": merged(spec, change),
    }
    user.run(f"kubectl get namespace {namespace} || kubectl create namespace {namespace}")
    user.run("kubectl create -f -", json.dumps(prometheus))


@contextmanager
def evaluating(user: Shell, target: str, folder: Path) -> Iterator[str]:
    """Scrape ``target`` and evaluate the cluster's PrometheusRule. Yield the address of Prometheus."""
    assert shutil.which("prometheus"), "needs prometheus (on Debian: apt-get install prometheus)"
    (rules,) = json.loads(user.run("kubectl get prometheusrules -A -o json"))["items"]
    for group in rules["spec"]["groups"]:
        group["interval"] = _DURATIONS[group["interval"]]
        for rule in group["rules"]:
            if rule.get("labels", {}).get("severity") == "critical" and "for" in rule:
                rule["for"] = _DURATIONS.get(rule["for"], rule["for"])
    scrape = {"job_name": "noderotation-hooks", "static_configs": [{"targets": [target]}]}
    config = {
        "global": {"scrape_interval": "2s"},
        "rule_files": ["rules.yaml"],
        "scrape_configs": [scrape],
    }
    (folder / "rules.yaml").write_text(json.dumps(rules["spec"]))
    (folder / "config.yaml").write_text(json.dumps(config))
    (port,) = free_ports(1)
    flags = (
        f"--config.file={folder}/config.yaml",
        f"--storage.tsdb.path={folder}/data",
        f"--web.listen-address=127.0.0.1:{port}",
    )
    child = Child("prometheus", ("prometheus", *flags), folder)
    try:
        child.await_healthy(answers(f"http://127.0.0.1:{port}/-/ready"))
        yield f"http://127.0.0.1:{port}"
    finally:
        child.stop()


def pages(url: str) -> set[tuple[str, str]]:
    """Return the name and the NodePool of each critical alert that has fired so far."""
    query = 'max_over_time(ALERTS{alertstate="firing", severity="critical"}[1h])'
    answer = requests.get(f"{url}/api/v1/query", {"query": query}, timeout=30).json()
    found = (each["metric"] for each in answer["data"]["result"])
    return {(labels["alertname"], labels.get("nodepool", "")) for labels in found}
