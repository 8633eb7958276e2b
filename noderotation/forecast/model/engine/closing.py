"""Predict when nodes are closed to new Pods for ``spec.jobs``, and how long rotations wait for their Jobs.

The forecast cannot know how long a Job runs. It assumes that a node that runs Jobs now keeps getting new
ones, as do its successors, and that the last Job finishes ``closeBefore`` after the node was closed. A Pod
that runs now and is expected to end later than that is awaited until its own end.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from heapq import heapreplace

from hooks.rotation.checks.may_move.hazards import find_hazards
from hooks.rotation.checks.may_move.jobs import awaited_pods, is_awaited
from hooks.rotation.checks.may_start.closing import can_add_nodes
from hooks.rotation.model.durations import NEVER, add_clamped, known
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import NO_POLICY, Jobs, Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.backlog import max_closed_nodes
from hooks.rotation.state.closed_nodes import closed_since
from hooks.rotation.state.evictions import claims_to_close
from hooks.rotation.state.halt import faulty_nodes
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.job_ends import expected_end
from noderotation.forecast.model.engine.simulated_node import Attempt, SimulatedNode


def job_waits(fleet: Fleet, obs: Observation, policy: Policy) -> dict[str, Reason]:
    """Return why each Node with Pods that ``spec.jobs`` waits for is skipped, by Node name."""
    waits = {}
    for claim in obs.claims:
        if policy.closes_ahead and awaited_pods(
            policy.jobs or Jobs(), fleet.pods_on(claim.node_name), obs.now
        ):
            near = fleet.with_pdbs_for_node(claim.node_name)
            found = find_hazards(near, policy.safety, claim, obs.now)
            # A protected Job is not drained even on the last chance.
            protected = any(hazard.reason is Reason.JOB_PROTECTED for hazard in found)
            waits[claim.node_name] = Reason.JOB_PROTECTED if protected else Reason.JOB_RUNNING
    return waits


def without_short_jobs(
    fleet: Fleet, obs: Observation, policy: Policy, nodes: Iterable[str], job_time: timedelta | None
) -> Fleet:
    """Return the cluster without the named Nodes' awaited Pods that end within ``closeBefore`` of closing."""
    jobs = policy.jobs or Jobs()
    rest = {}
    closed = {node.name: closed_since(node) for node in obs.nodes}
    for name in nodes:
        end = add_clamped(closed.get(name) or obs.now, jobs.close_before)
        rest[name] = tuple(
            pod
            for pod in fleet.pods_on(name)
            if not is_awaited(jobs, pod, obs.now)
            or expected_end(fleet, pod, obs.now, job_time) > end
        )
    return replace(fleet, pods={**fleet.pods, **rest}) if rest else fleet


class ClosingPredictor:
    """Tracks the places that ``maxClosedNodes`` allows in one simulated NodePool."""

    def __init__(self, obs: Observation, jobs: Jobs) -> None:
        self._now = obs.now
        self._lead = jobs.close_before
        self._can_close = can_add_nodes(obs.pool)
        begin = max(obs.now, known(obs.pool.freeze) or obs.now)
        # A heap of the times from which each place is free.
        self._places = [begin] * min(max_closed_nodes(jobs, len(obs.claims)), len(obs.claims) + 1)
        # A move closes Nodes only for minutes, and not for their Jobs.
        nodes = (node for node in obs.nodes if node.closed_for is None)
        since = {node.name: closed_since(node) for node in nodes if begin == obs.now}
        self._closed = {c.name: at for c in obs.claims if (at := since.get(c.node_name))}

    def waits_until(self, node: SimulatedNode, now: datetime) -> datetime | None:
        """Return when the node's Jobs can have finished, or None if nothing is left to wait for."""
        if node.load.job_wait is None:
            return None
        closed = self._closed.get(node.claim.name)
        if closed is not None and self._now - closed < self._lead:
            finished = add_clamped(closed, self._lead)
        else:
            # A node that cannot be closed, or whose Jobs are overdue, is assumed to need closeBefore
            # from now.
            needs_place = closed is None and self._is_closable(node)
            begin = max(self._places[0] if needs_place else self._now, node.claim.created)
            finished = begin if begin == NEVER else add_clamped(begin, self._lead)
        return finished if finished > now else None

    def record(self, node: SimulatedNode, attempt: Attempt) -> Attempt:
        """Return the attempt with the time at which its node was closed, and take a place until its end."""
        forced = attempt.start >= self._now and self.waits_until(node, attempt.start) is not None
        closed = self._closed.pop(node.claim.name, None)
        if closed is None and node.load.job_wait and self._is_closable(node):
            earliest = max(self._places[0], node.claim.created)
            at = max(earliest, add_clamped(attempt.start, -self._lead))
            closed = at if at <= attempt.start else None
        if closed is not None:
            heapreplace(self._places, attempt.end or NEVER)
        return replace(attempt, closed=closed, last_chance=attempt.last_chance or forced)

    def _is_closable(self, node: SimulatedNode) -> bool:
        return self._can_close and not node.load.exceeded_limits


@dataclass(frozen=True, slots=True)
class ClosedNode:
    """A Node that is closed to new Pods now, and the Pods that its rotation waits for."""

    node: str
    claim: str
    since: datetime | None
    pods: tuple[str, ...]
    faulty: bool
    """Whether the NodePool's halt keeps the Node closed."""
    move: str | None
    """The name of the NodeClaim whose move keeps the Node closed, or None."""
    is_suspect: bool
    """Whether that move has gone back, because Pods failed on the Node."""
    for_healing: bool = False
    """Whether the Node is closed because dead Pods are evicted, or have been."""
    is_deleting: bool = False


def closed_nodes_of(fleet: Fleet, obs: Observation, policy: Policy | None) -> Iterator[ClosedNode]:
    """Yield the NodePool's closed Nodes."""
    jobs = (policy and policy.jobs) or Jobs()
    claims = {claim.node_name: claim.name for claim in obs.claims}
    faulty = faulty_nodes(obs.pool, policy or NO_POLICY)
    healed = {claim.node_name for claim in claims_to_close(obs)}
    deleting = {claim.node_name for claim in obs.claims if claim.deleting}
    for node in (node for node in obs.nodes if node.closed):
        pods = tuple(pod.key for pod in awaited_pods(jobs, fleet.pods_on(node.name), obs.now))
        is_faulty = node.name in faulty
        yield ClosedNode(
            node.name,
            claims[node.name],
            closed_since(node),
            pods,
            is_faulty,
            None if node.is_closed_for_repair else node.closed_for,
            obs.pool.returns.suspects(node.name),
            for_healing=node.is_closed_for_repair or node.name in healed,
            is_deleting=node.name in deleting,
        )


@dataclass(frozen=True, slots=True)
class PlannedClosing:
    """A Node that is open now, and the time at which the forecast closes it to new Pods."""

    node: str
    claim: str
    at: datetime


def planned_closings_of(
    nodes: Iterable[SimulatedNode], closed: Iterable[ClosedNode], now: datetime
) -> list[PlannedClosing]:
    """Return the closings that a simulation plans for the existing Nodes, earliest first."""
    already = {each.claim for each in closed}
    planned = (
        PlannedClosing(node.claim.node_name, node.claim.name, max(at, now))
        for node in nodes
        if not node.generation and node.claim.name not in already
        if node.attempts and node.attempts[0].start > now and (at := node.attempts[0].closed)
    )
    return sorted(planned, key=lambda each: (each.at, each.claim))
