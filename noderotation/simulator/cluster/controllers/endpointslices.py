"""EndpointSlices: which Pods stand for a Service now, and which of them are ready.

Owns one slice for each Service with a selector; the real controller begins another after a hundred
endpoints. Only IPv4. Seen in Kubernetes v1.36.3 ``pkg/controller/endpointslice`` and endpointslice
v0.36.3 ``reconciler.go``, ``utils.go`` (podToEndpoint, FindPort, ShouldPodBeInEndpoints).
"""

from collections.abc import Iterator
from datetime import datetime
from typing import Final, override

from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.controllers.podfacts import is_ready
from noderotation.simulator.cluster.controllers.template import owner_reference
from noderotation.simulator.cluster.objects import (
    Obj,
    is_terminating,
    labels_of,
    name_of,
    namespace_of,
    uid_of,
)
from noderotation.simulator.cluster.scheduling.snapshot import is_finished, node_name_of
from noderotation.simulator.cluster.store.kinds import ENDPOINTSLICES, NODES, PODS, SERVICES

SERVICE_NAME: Final = "kubernetes.io/service-name"
_MANAGED_BY: Final = "endpointslice.kubernetes.io/managed-by"
_CONTROLLER: Final = "endpointslice-controller.k8s.io"
_ZONE: Final = "topology.kubernetes.io/zone"


class EndpointSlices(LevelTriggeredController):
    """Brings the slice of each Service up to date."""

    watches = frozenset({SERVICES, PODS, NODES, ENDPOINTSLICES})

    @override
    def reconcile(self, now: datetime) -> None:
        for service in self.store.all(SERVICES):
            if not is_terminating(service) and (service.get("spec") or {}).get("selector"):
                self._sync(service)

    def _sync(self, service: Obj) -> None:
        namespace = namespace_of(service)
        pods = []
        for pod in self.store.all(PODS, namespace):
            # A Pod needs an address to be an endpoint, but it need not be ready.
            if is_finished(pod) or not (pod.get("status") or {}).get("podIPs"):
                continue
            if service["spec"]["selector"].items() <= labels_of(pod).items():
                pods.append(pod)
        wanted: Obj = {
            "endpoints": [self._endpoint(pod) for pod in pods],
            "ports": list(_ports(service, pods)),
        }
        there = next(
            (
                one
                for one in self.store.all(ENDPOINTSLICES, namespace)
                if labels_of(one).get(SERVICE_NAME) == name_of(service)
            ),
            None,
        )
        if there is None:
            new = _slice(service) | wanted
            self.attempt(uid_of(service), lambda: self.store.create(ENDPOINTSLICES, new))
        elif any(there[key] != value for key, value in wanted.items()):
            self.modify(ENDPOINTSLICES, there, lambda it: it.update(wanted))

    def _endpoint(self, pod: Obj) -> Obj:
        serving, terminating = is_ready(pod), is_terminating(pod)
        node = self.store.find(NODES, "", node_name_of(pod))
        zone = labels_of(node or {}).get(_ZONE)
        return {
            "addresses": [one["ip"] for one in pod["status"]["podIPs"]],
            "conditions": {
                "ready": serving and not terminating,
                "serving": serving,
                "terminating": terminating,
            },
            "targetRef": {
                "kind": "Pod",
                "namespace": namespace_of(pod),
                "name": name_of(pod),
                "uid": uid_of(pod),
            },
            "nodeName": node_name_of(pod),
            **({"zone": zone} if zone else {}),
        }


def _slice(service: Obj) -> Obj:
    return {
        "addressType": "IPv4",
        "metadata": {
            "generateName": f"{name_of(service)}-",
            "namespace": namespace_of(service),
            "labels": {
                **labels_of(service),
                _MANAGED_BY: _CONTROLLER,
                SERVICE_NAME: name_of(service),
            },
            "ownerReferences": [owner_reference(service)],
        },
    }


def _ports(service: Obj, pods: list[Obj]) -> Iterator[Obj]:
    if not pods:
        return
    for port in service["spec"].get("ports") or ():
        number = _number(port, pods[0])
        if number is not None:
            yield {
                "name": port.get("name", ""),
                "port": number,
                "protocol": port.get("protocol", "TCP"),
            }


def _number(port: Obj, pod: Obj) -> int | None:
    """Return the Pod's port that a Service's port means; a name is looked up."""
    target: object = port.get("targetPort", port["port"])
    if isinstance(target, int):
        return target
    named: Iterator[int] = (
        one["containerPort"]
        for container in pod["spec"]["containers"]
        for one in container.get("ports") or ()
        if one.get("name") == target
    )
    return next(named, None)
