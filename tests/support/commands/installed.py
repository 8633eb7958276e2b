"""An embedded cluster in which Helm has installed noderotation, for the commands that change its set-up."""

import copy
import json
from datetime import UTC, datetime, timedelta
from typing import Any

from hooks import names
from hooks.drain.consequences import PROBE_ANSWER
from hooks.protocol.karpenter import parse_nodepool
from hooks.protocol.policy import parse_policy
from hooks.rotation.disruption.managed import wanted_change
from hooks.rotation.state.records import to_annotation
from hooks.sync.rotationpolicy import sync
from noderotation.apply.edits import as_written_by_user
from noderotation.simulator.cluster.httpapi.targets import prefix_of
from noderotation.simulator.cluster.store.kinds import SERVED
from tests.support.api.standin import Reply, Seen, StandIn
from tests.support.api.things import POOLS
from tests.support.commands.doctor_paths import BINDINGS, CRDS, POLICIES, PROXY, calls
from tests.support.forecast.dumps import Object
from tests.support.hook_calls.mergepatch import merged
from tests.support.repository.manifest_files import ADMISSION, ALL, EVICTION, HOOKS, SYSTEM, the

_OPEN_SCHEMA = {"openAPIV3Schema": {"x-kubernetes-preserve-unknown-fields": True}}
_ANY_CRD = {"spec": {"versions": [{"name": "v1alpha1", "served": True, "schema": _OPEN_SCHEMA}]}}
WEEK = timedelta(weeks=1)
RELEASE = {"meta.helm.sh/release-name": "rotator", "meta.helm.sh/release-namespace": "platform"}
_OPERATOR = "/apis/monitoring.coreos.com/v1"
_SELECTORS = (
    f"{kind}{of}Selector" for kind in ("rule", "serviceMonitor") for of in ("", "Namespace")
)
_OURS = {"metadata": {"name": "noderotation", "namespace": SYSTEM}}
_PROMETHEUS: Object = {"alerting": {"alertmanagers": [{"name": "main"}]}} | {
    key: {} for key in _SELECTORS
}
_UNSERVED: dict[str, Object] = {
    f"/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas/{EVICTION}": the(
        "FlowSchema", None, EVICTION
    ),
    f"/apis/networking.k8s.io/v1/namespaces/{SYSTEM}/networkpolicies": {"items": []},
    **{
        f"{BINDINGS}/{each['metadata']['name']}": each
        for each in ADMISSION
        if each["kind"].endswith("Binding")
    },
    _OPERATOR: {
        "resources": [{"kind": k} for k in ("Prometheus", "PrometheusRule", "ServiceMonitor")]
    },
    f"{_OPERATOR}/prometheusrules": {"items": [_OURS]},
    f"{_OPERATOR}/servicemonitors": {"items": [_OURS]},
    f"{_OPERATOR}/prometheuses": {"items": [_OURS | {"spec": _PROMETHEUS}]},
}
"""The rest of the default installation, of kinds that the embedded API server lacks."""


def put(server: StandIn, *objects: Object) -> None:
    kinds = {kind.kind: kind for kind in SERVED}
    for each in objects:
        for item in each.get("items", [each]):
            kind = kinds[item["kind"]]
            stored = item | {"metadata": {"generation": 1} | item["metadata"]}
            server.put(f"{prefix_of(kind.api_version)}/{kind.plural}", stored)


def _pod_of(workload: Object, name: str) -> Object:
    template = workload["spec"]["template"]
    place = {"name": name, "namespace": workload["metadata"]["namespace"]}
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"}
    return {
        "kind": "Pod",
        "metadata": template["metadata"] | place,
        "spec": template["spec"] | {"nodeName": "system"},
        "status": {"phase": "Running", "conditions": [ready]},
    }


class Installed:
    """Adds the answers that the embedded API server lacks, and gives each policy its real status."""

    def __init__(self, server: StandIn) -> None:
        self.server = server
        self.may_evict = True
        self.may_patch_nodepools = True
        self.keeps_budgets = True
        self.syncs = True
        self.counter = calls(200)
        hooks = copy.deepcopy(the("Deployment", SYSTEM, HOOKS))
        hooks["metadata"]["annotations"] = RELEASE
        hooks["spec"]["replicas"] = 1
        webhook = merged(the("Deployment", SYSTEM, EVICTION), {"spec": {"replicas": 1}})
        labels = {"app.kubernetes.io/name": "metacontroller"}
        containers = [{"name": "metacontroller", "image": "metacontroller:v4.17.2"}]
        template = {"metadata": {"labels": labels}, "spec": {"containers": containers}}
        metacontroller = {
            "kind": "StatefulSet",
            "metadata": {"name": "metacontroller", "namespace": "meta", "labels": labels},
            "spec": {"selector": {"matchLabels": labels}, "template": template},
        }
        put(
            server,
            hooks,
            _pod_of(hooks, "hooks-1"),
            webhook,
            _pod_of(webhook, "eviction-1"),
            the("ConfigMap", SYSTEM, names.DRAIN_CONFIG_MAP),
            the("ValidatingWebhookConfiguration", None, names.WEBHOOK_CONFIGURATION),
            the("DecoratorController", None, names.DRAIN_CONTROLLER),
            {"kind": "Namespace", "metadata": {"name": "default"}},
            metacontroller,
            _pod_of(metacontroller, "metacontroller-0"),
            the("DecoratorController", None, "node-rotation"),
            the("CompositeController", None, "rotation-policy"),
            *(each for each in ALL if each["kind"] in {"Namespace", "PriorityClass"}),
            {
                "kind": "Service",
                "metadata": {"name": "kubernetes"},
                "spec": {"clusterIP": "10.0.0.1"},
            },
        )
        server.rules.append(self._respond)

    def _respond(self, seen: Seen) -> Reply | None:
        if seen.path.startswith(CRDS) or seen.path in _UNSERVED:
            return Reply(200, _UNSERVED.get(seen.path, _ANY_CRD))
        if seen.path == PROXY:
            return self.counter(seen)
        if seen.path.endswith("/subjectaccessreviews"):
            return Reply(201, {"status": {"allowed": self._allows(seen.body["spec"])}})
        if seen.path.endswith("/selfsubjectreviews"):
            user = seen.headers.get("Impersonate-User")
            return Reply(201, {"status": {"userInfo": {"username": user}}})
        if seen.path.endswith("/eviction"):
            return Reply(201, {}, {"Warning": PROBE_ANSWER})
        if self.syncs and seen.method == "GET" and seen.path.startswith(POLICIES):
            self._sync_budgets()
            self._sync_policies()
        return None

    def _allows(self, review: Object) -> bool:
        asked = review["resourceAttributes"]
        if (asked["verb"], asked["resource"]) == ("patch", "nodepools"):
            return self.may_patch_nodepools
        return self.may_evict or asked["subresource"] != "eviction"

    def _sync_budgets(self) -> None:
        if not (self.may_patch_nodepools and self.keeps_budgets):
            return
        policies = tuple(map(parse_policy, self.stored(POLICIES).values()))
        for stored in self.stored(POOLS).values():
            change = wanted_change(
                parse_nodepool(stored), policies, datetime.now(UTC), lease=WEEK, exposed=None
            )
            if change is not None:
                record = change.record and to_annotation(change.record)
                patch = {
                    "metadata": {"annotations": {names.MANAGED_BUDGETS: record}},
                    "spec": {"disruption": {"budgets": list(change.budgets)}},
                }
                self.server.put(POOLS, merged(stored, patch))

    def _sync_policies(self) -> None:
        related = {
            "RotationPolicy.noderotation.io/v1alpha1": self.stored(POLICIES),
            "NodePool.karpenter.sh/v1": self.stored(POOLS),
        }
        for policy in self.stored(POLICIES).values():
            body = json.dumps({"parent": policy, "children": {}, "related": related})
            policy["status"] = json.loads(sync(body.encode(), datetime.now(UTC)))["status"]

    def stored(self, collection: str) -> dict[str, Any]:
        """Return the objects of a collection by name."""
        found = (obj for path, obj in self.server.objects.items() if path.startswith(collection))
        return {obj["metadata"]["name"]: obj for obj in found}

    def settings(self) -> dict[str, Any]:
        """Return a copy of the spec and the labels of each NodePool and policy, as the user wrote them."""
        return {
            name: copy.deepcopy(
                (as_written_by_user(obj)["spec"], obj["metadata"].get("labels") or {})
            )
            for name, obj in (self.stored(POOLS) | self.stored(POLICIES)).items()
        }

    def budgets(self, pool: str = "api") -> Any:
        return self.stored(POOLS)[pool]["spec"]["disruption"]["budgets"]

    def budgets_of_user(self, pool: str = "api") -> list[object]:
        return list(parse_nodepool(self.stored(POOLS)[pool]).disruption.of_user)

    def managed(self, pool: str = "api") -> dict[str, str]:
        """Return the schedule of each of the hook server's budgets, by its purpose."""
        own = parse_nodepool(self.stored(POOLS)[pool]).disruption.own
        return {each.purpose: each.schedule for each in own}

    def written(self) -> list[str]:
        """Return the name of the object of each write that was not a dry run."""
        return [name for seen in self.server.seen if (name := written_name(seen))]


def written_name(seen: Seen) -> str:
    if seen.method == "GET" or "dryRun" in seen.query:
        return ""
    return str(seen.body["metadata"]["name"] if seen.method == "POST" else seen.path.split("/")[-1])
