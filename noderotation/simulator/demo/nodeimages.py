"""Simulates the bad node image: its nodes become Ready, but the workload Pods on them never do."""

from functools import partial

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import Obj, metadata_of, name_of
from noderotation.simulator.cluster.store.kinds import KWOKNODECLASSES, NODECLAIMS, NODES
from noderotation.simulator.cluster.store.store import ObjectStore, StoreEvent
from noderotation.simulator.demo import manifests
from noderotation.simulator.demo.faults import Later


class NodeImages:
    """Switches the node class between the two images, and breaks the Pods on the bad one."""

    def __init__(self, store: ObjectStore, later: Later) -> None:
        """Start to watch for new Nodes with the bad image."""
        self._store = store
        self._later = later
        store.listeners.append(self._on_event)

    def use(self, image: str) -> None:
        """Set the image of the node class, so that nodes with another image drift."""
        self._store.modify(
            KWOKNODECLASSES, "", manifests.POOL, lambda it: it["spec"].update(image=image)
        )

    def bad_instances(self) -> set[str]:
        """Return the provider IDs of the NodeClaims that have the bad image."""
        statuses = (claim.get("status", {}) for claim in self._store.all(NODECLAIMS))
        return {one["providerID"] for one in statuses if one.get("imageID") == manifests.BAD_IMAGE}

    def _on_event(self, event: StoreEvent) -> None:
        is_new_node = event.resource == NODES and event.type == "ADDED"
        if is_new_node and event.obj["spec"].get("providerID") in self.bad_instances():
            self._later(event.at, partial(self._break_pods_on, name_of(event.obj)))

    def _break_pods_on(self, node: str) -> None:
        def change(obj: Obj) -> None:
            metadata_of(obj).setdefault("annotations", {})[READY_AFTER] = "never"

        self._store.modify(NODES, "", node, change)
