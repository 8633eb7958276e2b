"""What Karpenter notes on each NodeClaim: Drifted, Consolidatable, consistent, the last Pod event.

Owns these marks; they are what disruption later goes by. Seen in
``pkg/controllers/nodeclaim/disruption``, ``nodeclaim/podevents`` and ``nodeclaim/consistency``.
"""

from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.conditions import Conditions, changed_at
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.nodepool.template import (
    disruption_of,
    is_managed_claim,
    is_static,
    template_of,
)
from noderotation.simulator.cluster.karpenter.pods import is_of_daemon_set
from noderotation.simulator.cluster.karpenter.provider import current_image
from noderotation.simulator.cluster.karpenter.provisioning.offers import requirements_from
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.karpenter.times import span_of
from noderotation.simulator.cluster.karpenter.view import provider_id_of_claim
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    uid_of,
)
from noderotation.simulator.cluster.scheduling.nodeaffinity import requirement_holds
from noderotation.simulator.cluster.scheduling.snapshot import is_finished
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.kinds import (
    KWOKNODECLASSES,
    NODECLAIMS,
    NODEPOOLS,
    NODES,
    PODS,
)

POD_EVENTS_APART: Final = timedelta(seconds=10)
PROVIDER_DRIFT: Final = "sandbox.noderotation.io/provider-drift"
"""On a NodeClaim: a reason for drift that changes neither the image nor a hash, such as a security group."""


class ClaimConditions(Reconciler):
    """Keeps Drifted, Consolidatable and ConsistentStateFound up to date."""

    watches = frozenset({NODECLAIMS, NODEPOOLS, NODES, KWOKNODECLASSES})

    @override
    def reconcile(self, now: datetime) -> None:
        for claim in self.context.view().claims:
            if is_managed_claim(claim) and not is_terminating(claim):
                self._mark(claim, now)

    def _mark(self, claim: Obj, now: datetime) -> None:
        pool = self.store.find(NODEPOOLS, "", labels_of(claim).get(names.POOL, ""))
        has_node = self.context.view().node_of(claim) is not None

        def note(conditions: Conditions) -> None:
            if has_node and not is_true(conditions.obj, names.CONSISTENT):
                conditions.set_true(names.CONSISTENT)
            if pool is None or not provider_id_of_claim(conditions.obj):
                return
            if reason := drift_of(pool, claim, current_image(self.store, claim)):
                conditions.set_true(names.DRIFTED, reason, reason)
            else:
                conditions.clear(names.DRIFTED)
            # Karpenter doesn't consolidate a static NodePool.
            if is_static(pool):
                return
            settles = settles_at(pool, claim)
            if settles is None or now < settles:
                conditions.clear(names.CONSOLIDATABLE)
            else:
                conditions.set_true(names.CONSOLIDATABLE)

        if provider_id_of_claim(claim):
            self.context.set_conditions(claim, note)
        if pool is not None:
            self.wake_at_next(now, [settles_at(pool, claim)])


class PodEvents(Reconciler):
    """Notes on a NodeClaim when Pods came to its Node or left it, at most every ten seconds."""

    watches = frozenset({PODS})

    def __init__(self, context: Context) -> None:
        """Begin as if every Pod that is there had just come."""
        super().__init__(context)
        self._states: dict[str, tuple[str, bool, bool]] = {}

    @override
    def reconcile(self, now: datetime) -> None:
        states: dict[str, tuple[str, bool, bool]] = {}
        view = self.context.view()
        stirred: list[str] = []
        for pod in view.pods:
            node_name: str = (pod.get("spec") or {}).get("nodeName") or ""
            state = (node_name, is_finished(pod), is_terminating(pod))
            states[uid_of(pod)] = state
            if not node_name or is_of_daemon_set(pod):
                continue
            if self._states.get(uid_of(pod)) != state:
                stirred.append(node_name)
        self._states = states
        for node_name in dict.fromkeys(stirred):
            self._note(node_name, now)

    def _note(self, node_name: str, now: datetime) -> None:
        node = self.store.find(NODES, "", node_name)
        claim = None if node is None else self.context.view().claim_of(node)
        if claim is None:
            return
        last: str | None = claim["status"].get("lastPodEventTime")
        if last is not None and now - datetime.fromisoformat(last) < POD_EVENTS_APART:
            return

        def note(obj: Obj) -> None:
            obj["status"]["lastPodEventTime"] = stamp(now)

        self.modify(NODECLAIMS, claim, note, "status")


def settles_at(pool: Obj, claim: Obj) -> datetime | None:
    """Return when a NodeClaim's consolidateAfter is over; None when it never counts."""
    after = span_of(disruption_of(pool).get("consolidateAfter", "0s"))
    initialized = changed_at(claim, names.INITIALIZED)
    if after is None or initialized is None or not is_true(claim, names.INITIALIZED):
        return None
    last: str | None = (claim.get("status") or {}).get("lastPodEventTime")
    return (initialized if last is None else datetime.fromisoformat(last)) + after


def is_settling(pool: Obj, claim: Obj, now: datetime) -> bool:
    """Tell whether Pods came or went so lately that consolidation leaves the machine alone."""
    settles = settles_at(pool, claim)
    return settles is not None and now < settles


def drift_of(pool: Obj, claim: Obj, image: str) -> str:
    """Return why a NodeClaim differs from its NodePool or from ``image``, or an empty string if it does not.

    ``image`` is the image that the node class names, or empty if the node class names none.
    """
    if not is_true(claim, names.LAUNCHED):
        return ""
    ours, theirs = annotations_of(pool), annotations_of(claim)
    keys = (names.HASH, names.HASH_VERSION)
    known = all(key in ours and key in theirs for key in keys)
    comparable = known and ours[names.HASH_VERSION] == theirs[names.HASH_VERSION]
    if comparable and ours[names.HASH] != theirs[names.HASH]:
        return "NodePoolDrifted"
    requirements = requirements_from(template_of(pool).get("requirements") or [])
    if not all(requirement_holds(one, labels_of(claim), "") for one in requirements):
        return "RequirementsDrifted"
    if image and claim["status"].get("imageID") != image:
        return "ImageDrifted"
    return theirs.get(PROVIDER_DRIFT, "")
