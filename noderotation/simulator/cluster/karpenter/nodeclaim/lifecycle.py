"""A NodeClaim's life up to its Ready Node: launch, registration, initialization, or giving up.

Owns the order and the conditions Launched, Registered and Initialized. Leaves the end of its life
to :mod:`noderotation.simulator.cluster.karpenter.node.termination`. Seen in
``pkg/controllers/nodeclaim/lifecycle`` and the recorded rotation (api-cqtm9).
"""

from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.conditions import Conditions, changed_at
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.node.termination import has_finalizer
from noderotation.simulator.cluster.karpenter.nodepool.registrationhealth import RegistrationHealth
from noderotation.simulator.cluster.karpenter.nodepool.template import (
    is_managed_claim,
    reference_to,
    spec_of,
)
from noderotation.simulator.cluster.karpenter.provider import (
    Provider,
    add_taint,
    current_image,
    drop_taint,
    launched_amounts,
    launched_labels,
)
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.karpenter.view import is_ephemeral
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    name_of,
    uid_of,
)
from noderotation.simulator.cluster.scheduling.resources import amounts_of
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODES

REGISTRATION_TIMEOUT: Final = timedelta(minutes=15)


class Lifecycle(Reconciler):
    """Moves each NodeClaim that isn't deleted on by one stage."""

    watches = frozenset({NODECLAIMS, NODES})

    def __init__(self, context: Context, provider: Provider) -> None:
        """Launch through ``provider``."""
        super().__init__(context)
        self._provider = provider
        self._registrations = RegistrationHealth(context)

    @override
    def reconcile(self, now: datetime) -> None:
        for claim in self.context.view().claims:
            if not is_managed_claim(claim) or is_terminating(claim):
                continue
            if not has_finalizer(claim):
                self.modify(NODECLAIMS, claim, _add_finalizer)
            elif not is_true(claim, names.LAUNCHED):
                self._launch(claim)
            elif not is_true(claim, names.REGISTERED):
                self._register(claim, now)
            elif not is_true(claim, names.INITIALIZED):
                self._initialize(claim)

    def _launch(self, claim: Obj) -> None:
        if not self.has_taken(uid_of(claim), self.context.pace.launch):
            return
        launched = self._provider.launch(claim)
        if launched is None:
            # Insufficient capacity, or no node class: the next plan may find another way.
            self.delete(NODECLAIMS, claim)
            return
        offer, instance = launched
        image = current_image(self.store, claim)

        def describe(obj: Obj) -> None:
            obj["metadata"]["labels"] = {**launched_labels(offer, claim), **labels_of(claim)}
            obj["metadata"]["annotations"] = {**annotations_of(claim), names.KWOK_NODE: "fake"}

        def record(conditions: Conditions) -> None:
            conditions.begin()
            conditions.set_true(names.LAUNCHED)
            conditions.set_unknown(
                names.REGISTERED, "NodeNotFound", "Node not registered with cluster"
            )
            conditions.obj["status"] |= {
                **launched_amounts(offer, claim),
                "providerID": f"{names.PROVIDER_PREFIX}{instance}",
                **({"imageID": image} if image else {}),
            }

        self.modify(NODECLAIMS, claim, describe)
        self.context.set_conditions(claim, record)

    def _register(self, claim: Obj, now: datetime) -> None:
        node = self.context.view().node_of(claim)
        if node is None:
            # Karpenter gives up on an instance whose Node doesn't appear in time.
            since = changed_at(claim, names.REGISTERED) or now
            if self.is_due(since + REGISTRATION_TIMEOUT):
                self._registrations.record(claim, succeeded=False)
                self.delete(NODECLAIMS, claim)
            return
        self.modify(NODES, node, lambda obj: _sync(claim, obj))

        def record(conditions: Conditions) -> None:
            conditions.set_true(names.REGISTERED)
            conditions.obj["status"]["nodeName"] = name_of(node)

        self.context.set_conditions(claim, record)
        self._registrations.record(claim, succeeded=True)

    def _initialize(self, claim: Obj) -> None:
        node = self.context.view().node_of(claim)
        why = _uninitialized(claim, node)
        if why is not None:
            self.context.set_conditions(
                claim, lambda conditions: conditions.set_unknown(names.INITIALIZED, *why)
            )
        elif node is not None:
            self.modify(NODES, node, _mark_initialized)
            self.context.set_conditions(
                claim, lambda conditions: conditions.set_true(names.INITIALIZED)
            )


def _uninitialized(claim: Obj, node: Obj | None) -> tuple[str, str] | None:
    """Return reason and message of a Node that Pods can't rely on yet, None when they can."""
    if node is None:
        return "NodeNotFound", "Node not registered with cluster"
    if not is_true(node, names.READY):
        return "NodeNotReady", "Node status is NotReady"
    startup: list[Obj] = spec_of(claim).get("startupTaints") or []
    taints: list[Obj] = spec_of(node).get("taints") or []
    for taint in taints:
        if any(names.same_taint(taint, one) for one in startup):
            return "StartupTaintsExist", f'StartupTaint "{_taint_text(taint)}" still exists'
    for taint in taints:
        if is_ephemeral(taint):
            message = f'KnownEphemeralTaint "{_taint_text(taint)}" still exists'
            return "KnownEphemeralTaintsExist", message
    there = amounts_of((node.get("status") or {}).get("allocatable"))
    requests = amounts_of((spec_of(claim).get("resources") or {}).get("requests"))
    for name, amount in requests.items():
        if amount and not there.get(name):
            return "ResourceNotRegistered", f'Resource "{name}" was requested but not registered'
    return None


def _sync(claim: Obj, node: Obj) -> None:
    """Put on the Node what it shares with its NodeClaim."""
    meta = node["metadata"]
    _add_finalizer(node)
    owners: list[Obj] = meta.setdefault("ownerReferences", [])
    if not any(owner.get("uid") == uid_of(claim) for owner in owners):
        owners.append(reference_to(claim))
    for taint in (
        *(spec_of(claim).get("taints") or ()),
        *(spec_of(claim).get("startupTaints") or ()),
    ):
        add_taint(node, taint)
    meta["annotations"] = {**annotations_of(node), **annotations_of(claim)}
    meta["labels"] = {**labels_of(node), **labels_of(claim), names.REGISTERED_LABEL: "true"}
    drop_taint(node, names.UNREGISTERED)


def _add_finalizer(obj: Obj) -> None:
    finalizers: list[str] = obj["metadata"].setdefault("finalizers", [])
    if names.FINALIZER not in finalizers:
        finalizers.append(names.FINALIZER)


def _mark_initialized(node: Obj) -> None:
    node["metadata"]["labels"] = {**labels_of(node), names.INITIALIZED_LABEL: "true"}


def _taint_text(taint: Obj) -> str:
    value = f"={taint['value']}" if taint.get("value") else ""
    return f"{taint.get('key')}{value}:{taint.get('effect')}"
