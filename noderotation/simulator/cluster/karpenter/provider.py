"""The cloud provider: instances, and the Nodes that they bring.

Owns which instance a NodeClaim gets, when its Node appears and gets Ready, and that a terminated
instance's Node is gone. A Node is made from its NodeClaim alone, so nothing is lost with the
process. Seen in ``kwok/cloudprovider/cloudprovider.go``, KWOK v0.8.0's stage node-initialize, the
plugin TaintNodesByCondition of kube-apiserver v1.36.3 and the recorded rotation.

``spec.nodeRegistrationDelay`` of the KWOKNodeClass adds to the time until the Node appears, as in the
real provider: that makes machines that come too late, or never.

``spec.image`` of the KWOKNodeClass exists only here, and stands for a cloud provider's machine image. If it
is set, a new NodeClaim gets it as ``status.imageID``, and a NodeClaim with another image is Drifted.
"""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.nodepool.template import is_managed_claim, spec_of
from noderotation.simulator.cluster.karpenter.provisioning.offers import (
    Offer,
    offers_for,
    requirements_from,
)
from noderotation.simulator.cluster.karpenter.quantities import resource_list
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.karpenter.times import span_of
from noderotation.simulator.cluster.karpenter.view import (
    provider_id_of,
    provider_id_of_claim,
    ready_condition,
)
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    name_of,
    uid_of,
)
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.kinds import KWOKNODECLASSES, NODECLAIMS, NODES
from noderotation.simulator.cluster.store.store import ObjectStore

_SYLLABLES: Final = (
    "throat",
    "swallow",
    "bold",
    "hot",
    "river",
    "stone",
    "leaf",
    "moss",
    "fern",
    "peak",
)
_LETTERS: Final = "abcdefghijklmnopqrstuvwxyz0123456789"
_CONDITIONS: Final = (
    ("Ready", "True", "KubeletReady", "kubelet is posting ready status"),
    (
        "MemoryPressure",
        "False",
        "KubeletHasSufficientMemory",
        "kubelet has sufficient memory available",
    ),
    ("DiskPressure", "False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
    ("PIDPressure", "False", "KubeletHasSufficientPID", "kubelet has sufficient PID available"),
    ("NetworkUnavailable", "False", "RouteCreated", "RouteController created a route"),
)


class Provider(Reconciler):
    """Instances of launched NodeClaims."""

    watches = frozenset({NODECLAIMS, NODES, KWOKNODECLASSES})

    def __init__(self, context: Context) -> None:
        """Begin with no instance on its way."""
        super().__init__(context)
        self._launches = 0

    @override
    def reconcile(self, now: datetime) -> None:
        view = self.context.view()
        for claim in view.claims:
            # Only an instance that is launched, and still wanted, gets a Node.
            if not provider_id_of_claim(claim) or is_terminating(claim):
                continue
            if is_true(claim, names.REGISTERED) or view.node_of(claim) is not None:
                continue
            node_class = _class_of(self.store, claim) or {}
            delay = span_of(spec_of(node_class).get("nodeRegistrationDelay")) or timedelta()
            if self.has_taken(f"node {uid_of(claim)}", self.context.pace.register, delay):
                self.store.create(NODES, _node_of(claim))
        for node in self.store.all(NODES):
            if provider_id_of(node).startswith(names.PROVIDER_PREFIX) and not ready_condition(node):
                self._make_ready(node, now)

    def launch(self, claim: Obj) -> tuple[Offer, str] | None:
        """Return the cheapest offer that a NodeClaim allows and the instance's name; None if none is left."""
        if _class_of(self.store, claim) is None:
            return None
        spec = spec_of(claim)
        offers = offers_for(
            labels_of(claim), requirements_from(spec["requirements"]), self.context.catalogue
        )
        if not offers:
            return None
        first = min(offers, key=lambda offer: (offer.price, offer.instance.name))
        same = [
            offer
            for offer in offers
            if offer.price == first.price and offer.instance is first.instance
        ]
        return self.context.rng.choice(same), self._instance_name(claim)

    def terminate(self, claim: Obj) -> None:
        """End an instance: a Node that was never registered goes with it."""
        node = self.context.view().node_of(claim)
        if node is not None and not is_terminating(node):
            self.delete(NODES, node)

    def _instance_name(self, claim: Obj) -> str:
        rng = self.context.rng
        self._launches += 1
        silly = rng.choice(_SYLLABLES) + rng.choice(_SYLLABLES)
        letters = "".join(rng.choice(_LETTERS) for _ in range(10))
        return f"kwok-{name_of(claim)}-{silly}-{self._launches}-{letters}-{rng.getrandbits(32)}"

    def _make_ready(self, node: Obj, now: datetime) -> None:
        if self.has_taken(f"ready {uid_of(node)}", self.context.pace.node_ready):
            self.modify(NODES, node, lambda obj: _set_ready(obj, now), "status")
            self.modify(NODES, node, lambda obj: drop_taint(obj, names.NOT_READY))


def current_image(store: ObjectStore, claim: Obj) -> str:
    """Return the image that the NodeClaim's node class names now, or an empty string if it names none."""
    image: str = spec_of(_class_of(store, claim) or {}).get("image", "")
    return image


def _class_of(store: ObjectStore, claim: Obj) -> Obj | None:
    if not is_managed_claim(claim):
        return None
    return store.find(KWOKNODECLASSES, "", spec_of(claim)["nodeClassRef"].get("name", ""))


def launched_labels(offer: Offer, claim: Obj) -> dict[str, str]:
    """Return the labels that the provider gives a NodeClaim and its Node."""
    narrowed = {
        item["key"]: item["values"][0]
        for item in spec_of(claim)["requirements"]
        if item["operator"] == "In" and len(item["values"]) == 1
    }
    return {
        **labels_of(claim),
        **narrowed,
        **offer.instance.all_labels,
        names.ZONE: offer.offering.zone,
        names.CAPACITY_TYPE: offer.offering.capacity_type,
        names.INSTANCE_PRICE: f"{offer.price:f}",
        names.KWOK_PARTITION: "a",
        names.HOSTNAME: name_of(claim),
        names.KWOK_NODE: "fake",
    }


def launched_amounts(offer: Offer, claim: Obj) -> Obj:
    """Return capacity and allocatable as KWOK tells them: the capacity is what was asked for."""
    requested: Obj = (spec_of(claim).get("resources") or {}).get("requests") or {}
    return {
        "allocatable": {**requested, **resource_list(offer.instance.allocatable)},
        **({"capacity": dict(requested)} if requested else {}),
    }


def _node_of(claim: Obj) -> Obj:
    """Return a Node as its kubelet and the cloud make it, before Karpenter knows it."""
    name = provider_id_of_claim(claim).removeprefix(names.PROVIDER_PREFIX)
    labels = labels_of(claim)
    status: Obj = claim["status"]
    amounts = {key: dict(status[key]) for key in ("allocatable", "capacity") if key in status}
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {
            "name": name,
            "annotations": {
                **annotations_of(claim),
                names.KWOK_NODE: "fake",
                "node.alpha.kubernetes.io/ttl": "0",
            },
            "labels": {
                **labels,
                "beta.kubernetes.io/arch": labels[names.ARCH],
                "beta.kubernetes.io/os": labels[names.OS],
            },
        },
        "spec": {
            "providerID": provider_id_of_claim(claim),
            "taints": [dict(names.UNREGISTERED), dict(names.NOT_READY)],
        },
        "status": {**amounts, "phase": "Pending"},
    }


def _set_ready(node: Obj, now: datetime) -> None:
    created: str = node["metadata"]["creationTimestamp"]
    labels = labels_of(node)
    # What KWOK says of a Node that says nothing itself: the machines of static pools.
    node["status"].setdefault("capacity", {"cpu": "1k", "memory": "1Ti", "pods": "1M"})
    node["status"] |= {
        "addresses": [{"address": "127.0.0.1", "type": "InternalIP"}],
        "conditions": list(_conditions(created, stamp(now))),
        "daemonEndpoints": {"kubeletEndpoint": {"Port": 0}},
        "nodeInfo": {
            "architecture": "amd64",
            "bootID": "",
            "containerRuntimeVersion": "kwok-0.8.0",
            "kernelVersion": "kwok-0.8.0",
            "kubeProxyVersion": "kwok-0.8.0",
            "kubeletVersion": "kwok-0.8.0",
            "machineID": "",
            "operatingSystem": labels.get(names.OS, "linux"),
            "osImage": "",
            "systemUUID": "",
        },
        "phase": "Running",
    }


def _conditions(since: str, now: str) -> Iterable[Obj]:
    for kind, status, reason, message in _CONDITIONS:
        yield {
            "lastHeartbeatTime": now,
            "lastTransitionTime": since,
            "message": message,
            "reason": reason,
            "status": status,
            "type": kind,
        }


def add_taint(node: Obj, taint: Obj) -> None:
    """Put a taint on a Node, in place, unless the Node has it."""
    if not names.has_taint(node, taint):
        node["spec"]["taints"] = [*(node["spec"].get("taints") or ()), dict(taint)]


def drop_taint(node: Obj, taint: Obj) -> None:
    """Take a taint off a Node, in place."""
    spec: Obj = node["spec"]
    kept = [one for one in spec.get("taints") or [] if not names.same_taint(taint, one)]
    spec.pop("taints", None)
    if kept:
        spec["taints"] = kept
