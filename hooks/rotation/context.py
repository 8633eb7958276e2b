"""What a pass sees, in four depths, so that the types say what is there.

:class:`View` is any NodePool with its request; :class:`Governed` the pool under a policy that can be
read; :class:`Rotation` the claim that its anchor names, which is there; :class:`GovernedRotation` both.
Everything derived is computed at most once, and live reads only when somebody really asks.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Final

from hooks.lazy import lazy
from hooks.rotation.checks.guards import delete_guard, is_frozen, surge_ready
from hooks.rotation.checks.pre_delete import Objection, objection
from hooks.rotation.checks.start import (
    Candidate,
    Reservations,
    Situation,
    pool_blocker,
    start_blocker,
    still_draining,
)
from hooks.rotation.cleanup.orphans import Strays, find_strays
from hooks.rotation.model.decision import SOON, Decision, Manifest, Step
from hooks.rotation.model.objects import (
    Claim,
    ClaimState,
    Malformed,
    Mode,
    Node,
    Observation,
    Pod,
    Policy,
    StartBlocker,
)
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import DeleteCandidate, PatchClaim
from hooks.rotation.policy.governance import Governance, govern
from hooks.rotation.policy.schedule import Schedule, is_overdue
from hooks.rotation.state.lanes import names_claim, other_anchors
from hooks.rotation.state.node_marks import marked_for
from hooks.rotation.state.workloads import WorkloadReservation, holds_of_others
from hooks.rotation.successor.placeholder import name_of

MAX_AHEAD: Final = timedelta(minutes=5)
"""A started-at further ahead of the clock than this is no skew but unreadable."""


class View:
    """A NodePool as the request shows it; ``reader`` answers live."""

    def __init__(self, obs: Observation, reader: Reader) -> None:
        self.obs = obs
        self.pool = obs.pool
        self.now = obs.now
        self.reader = reader
        self.pod = placeholder_of(obs)
        self.kept = kept(self.pod)

    @lazy
    def governance(self) -> Governance:
        """Who governs the pool, or why nobody does."""
        return govern(self.obs.policies, self.pool.labels)

    @lazy
    def governed(self) -> Governed | None:
        """The pool under its policy; None when none governs it that can be read."""
        policy = self.governance.policy
        return None if policy is None else Governed(self.obs, policy)

    @lazy
    def _seen(self) -> Mapping[str, Claim]:
        return {claim.name: claim for claim in self.obs.claims}

    def seen(self, name: str | None) -> Claim | None:
        """The claim of that name in the request."""
        return self._seen.get(name) if name else None

    @lazy
    def claim(self) -> Claim | None:
        """The anchored claim: as in the request, else live; None without an anchor or when gone."""
        return None if self.pool.anchor is None else self._anchored(self.pool.anchor)

    def _anchored(self, name: str) -> Claim | None:
        seen = self.seen(name)
        if seen is not None and names_claim(self.pool, name, seen.uid):
            return seen
        live = self.reader.claim(name)
        if live is None or not names_claim(self.pool, name, live.uid):
            return None
        # By name alone an anchor can only mean a claim of its own pool.
        return live if self.pool.anchor_uid or live.pool == self.pool.name else None

    @lazy
    def frozen(self) -> bool:
        """Whether a freeze holds."""
        return is_frozen(self.pool, self.now)

    def stop(self, reason: Reason) -> Decision:
        """The decision to change nothing."""
        return stop(self.obs, reason)

    def related(self, name: str) -> Node | None:
        """The Node of that name among those with our label."""
        return next((node for node in self.obs.nodes if node.name == name), None)

    def marked_nodes(self, claim: str) -> tuple[str, ...]:
        """Names of the related Nodes that carry our marks for this claim."""
        return tuple(
            node.name for node in self.obs.nodes if node.marked and marked_for(node, claim)
        )

    def claim_of(self, host: Node) -> Claim | None:
        """The NodeClaim of a Node, as far as the request knows it."""
        owner = self.seen(host.owner_claim)
        return owner or next((c for c in self.obs.claims if c.node_name == host.name), None)

    @lazy
    def strays(self) -> Strays:
        """Marks of ours in the pool that belong to no rotation."""
        return find_strays(self.obs, self.reader)


class Governed:
    """A NodePool under its policy."""

    def __init__(self, obs: Observation, policy: Policy) -> None:
        self.obs = obs
        self.policy = policy

    @property
    def schedule(self) -> Schedule:
        """The derived figures of the pool."""
        return self.situation.schedule

    @lazy
    def situation(self) -> Situation:
        """What the gates look at."""
        obs = self.obs
        return Situation(
            obs.now,
            obs.pool,
            self.policy,
            obs.suspended,
            still_draining(obs.claims, other_anchors(obs.pool)),
        )

    @lazy
    def pool_blocker(self) -> StartBlocker | None:
        """The first start check of the NodePool that blocks, or None if all of them pass."""
        return pool_blocker(self.situation)

    def candidate(self, reader: Reader, claim: Claim, mode: Mode) -> Candidate:
        """Return the input of the start checks for rotating ``claim`` in ``mode``."""
        reservations = Reservations(self.obs, reader)
        return Candidate(self.obs, self.situation, reader, reservations, claim, mode)


class Rotation:
    """The rotation that is in flight: ``claim`` is the one that the anchor names, and it is there."""

    def __init__(self, view: View, claim: Claim) -> None:
        self.view = view
        self.claim = claim
        self.pool = view.pool
        self.now = view.now
        self.reader = view.reader

    @property
    def surging(self) -> bool:
        """Whether the mode is surge (the default)."""
        return self.pool.mode is Mode.SURGE

    @property
    def aborted(self) -> bool:
        """Whether an operator asked to roll this rotation back."""
        return self.pool.abort == self.claim.name

    @property
    def started_at(self) -> datetime | None:
        """When the attempt began, if that is readable and not absurdly ahead."""
        stamp = self.claim.started_at
        if stamp is None or isinstance(stamp, Malformed) or stamp - self.now > MAX_AHEAD:
            return None
        return stamp

    def is_state(self, *states: ClaimState | None) -> bool:
        """Whether the claim is in one of these states."""
        return self.claim.state in states

    @lazy
    def host(self) -> Node | None:
        """The Node under the placeholder: among the related ones, else live; None when gone."""
        pod = self.view.pod
        if pod is None or not pod.node_name:
            return None
        return self.view.related(pod.node_name) or self.reader.node(pod.node_name)

    @property
    def successor(self) -> str | None:
        """Name of the host's NodeClaim, as far as the request knows it."""
        owner = None if self.host is None else self.view.claim_of(self.host)
        return None if owner is None else owner.name

    def patch(self, changes: Mapping[str, str | None]) -> PatchClaim:
        """A patch of the claim that rests on the claim as this pass saw it."""
        return PatchClaim.of(self.pool, self.claim, changes)

    def claim_precondition(self) -> PatchClaim:
        """The claim guard alone, before anything that ends a rotation on what the request says of it.

        The answer's update is checked for conflicts on the NodePool only; a claim that has moved on
        since must stop the pass, or a second rotation could begin beside a drain.
        """
        return self.patch({})


class GovernedRotation(Rotation):
    """A rotation in flight under a policy that can be read."""

    def __init__(self, view: View, claim: Claim, governed: Governed) -> None:
        super().__init__(view, claim)
        self.governed = governed
        self.policy = governed.policy

    @property
    def overdue(self) -> bool:
        """Whether the attempt has outlasted readyTimeout."""
        return is_overdue(self.policy, self.started_at, self.now)

    @property
    def runs(self) -> bool:
        """Whether the request shows the placeholder running, so that a live look is worth it."""
        pod = self.view.pod
        return pod is not None and pod.phase == "Running" and not pod.deleting

    @lazy
    def unready(self) -> Reason | None:
        """Why the successor is not ready, read live; None when it is."""
        return self.not_up or (self._against.reason if self._against else None)

    @property
    def objection(self) -> Objection | None:
        """What keeps the node although its successor is up; read live only when nothing else does."""
        asked = self.runs and self.is_state(ClaimState.PENDING) and not self.view.frozen
        return self._against if asked and self.not_up is None else None

    @property
    def awaits_handover(self) -> bool:
        """See :attr:`Objection.awaits_handover`."""
        return self.objection is not None and self.objection.awaits_handover

    @lazy
    def not_up(self) -> Reason | None:
        """The part of :attr:`unready` that doesn't ask about the Pods."""
        return surge_ready(self.reader, self.pool.name, self.claim, self.successor)

    @lazy
    def _against(self) -> Objection | None:
        return objection(self.reader, self.deletion(), self.pool, self.claim)

    @property
    def cordon_is_due(self) -> bool:
        """Whether the policy put the cordon off, and the request doesn't show it yet."""
        node = self.view.related(self.claim.node_name)
        return not self.policy.cordon_at_once and (node is None or not node.unschedulable)

    @lazy
    def rivals(self) -> tuple[WorkloadReservation, ...]:
        """The other rotations that hold a workload of this one, read live."""
        holds = holds_of_others(self.reader, self.pool, self.view.obs.policies, self.now)
        return tuple(hold for hold in holds if hold.workloads & self.pool.workloads)

    def deletion(self) -> DeleteCandidate:
        """The guarded delete of the anchored claim, as this pass sees it."""
        seen = self.governed.situation
        return DeleteCandidate(
            pool=self.pool.name,
            claim=self.claim.name,
            uid=self.claim.uid,
            mode=self.pool.mode,
            policy=self.policy,
            suspended=seen.suspended,
            now=self.now,
            successor=self.successor,
            still_drains=seen.still_drains,
            policies=self.view.obs.policies,
        )

    @lazy
    def refusal(self) -> Reason | None:
        """What the delete guard says to this pass, read live; None: go ahead."""
        return delete_guard(self.reader, self.deletion())[0]

    @lazy
    def retry_blocker(self) -> StartBlocker | None:
        """The start check that blocks another attempt for the failed NodeClaim, or None."""
        return start_blocker(self.governed.candidate(self.reader, self.claim, self.pool.mode))


# The decision to leave everything as it is: an answer has to list the placeholder for that.


def placeholder_of(obs: Observation) -> Pod | None:
    """The placeholder of the anchored claim, as the request shows it."""
    anchor = obs.pool.anchor
    name = name_of(anchor) if anchor is not None else None
    return next((pod for pod in obs.placeholders if pod.name == name), None)


def kept(pod: Pod | None) -> Manifest | None:
    """The placeholder by its name alone, if it is shown: nothing else of one that is there counts."""
    if pod is None or pod.deleting:
        return None
    metadata = {"name": pod.name, "namespace": pod.namespace}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}


def stop(obs: Observation, reason: Reason) -> Decision:
    """No further write, no annotation change, the placeholder kept, none created, back soon."""
    listed = kept(placeholder_of(obs))
    return Decision(Step.STOP, reason, claim=obs.pool.anchor, placeholder=listed, look_again=SOON)
