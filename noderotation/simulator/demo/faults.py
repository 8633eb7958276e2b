"""Injects faults into the demo's cluster, announces each of them, and ends them a little later.

:mod:`.scenario` decides when each fault is injected.
"""

from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from hooks import names
from noderotation.simulator.cluster.objects import Obj, labels_of, metadata_of, name_of
from noderotation.simulator.cluster.store.kinds import (
    NODECLAIMS,
    NODES,
    PODDISRUPTIONBUDGETS,
    PODS,
    ROTATIONPOLICIES,
)
from noderotation.simulator.cluster.store.store import ObjectStore
from noderotation.simulator.demo import manifests

type Later = Callable[[datetime, Callable[[], None]], None]
"""Schedules an action for a simulated time."""
FAULT: Final = "Injected fault: "
"""The words that begin the announcement of every fault."""
SILENCE: Final = timedelta(seconds=30)
"""How long a kubelet does not report. This is shorter than a successor takes to start. If the node were
still NotReady then, Karpenter's KWOK provider would report it as gone, and no Pod would be moved."""
MISSING: Final = timedelta(seconds=20)
"""How long the policy is missing."""


class Faults:
    """The faults that the demo can inject. ``say`` receives the announcement of each."""

    def __init__(self, store: ObjectStore, later: Later, say: Callable[[str], None]) -> None:
        """Create the injector. No fault is injected until a method is called."""
        self._store = store
        self._later = later
        self._say = say
        self._budget: Obj | None = None

    def silence(self, claim: str) -> None:
        """Make the NodeClaim's node NotReady for a while."""
        node = node_of(self._store, claim)
        self._say(f"{FAULT}The kubelet of node {claim} stops reporting, so the node is NotReady.")
        self._report(node, "Unknown")
        self._later(self._store.now() + SILENCE, partial(self._speak, claim, node))

    def silence_host(self, claim: str) -> None:
        """Make the successor of the NodeClaim NotReady for a while."""
        host = self._host_of(claim)
        if host:
            self.silence(claim_of(self._store, host))

    def cordon_host(self, claim: str) -> None:
        """Cordon the successor of the NodeClaim for a while."""
        host = self._host_of(claim)
        if host:
            successor = claim_of(self._store, host)
            self._say(
                f"{FAULT}The successor node {successor} is cordoned just before the old node "
                "would be drained."
            )
            self._store.modify(NODES, "", host, lambda obj: obj["spec"].update(unschedulable=True))
            self._later(self._store.now() + SILENCE, partial(self._uncordon, successor, host))

    def lose_placeholder(self, claim: str) -> None:
        """Delete the placeholder Pod of the NodeClaim."""
        name = names.PLACEHOLDER_PREFIX + claim
        if self._store.find(PODS, names.NAMESPACE, name) is None:
            return
        self._say(f"{FAULT}The placeholder Pod for node {claim} is deleted just before the drain.")
        self._store.delete(PODS, names.NAMESPACE, name, grace_seconds=0)

    def lose_policy(self) -> None:
        """Delete the RotationPolicy, and create it again a little later."""
        policy = name_of(manifests.policy())
        self._say(f"{FAULT}The RotationPolicy {policy} is deleted in the middle of a rotation.")
        self._store.delete(ROTATIONPOLICIES, "", policy)
        self._later(self._store.now() + MISSING, self._restore_policy)

    def block(self, claim: str) -> None:
        """Make the PDB of a Pod on the NodeClaim's node allow no eviction, until :meth:`unblock`."""
        node = node_of(self._store, claim)
        apps = {workload.name for workload in manifests.WORKLOADS}
        for pod in self._store.all(PODS, manifests.NAMESPACE):
            app = labels_of(pod).get("app", "")
            if pod["spec"].get("nodeName") == node and app in apps:
                self._budget = self._store.get(PODDISRUPTIONBUDGETS, manifests.NAMESPACE, app)
                self._say(
                    f"{FAULT}The PodDisruptionBudget of {app} now allows no eviction, which blocks the drain."
                )
                self._set_budget(app, {"maxUnavailable": 0})
                return

    def unblock(self) -> None:
        """Restore the PDB that :meth:`block` changed."""
        if self._budget is not None:
            app, before, self._budget = name_of(self._budget), self._budget, None
            self._set_budget(app, before["spec"])
            self._say(f"Fault ended: The PodDisruptionBudget of {app} allows evictions again.")

    def _speak(self, claim: str, node: str) -> None:
        if self._store.find(NODES, "", node) is not None:
            self._say(f"Fault ended: Node {claim} is Ready again.")
            self._report(node, "True")

    def _uncordon(self, claim: str, node: str) -> None:
        def change(obj: Obj) -> None:
            obj["spec"].pop("unschedulable", None)

        if self._store.modify(NODES, "", node, change):
            self._say(f"Fault ended: Node {claim} is no longer cordoned.")

    def _host_of(self, claim: str) -> str:
        """Return the Node that runs the NodeClaim's placeholder Pod, or an empty string."""
        pod = self._store.find(PODS, names.NAMESPACE, names.PLACEHOLDER_PREFIX + claim) or {}
        host: str = pod.get("spec", {}).get("nodeName", "")
        return host

    def _report(self, node: str, status: str) -> None:
        def change(obj: Obj) -> None:
            for condition in obj["status"]["conditions"]:
                if condition["type"] == "Ready":
                    condition["status"] = status
                    condition["lastTransitionTime"] = f"{self._store.now():%Y-%m-%dT%H:%M:%SZ}"

        self._store.modify(NODES, "", node, change, "status")

    def _restore_policy(self) -> None:
        policy = self._store.create(ROTATIONPOLICIES, manifests.surge_policy())
        self._say(f"Fault ended: The RotationPolicy {name_of(policy)} exists again.")

    def _set_budget(self, app: str, spec: Obj) -> None:
        def change(obj: Obj) -> None:
            selector = obj["spec"]["selector"]
            obj["spec"] = {"selector": selector} | spec

        self._store.modify(PODDISRUPTIONBUDGETS, manifests.NAMESPACE, app, change)


def claims(store: ObjectStore) -> list[str]:
    """Return the names of all NodeClaims, with the nearest deadline first."""
    found = store.all(NODECLAIMS)
    found.sort(key=lambda claim: (metadata_of(claim)["creationTimestamp"], name_of(claim)))
    return [name_of(claim) for claim in found]


def node_of(store: ObjectStore, claim: str) -> str:
    """Return the name of the NodeClaim's Node, or an empty string."""
    found = store.find(NODECLAIMS, "", claim) or {}
    node: str = found.get("status", {}).get("nodeName", "")
    return node


def claim_of(store: ObjectStore, node: str) -> str:
    """Return the name of the Node's NodeClaim, or the Node's own name if it has none."""
    return next((claim for claim in claims(store) if node_of(store, claim) == node), node)
