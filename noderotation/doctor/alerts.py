"""Checks that a Prometheus loads noderotation's alerts, can scrape its servers, and has an Alertmanager.

The check reads the Prometheus operator's objects. It cannot see Alertmanager's routes, or rules that the
user has loaded in another way, so it only warns.
"""

from collections.abc import Mapping
from typing import Final

from hooks import names
from hooks.cluster.resources import NAMESPACES, Resource
from hooks.cluster.responses import Json
from hooks.protocol.placement import selector
from hooks.rotation.model.selectors import Selector, matches
from noderotation.doctor.installation import MAX_OBJECTS, Installation
from noderotation.doctor.permissions import is_allowed
from noderotation.doctor.required_permissions import Permission
from noderotation.doctor.results import Outcome, passed, warning
from noderotation.doctor.workloads import find

_OPERATOR: Final = "/apis/monitoring.coreos.com/v1"
_KINDS: Final = {"PrometheusRule": "rule", "ServiceMonitor": "serviceMonitor"}
"""For each kind, how the names of its two selectors in a Prometheus begin."""
_NAME: Final = "noderotation"
_NETWORKPOLICIES: Final = Resource("/apis/networking.k8s.io/v1", "networkpolicies")
_METRICS_PORT: Final = 8080
_ANY_PEER: Final[Json] = {"namespaceSelector": {}}
_GUIDE: Final = "docs/guides/on-call.md#monitoring"
_NOBODY: Final = "Nobody is paged if a new image fails, because"


def check_alerts(installation: Installation) -> Outcome | None:
    """Return whether an alert would reach an Alertmanager, or None if noderotation is not installed."""
    if installation.hook_server is None:
        return None
    client = installation.client
    served = {each["kind"] for each in (find(client, _OPERATOR) or {}).get("resources") or ()}
    if not served >= _KINDS.keys():
        return warning(
            f"{_NOBODY} the cluster has no Prometheus operator.",
            f"Install the operator and upgrade noderotation, or load the alerts yourself ({_GUIDE})."
            " This command cannot see alerts that you have loaded yourself.",
        )
    ours = {}
    for kind in _KINDS:
        found = client.first(f"{_OPERATOR}/{kind.lower()}s", 1, fields=f"metadata.name={_NAME}")
        if not found:
            return warning(
                f"{_NOBODY} the {kind} {_NAME} is not installed.",
                installation.advice("monitoring.enabled=true", "manifests/overlays/monitoring"),
            )
        ours[kind] = found[0]
    servers = []
    if "Prometheus" in served:
        servers = client.first(f"{_OPERATOR}/prometheuses", MAX_OBJECTS)
    selecting = [
        server
        for server in servers
        if all(_selects(installation, server, _KINDS[kind], ours[kind]) for kind in _KINDS)
    ]
    if not selecting:
        return warning(
            f"{_NOBODY} no Prometheus selects the PrometheusRule and the ServiceMonitor {_NAME}.",
            "Upgrade the Helm release, which fits them to your Prometheus. With Argo CD or kustomize,"
            f" give them the labels and the namespace that it selects ({_GUIDE}).",
        )
    obstacles = [_obstacle(installation, server) for server in selecting]
    if None not in obstacles:
        return obstacles[0]
    return passed(
        f"The Prometheus {_key(selecting[obstacles.index(None)])} selects the alerts, may scrape"
        " noderotation, and has an Alertmanager."
    )


def _selects(installation: Installation, server: Json, field: str, thing: Json) -> bool:
    objects = selector(server["spec"].get(f"{field}Selector"))
    if objects is None or not matches(objects, _labels(thing)):
        return False
    namespace = thing["metadata"]["namespace"]
    # With this setting, a ServiceMonitor finds only the Services of its own namespace.
    is_confined = field == "serviceMonitor" and server["spec"].get("ignoreNamespaceSelectors")
    if is_confined and namespace != installation.namespace:
        return False
    namespaces = selector(server["spec"].get(f"{field}NamespaceSelector"))
    if namespaces is None:
        return bool(namespace == server["metadata"]["namespace"])
    return matches(namespaces, _namespace_labels(installation, namespace))


def _obstacle(installation: Installation, server: Json) -> Outcome | None:
    """Return what keeps a Prometheus that selects the alerts from sending them, if anything does."""
    spec, namespace = server["spec"], server["metadata"]["namespace"]
    subject = f"the Prometheus {_key(server)}"
    alertmanagers = (spec.get("alerting") or {}).get("alertmanagers")
    if not (alertmanagers or spec.get("additionalAlertManagerConfigs")):
        return warning(f"{_NOBODY} {subject} has no Alertmanager.", "Set its spec.alerting.")
    user = f"system:serviceaccount:{namespace}:{spec.get('serviceAccountName') or 'default'}"
    for resource in ("services", "pods"):
        if not is_allowed(installation, user, Permission("list", "", resource, names.NAMESPACE)):
            return warning(
                f"{_NOBODY} {subject} may not list {resource} in {installation.namespace}.",
                f"Upgrade the Helm release, or allow {user} to list and watch the services,"
                " endpoints, endpointslices and pods there.",
            )
    if not _is_admitted(installation, server):
        return warning(
            f"{_NOBODY} no NetworkPolicy in {installation.namespace} lets {subject} scrape"
            " noderotation.",
            f"Set the chart value monitoring.prometheus.namespace={namespace}, or change the"
            f" NetworkPolicy noderotation-metrics ({_GUIDE}).",
        )
    return None


def _is_admitted(installation: Installation, server: Json) -> bool:
    """Return whether the NetworkPolicies of the hook server may admit the Pods of a Prometheus."""
    hook_labels = _labels(installation.require_hook_server().manifest["spec"]["template"])
    path = _NETWORKPOLICIES.collection_path(installation.namespace)
    applying = [
        spec
        for spec in (each["spec"] for each in installation.client.first(path, MAX_OBJECTS))
        if "Ingress" in spec["policyTypes"]
        and matches(selector(spec.get("podSelector")) or Selector(), hook_labels)
    ]
    rules = (rule for spec in applying for rule in spec.get("ingress") or ())
    return not applying or any(
        _is_peer(installation, peer, server)
        for rule in rules
        if any(map(_is_metrics_port, rule.get("ports") or ({},)))
        for peer in rule.get("from") or (_ANY_PEER,)
    )


def _is_metrics_port(entry: Json) -> bool:
    first = entry.get("port", _METRICS_PORT)
    if isinstance(first, str):
        return first == "http"
    return int(first) <= _METRICS_PORT <= int(entry.get("endPort") or first)


def _is_peer(installation: Installation, peer: Json, server: Json) -> bool:
    if "ipBlock" in peer:
        # The addresses of Prometheus are unknown, and a false warning could never be cleared.
        return True
    name, namespace = server["metadata"]["name"], server["metadata"]["namespace"]
    namespaces = selector(peer.get("namespaceSelector"))
    if namespaces is None:
        if namespace != installation.namespace:
            return False
    elif not matches(namespaces, _namespace_labels(installation, namespace)):
        return False
    # The operator gives these labels to the Pods.
    pod_labels = {
        **((server["spec"].get("podMetadata") or {}).get("labels") or {}),
        names.APP_NAME_LABEL: "prometheus",
        "app.kubernetes.io/managed-by": "prometheus-operator",
        "app.kubernetes.io/instance": name,
        "operator.prometheus.io/name": name,
        "prometheus": name,
    }
    return matches(selector(peer.get("podSelector")) or Selector(), pod_labels)


def _namespace_labels(installation: Installation, name: str) -> Mapping[str, str]:
    return _labels(installation.client.get(NAMESPACES.object_path(name)))


def _labels(thing: Json) -> Mapping[str, str]:
    return dict(thing["metadata"].get("labels") or {})


def _key(thing: Json) -> str:
    return f"{thing['metadata']['namespace']}/{thing['metadata']['name']}"
