"""Keep the simulated cluster's objects as the hook server would see them, as input for the start checks."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime

from hooks import names
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_start.workload_checks import usual_surge_time
from hooks.rotation.model.durations import NEVER, add_clamped
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.moves import Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import CachingReader
from hooks.rotation.model.trial import Trial
from noderotation.forecast.model.engine.attempts import TICK
from noderotation.forecast.model.engine.event_queue import EventQueue
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.other_pools import returns_at
from noderotation.forecast.model.engine.simulated_node import SimulatedNode


def without_rotations(pool: Pool) -> Pool:
    """Return the NodePool without the state that ends by itself: its rotations and its verifications."""
    return replace(pool, lanes=tuple(map(_freed, pool.lanes)), awaited=None, annotation_bytes=0)


def _freed(lane: Lane) -> Lane:
    return Lane(
        lane.number, last_rotation_at=lane.last_rotation_at, last_workloads=lane.last_workloads
    )


def _watching_other_pools(pool: Pool) -> Pool:
    """Return the NodePool with the record by which the drift soak finds successors after their rotations."""
    records = (each for lane in pool.lanes for each in (lane.to_verify, lane.verifying))
    for each in (each for each in records if each is not None and each.pool):
        trial = pool.trial or Trial(each.started, each.old, each.new)
        return replace(pool, trial=replace(trial, pool=each.pool))
    return pool


class SimulatedPool:
    """One NodePool, its lanes and its NodeClaims at the simulated time.

    Most states of a rotation are never looked at, so the objects are built only when they are read.
    """

    def __init__(self, obs: Observation, policy: Policy, clock: EventQueue) -> None:
        self.policy = policy
        self._obs = obs
        self._clock = clock
        # The forecast replaces nodes one for one, so a static NodePool never waits for its full size.
        self._pool = replace(without_rotations(_watching_other_pools(obs.pool)), replicas=0)
        numbers = {*range(1, policy.parallelism + 1), *(lane.number for lane in obs.pool.lanes)}
        self.lanes = {number: self._pool.lane(number) for number in sorted(numbers)}
        self.awaited: str | None = None
        self.last_failure_at = obs.pool.last_failure_at
        self.in_progress: dict[SimulatedNode, int | None] = {}
        """The lane of each node that is being rotated. It is None for a drain that no lane records."""
        self._claims: dict[str, Claim] = {}
        self._ready_at: dict[SimulatedNode, datetime] = {}
        """When each node that is still starting turns Ready."""

    @property
    def pool(self) -> Pool:
        """The NodePool with its current annotations."""
        for node, number in self.in_progress.items():
            if number and not self.lanes[number].delete_decided and self._evicts(node):
                self.lanes[number] = replace(self.lanes[number], delete_decided=True)
        pool = self._pool
        lanes = tuple(self.lanes.values())
        current = lanes, self.awaited, self.last_failure_at
        if current != (pool.lanes, pool.awaited, pool.last_failure_at):
            self._pool = replace(
                pool, lanes=lanes, awaited=self.awaited, last_failure_at=self.last_failure_at
            )
        if self._obs.pool.returns.moves:
            # A move that went back no longer counts once its old node has been deleted.
            claims = self.claims
            recorded = returns_at(self._obs.pool, self._clock.now).moves
            kept = (e for e in recorded if e.claim in claims and not claims[e.claim].deleting)
            if (returns := Returns(tuple(kept))) != self._pool.returns:
                self._pool = replace(self._pool, returns=returns)
        return self._pool

    @property
    def claims(self) -> Mapping[str, Claim]:
        """The NodeClaims that exist now, by name."""
        claims = self._claims
        now = self._clock.now
        for node, ready_at in tuple(self._ready_at.items()):
            if ready_at <= now:
                self.update(node)
            elif claims[node.claim.name].ready:
                claims[node.claim.name] = replace(node.claim, ready=False)
        for node in self.in_progress:
            attempt = node.attempts[-1]
            deleted = (attempt.deleted or NEVER) <= now
            state = ClaimState.MOVING if self._evicts(node) else ClaimState.PENDING
            state = ClaimState.DRAINING if deleted else state
            known = claims[node.claim.name]
            # The snapshot's annotation belongs to the first attempt.
            successor = node.claim.surge_claim if len(node.attempts) == 1 else None
            if not successor:
                # The rotation finds its new node when that node is Ready.
                successor = node.successor_name if (attempt.ready_at or NEVER) <= now else None
            if (known.state, known.surge_claim) != (state, successor):
                claims[node.claim.name] = replace(
                    node.claim,
                    state=state,
                    started_at=attempt.start,
                    surge_claim=successor,
                    deleting_since=attempt.deleted if deleted else None,
                )
        return claims

    def _evicts(self, node: SimulatedNode) -> bool:
        return (node.attempts[-1].evicts_from or NEVER) <= self._clock.now

    def situation(self, lane: int) -> Situation:
        """Return the input for the start checks in the given lane."""
        # The simulation has no Nodes or placeholder Pods of its own, and those of the input are outdated.
        obs = replace(
            self._obs,
            now=self._clock.now,
            pool=self.pool,
            claims=tuple(self.claims.values()),
            nodes=(),
            placeholders=(),
            pre_pull_pods=(),
            lane_number=lane,
        )
        return Situation(obs, self.policy, self.untracked_drain())

    def untracked_drain(self) -> str | None:
        """Return the name of a draining NodeClaim that no lane records, or None."""
        untracked = (node.claim.name for node, own in self.in_progress.items() if own is None)
        return next(untracked, None)

    def next_progress(self) -> datetime | None:
        """Return when a node next turns Ready, or a surge ends or starts to count as slow."""
        attempts = [n.attempts[-1] for n in self.in_progress]
        slow = usual_surge_time(self.policy)
        times = (
            *self._ready_at.values(),
            *(at for each in attempts for at in (each.ready_at, each.evicts_from, each.deleted)),
            *(add_clamped(each.start, slow + TICK) for each in attempts),
        )
        return min((at for at in times if at and at > self._clock.now), default=None)

    def update(self, node: SimulatedNode, ready_at: datetime | None = None) -> None:
        """Add, change or remove the node's NodeClaim. ``ready_at`` is for a node that is still starting."""
        self._ready_at.pop(node, None)
        if node.turn is not None and node not in self.in_progress:
            del self._claims[node.claim.name]
            return
        self._claims[node.claim.name] = node.claim
        if ready_at is not None and node not in self.in_progress:
            self._ready_at[node] = ready_at

    def begin_rotation(self, node: SimulatedNode, lane: Lane) -> None:
        """Record that the node's last attempt has started, and that ``lane`` is the state of its lane."""
        self.in_progress[node] = None if lane.anchor is None else lane.number
        self.update(node)
        if lane.anchor is not None:
            self.lanes[lane.number] = lane

    def end_rotation(self, node: SimulatedNode) -> Lane | None:
        """Free the node's lane, and return the lane's last state. A success starts a cooldown."""
        number = self.in_progress.pop(node)
        self.update(node)
        if number is None:
            return None
        lane = self.lanes[number]
        now = self._clock.now
        rotated = Lane(number, last_rotation_at=now, last_workloads=lane.reserved)
        self.lanes[number] = _freed(lane) if node.rotation is None else rotated
        return lane


class SimulatedCluster(CachingReader):
    """A reader for the snapshot, with the NodePools and nodes as they are at the simulated time.

    A future node has the labels and the lasting Pods of the existing node that it descends from, and the
    taints of its NodePool. The Node and its Pods are as old as the NodeClaim.
    """

    def __init__(self, fleet: Fleet) -> None:
        super().__init__(fleet)
        self._fleet = fleet
        self.simulated_pools: dict[str, SimulatedPool] = {}
        self.simulated_nodes: dict[str, SimulatedNode] = {}
        """All nodes of the simulation, by NodeClaim name. A future Node has its NodeClaim's name."""
        self.pool = self._pool
        self.pools = self._pools
        self.claim = self._claim
        self.node = self._node
        self.pods_on = self._pods_on
        # The forecast assumes that every Pod finds a node.
        self.unscheduled_pods = lambda *_: ()

    def _pool(self, name: str) -> Pool | None:
        simulated = self.simulated_pools.get(name)
        return None if simulated is None else simulated.pool

    def _pools(self) -> tuple[Pool, ...]:
        return tuple(each.pool for each in self.simulated_pools.values())

    def _claim(self, name: str) -> Claim | None:
        node = self.simulated_nodes.get(name)
        return None if node is None else self.simulated_pools[node.claim.pool].claims.get(name)

    def _node(self, name: str) -> Node | None:
        life = self.simulated_nodes.get(name)
        if life is None or not life.generation:
            # The forecast assumes that a node that is still starting turns Ready.
            known = self._fleet.node(name) or Node(name)
            return known if known.ready else replace(known, ready=True)
        known = self._fleet.node(self._ancestor(life)) or Node(name)
        return Node(
            name,
            owner_claim=name,
            labels={k: v for k, v in known.labels.items() if not k.startswith(names.PREFIX)},
            ready=True,
            taints=self.simulated_pools[life.claim.pool].pool.taints,
            allocatable=known.allocatable,
            created=life.claim.created,
            ready_since=life.claim.created,
        )

    def _pods_on(self, node: str) -> tuple[Pod, ...]:
        life = self.simulated_nodes.get(node)
        if life is None or not life.generation:
            return self._fleet.pods_on(node)
        return tuple(
            replace(pod, node_name=node, created=life.claim.created, started=life.claim.created)
            for pod in self._fleet.pods_on(self._ancestor(life))
            if not pod.runs_to_completion
        )

    def _ancestor(self, life: SimulatedNode) -> str:
        """Return the name of the existing Node that a future Node descends from."""
        return self.simulated_nodes[life.origin].claim.node_name
