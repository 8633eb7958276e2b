"""Collect the moves that went back in one NodePool, for ``noderotation status``, ``plan`` and the page."""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime

from hooks.rotation.model.durations import NEVER, known
from hooks.rotation.model.moves import Return
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.move.wording import EVIDENCE_OF_RETURNS
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.waits import Scope, returns_of_workloads
from hooks.rotation.reports.events import with_period
from hooks.rotation.state.halt import name_image
from hooks.rotation.state.workloads import other_pools, workloads_on
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.wording import local


@dataclass(frozen=True, slots=True)
class PoolWait:
    """A wait of all nodes of a NodePool, because its returns point to more than single workloads."""

    points_to: Cause
    until: datetime | None
    """When the wait of this window ends, or None if only the wait for a fix is left."""
    blamed: Return | None
    """The return whose revision the nodes avoid until it is fixed, or until their last windows."""

    @property
    def description(self) -> str:
        """Sentences that say why the nodes wait, and for what."""
        sentences = []
        # The wait for another revision outlasts the wait of this window.
        if self.until is not None and self.blamed is None:
            sentences.append(
                f"No node that can wait is rotated before {local(self.until, UTC)}, because"
                f" {EVIDENCE_OF_RETURNS[self.points_to]}."
            )
        if self.blamed is not None:
            sentences.append(
                "Each node waits for another image or template, but no longer than a week or until its last"
                " window. Moved Pods have failed on new nodes whose image is"
                f" {name_image(self.blamed.revision)}."
            )
            if self.blamed.revision_gone is not None:
                sentences.append(
                    "In the next window, a new node shows whether the image has changed."
                )
        return " ".join(sentences)


def pool_wait_of(pool: Pool, policy: Policy, now: datetime) -> PoolWait | None:
    """Return why returns make all nodes of the NodePool wait, or None if they do not."""
    waits = Timetable(policy, pool, now).nodepool_waits
    blamed = next((each.returns[-1] for each in waits if each.scope is Scope.REVISION), None)
    current = (each for each in waits if each.scope is Scope.NODEPOOL and now < each.until)
    if wait := max(current, key=lambda each: each.until, default=None):
        return PoolWait(wait.points_to, wait.until, blamed)
    return None if blamed is None else PoolWait(Cause.REVISION, None, blamed)


@dataclass(frozen=True, slots=True)
class ReturnedNode:
    """A node that is still in service because its move went back."""

    claim: Claim
    last: Return
    count: int
    """The number of the node's moves that have gone back."""
    expires: datetime | None
    next_attempt: datetime | None
    """The earliest start of the next attempt, or None if no window is left before the node expires."""

    @property
    def description(self) -> str:
        """Sentences with the cause, the node's expiry and the next attempt."""
        times = "" if self.count == 1 else f" {self.count} times, last"
        outlook = "No maintenance window is left for another attempt."
        if self.next_attempt is not None:
            outlook = f"The next attempt can start on {local(self.next_attempt, UTC)}."
        sentences = (
            f"The move of NodeClaim {self.claim.name} went back{times} on {local(self.last.at, UTC)}.",
            self.last.cause,
            describe_expiry(self.claim),
            outlook,
        )
        return " ".join(filter(None, sentences))


def describe_expiry(claim: Claim) -> str:
    """Return a sentence that says how much time is left to fix the cause of a return."""
    expiry = deadline(claim)
    if expiry == NEVER:
        return f"Node {claim.node_name} never expires."
    return f"Karpenter expires Node {claim.node_name} on {local(expiry, UTC)}."


def describe_problem(problem: str) -> str:
    """Return sentences about a NodePool whose ``move-check`` annotation reports ``problem``."""
    return f"Nodes are rotated only in their last window, as with Surge. {with_period(problem)}"


def returned_nodes_of(
    fleet: Fleet, pool: Pool, policy: Policy, now: datetime
) -> Iterator[ReturnedNode]:
    """Yield the NodePool's nodes whose moves went back, in the order of their first returns."""
    if not policy.move_first or not pool.returns.moves:
        return
    timetable = Timetable(policy, pool, now)
    for name in dict.fromkeys(each.claim for each in pool.returns.standing):
        claim = fleet.claim(name)
        if claim is None or claim.deleting:
            continue
        own = pool.returns.of_claim(name)
        workloads = workloads_on(fleet, claim.node_name)
        of_workloads = returns_of_workloads((pool, *other_pools(fleet, pool)), workloads)
        wait = timetable.next_attempt(claim, of_workloads)
        opens = timetable.calendar.first_open(max(now, wait.until))
        expiry = deadline(claim)
        next_attempt = opens if opens < expiry else None
        yield ReturnedNode(claim, own[-1], len(own), known(expiry), next_attempt)
