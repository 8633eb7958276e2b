"""The history of one run, and what it says about each node and each Pod."""

import json
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum
from functools import cached_property
from itertools import groupby, pairwise
from operator import attrgetter
from typing import NamedTuple, override

from hooks.names import MOVE, STATE
from noderotation.simulator.cluster.controllers.conditions import condition_of, is_true
from noderotation.simulator.cluster.controllers.images import listed
from noderotation.simulator.cluster.controllers.kubelets import (
    OOM_AFTER,
    READY_AFTER,
    REJECTED_IMAGES,
)
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    controller_ref,
    is_terminating,
    labels_of,
    name_of,
    namespace_of,
    uid_of,
)
from noderotation.simulator.cluster.store.storage import StoreEvent
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import anchors
from tests.support.twin.clusters import MINUTE, POOL, Cluster

NEEDS = "example.com/needs"
"""On a Namespace: its workload is down while it has fewer Ready Pods than this."""
LASTING = "example.com/lasting"
"""On a Namespace: its workload's Pods can never be evicted."""
BY_HAND = "example.com/deleted-by-hand"
"""On a NodeClaim: the administrator has deleted it."""
GOOD_IMAGE = "example.com/good-image"
"""On a node class: the latest image that was released as a patch, and that has no fault."""
BAD_IMAGE = "example.com/bad-image"
"""On a node class or a Node of a moving cluster: its image has a fault."""
DORMANT = "example.com/dormant-until"
"""On a Node: until when its fault was hidden by days without load, which no soak could have waited out."""
OPTED_OUT = "example.com/opted-out"
"""On a Node: its ``do-not-disrupt`` is a user's."""
OWN_ALARM = "WorkloadsFail"
"""The name of the alert that a team has without noderotation, for lasting outages and crash loops."""
DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"
MOVE_IN_WINDOW = "noderotation.io/move-in-window"


def pool_of(node_or_claim: Obj) -> str:
    return labels_of(node_or_claim)["karpenter.sh/nodepool"]


def is_halted(pool: Obj, cluster: Cluster) -> bool:
    record = json.loads(annotations_of(pool).get("noderotation.io/verification-failed", "{}"))
    return bool(record.get("count", 0) >= cluster.failure_threshold)


def is_bad(node: Obj) -> bool:
    """Return whether the Node breaks some workloads or all."""
    return not {READY_AFTER, OOM_AFTER, REJECTED_IMAGES, BAD_IMAGE}.isdisjoint(annotations_of(node))


def breaks(node: Obj, pod: Obj) -> bool:
    """Return whether a service's Pod fails on the Node, at once or later."""
    if REJECTED_IMAGES in annotations_of(node):
        return pod["spec"]["containers"][0]["image"] in listed(node, REJECTED_IMAGES)
    return is_bad(node)


def node_of(pod: Obj) -> str:
    return str(pod["spec"].get("nodeName", ""))


def may_run_in(pod: Obj, pool: str) -> bool:
    return pod["spec"].get("nodeSelector", {}).get("pool") in {pool, None}


def is_work(pod: Obj) -> bool:
    """Return whether the Pod is unfinished, and belongs to a workload other than a DaemonSet."""
    is_daemon = (controller_ref(pod) or {}).get("kind") == "DaemonSet"
    return "app" in labels_of(pod) and not is_daemon and pod["status"]["phase"] != "Succeeded"


def is_service(pod: Obj) -> bool:
    return is_work(pod) and pod["spec"].get("restartPolicy") != "Never"


def is_serving(pod: Obj) -> bool:
    return is_true(pod, "Ready") and not is_terminating(pod)


def time_of(thing: Obj, field: str = "creationTimestamp") -> datetime:
    return datetime.fromisoformat(thing["metadata"][field])


def changed_at(thing: Obj, condition: str) -> datetime:
    """Return when the condition last changed, or when the object was created if it lacks the condition."""
    found = condition_of(thing, condition)
    return time_of(thing) if found is None else datetime.fromisoformat(found["lastTransitionTime"])


def is_protected(pod: Obj, at: datetime) -> bool:
    """Return whether the Pod's ``do-not-disrupt`` applies at that time."""
    value, started = annotations_of(pod).get(DO_NOT_DISRUPT), pod["status"].get("startTime")
    if value is None or value == "true" or started is None:
        return value is not None
    return at < datetime.fromisoformat(started) + timedelta(seconds=int(value.removesuffix("s")))


class Availability:
    """Follows which workloads are down. A workload that has never been up is not down."""

    def __init__(self) -> None:
        self.down_since: dict[str, datetime] = {}
        self._serving: dict[str, set[str]] = defaultdict(set)

    def note(self, change: StoreEvent, needs: int) -> None:
        """Take in a change of a Pod of a workload that needs so many Ready Pods."""
        app = namespace_of(change.obj)
        serving = self._serving[app]
        was_up = len(serving) >= needs
        serving.discard(uid_of(change.obj))
        if change.type != "DELETED" and is_serving(change.obj):
            serving.add(uid_of(change.obj))
        if len(serving) >= needs:
            self.down_since.pop(app, None)
        elif was_up:
            self.down_since[app] = change.at


class Life(list[StoreEvent]):
    """All versions of one object."""

    def first(self, test: Callable[[Obj], object]) -> StoreEvent | None:
        return next((each for each in self if test(each.obj)), None)

    def before(self, at: datetime) -> Obj | None:
        """Return the object as it was just before that time, or None if it did not exist."""
        index = bisect_left(self, at, key=attrgetter("at"))
        return self[index - 1].obj if index and self[index - 1].type != "DELETED" else None


class Cause(Enum):
    """What has stopped a Pod, or has begun an outage."""

    OUR_EVICTION = "noderotation's eviction"
    OUR_DELETE = "noderotation's deletion of a node"
    EXPIRY = "an expiry"
    DRIFT = "Karpenter's drift"
    CONSOLIDATION = "Karpenter's consolidation"
    CRASH = "a Pod that crashed or hung"
    OTHER = "something else"
    """For example an interruption, a rollout or the administrator."""


class Eviction(NamedTuple):
    """One request of noderotation to evict or delete a workload's Pod, other than a dry run."""

    at: datetime
    app: str
    uid: str
    accepted: bool
    refused_by_pdb: bool


@dataclass
class Page:
    """An alert that has woken the administrator."""

    alert: str
    at: datetime
    pool: str = ""
    text: str = ""
    resolved: datetime | None = None
    broken: frozenset[str] = frozenset()
    """The workloads that had been hit by a fault which nobody had repaired yet."""

    def names_any_of(self, apps: Collection[str]) -> bool:
        return any(f" {app}/" in self.text for app in apps)


class Command(NamedTuple):
    """What the administrator had to run, beyond the repair of a cause."""

    at: datetime
    text: str
    error: str = ""
    """Why a command that noderotation has advised did not work."""


class Attempt(NamedTuple):
    """The start of a rotation, whatever its outcome. ``pool`` is the NodePool that records the start."""

    claim: str
    at: datetime
    pool: Obj


@dataclass(frozen=True)
class Move:
    """One attempt of noderotation to take the Pods off a node before it deletes the node."""

    claim: Life
    node: str
    at: datetime
    end: datetime
    record: Obj
    """The last value of the NodeClaim's ``move`` annotation."""
    rotated: bool
    """Whether the move ended with noderotation's deletion of the NodeClaim."""

    @property
    def pool(self) -> str:
        return pool_of(self.claim[0].obj)

    @property
    def returned(self) -> datetime | None:
        """When the move began to go back, if it did."""
        stamp = self.record.get("returned")
        return datetime.fromisoformat(stamp) if stamp else None

    @property
    def apps(self) -> set[str]:
        return {each["workload"][0] for each in self.record.get("workloads", ())}

    @property
    def failed(self) -> set[str]:
        """The workloads because of which the move went back."""
        workloads = self.record.get("workloads", ())
        return {each["workload"][0] for each in workloads if "failed_at" in each}

    @property
    def cause(self) -> Cause:
        return Cause.OUR_EVICTION

    @override
    def __str__(self) -> str:
        return (
            f"the move of NodeClaim {name_of(self.claim[0].obj)} (begun {self.at:%a %d %b %H:%M})"
        )


@dataclass(frozen=True)
class Drain:
    """The end of one node."""

    claim: Life
    node: str
    at: datetime
    gone: datetime
    deadline: datetime
    ours: bool
    """Whether noderotation deleted the NodeClaim."""
    rotated: bool
    """Whether noderotation deleted it other than as the unused successor of a rollback or of a move."""

    @property
    def pool(self) -> str:
        return pool_of(self.claim[0].obj)

    @property
    def expired(self) -> bool:
        if self.rotated or self.claim[0].obj["spec"]["expireAfter"] == "Never":
            return False
        return self.at >= self.deadline

    @property
    def disruption(self) -> str:
        """Why Karpenter chose to remove the node: Drifted, Underutilized or Empty. Otherwise it is empty."""
        condition = condition_of(self.claim[-1].obj, "DisruptionReason") or {}
        return str(condition.get("reason", ""))

    @property
    def drifted(self) -> bool:
        return self.disruption == "Drifted"

    @property
    def by_hand(self) -> bool:
        return BY_HAND in annotations_of(self.claim[-1].obj)

    @property
    def cause(self) -> Cause:
        if self.ours:
            return Cause.OUR_DELETE
        if self.expired:
            return Cause.EXPIRY
        if self.drifted:
            return Cause.DRIFT
        return Cause.CONSOLIDATION if self.disruption else Cause.OTHER

    @override
    def __str__(self) -> str:
        return f"NodeClaim {name_of(self.claim[0].obj)} (deleted {self.at:%a %d %b %H:%M})"


@dataclass(frozen=True)
class Stop:
    """A Pod that a drain or a move has stopped. ``pod`` is its last version before that."""

    pod: Obj
    at: datetime
    by: Drain | Move
    forced: bool
    """Whether the Pod was deleted in spite of its PDB or its ``do-not-disrupt``."""
    killed: bool
    """Whether the Pod lost work: it ran to completion, or it was already using its own grace period."""

    @property
    def app(self) -> str:
        return namespace_of(self.pod)

    @override
    def __str__(self) -> str:
        return f"Pod {name_of(self.pod)} {'in' if isinstance(self.by, Move) else 'on'} {self.by}"


class Timeline:
    """Every change in a cluster. ``deleted`` are the NodeClaims that noderotation has deleted."""

    def __init__(
        self,
        cluster: Cluster,
        changes: Sequence[StoreEvent],
        deleted: Collection[str],
        evictions: Sequence[Eviction],
        *,
        pages: Sequence[Page],
        commands: Sequence[Command],
    ) -> None:
        self.cluster, self.changes, self._deleted = cluster, changes, deleted
        self.evictions = evictions
        self.pages = sorted(pages, key=attrgetter("at"))
        self.commands = commands
        self._lives: dict[str, dict[str, Life]] = defaultdict(lambda: defaultdict(Life))
        for change in changes:
            self._lives[change.resource.kind][uid_of(change.obj)].append(change)

    def lives(self, kind: str) -> Collection[Life]:
        return self._lives[kind].values()

    def life_of(self, kind: str, uid: str) -> Life:
        return self._lives[kind][uid]

    def before(self, kind: str, at: datetime, app: str | None = None) -> list[Obj]:
        """Return the objects of a kind as they were just before that time."""
        found = filter(None, (life.before(at) for life in self.lives(kind)))
        return [each for each in found if app in {None, namespace_of(each)}]

    def end_of(self, life: Life) -> datetime:
        return life[-1].at if life[-1].type == "DELETED" else self.cluster.end

    def declared(self, key: str) -> dict[str, str]:
        """Return a fact that the catalogue has recorded, by workload."""
        spaces = (life[-1].obj for life in self.lives("Namespace"))
        return {name_of(e): annotations_of(e)[key] for e in spaces if key in annotations_of(e)}

    def messages(self, reason: str) -> list[str]:
        """Return the messages of the Events with this reason."""
        events = (life[0].obj for life in self.lives("Event"))
        return [each["message"] for each in events if each["reason"] == reason]

    def pool(self, name: str) -> Life:
        return next(life for life in self.lives("NodePool") if name_of(life[0].obj) == name)

    def launches_bad_nodes(self, at: datetime, pool: str) -> bool:
        """Return whether the NodePool's node class is known to have a bad image."""
        classes = (each for each in self.before("KWOKNodeClass", at) if name_of(each) == pool)
        return any(BAD_IMAGE in annotations_of(each) for each in classes)

    def is_halted(self, at: datetime, pool: str = POOL) -> bool:
        found = self.pool(pool).before(at)
        return found is not None and is_halted(found, self.cluster)

    def is_blocked(self, pod: Obj, at: datetime) -> bool:
        """Return whether a PDB or ``do-not-disrupt`` forbids the Pod's eviction."""
        budgets = self.before("PodDisruptionBudget", at, namespace_of(pod))
        return is_protected(pod, at) or any(not e["status"]["disruptionsAllowed"] for e in budgets)

    def history(self) -> Iterator[Change]:
        """Yield the changes in the form that the simulator's verdict reads."""
        for each in self.changes:
            yield Change(
                each.at.timestamp(), each.revision, each.resource.kind, each.type, each.obj
            )

    def is_in_last_window(self, claim: Obj, at: datetime) -> bool:
        """Return whether the last window before the NodeClaim's expiry has opened."""
        return at >= self.cluster.last_window(time_of(claim) + self.cluster.lifetime).start

    def is_past_drift_deadline(self, claim: Obj, at: datetime) -> bool:
        """Return whether the NodeClaim has been Drifted for so long, and no halt has cost it a window."""
        if self.cluster.drift_deadline is None or not is_true(claim, "Drifted"):
            return False
        opened = (start + MINUTE for start, _ in self.cluster.windows if start + MINUTE <= at)
        lost = (each for each in opened if self.is_halted(each, pool_of(claim)))
        return at >= max((changed_at(claim, "Drifted"), *lost)) + self.cluster.drift_deadline

    @cached_property
    def bad_nodes(self) -> dict[str, Life]:
        """The Nodes that break workloads, by name."""
        bad = (life for life in self.lives("Node") if is_bad(life[-1].obj))
        return {name_of(life[0].obj): life for life in bad}

    @cached_property
    def attempts(self) -> list[Attempt]:
        found = []
        for life in self.lives("NodePool"):
            for before, after in pairwise(life):
                begun = {*anchors(after.obj).values()} - {*anchors(before.obj).values()}
                found += [Attempt(claim, after.at, after.obj) for claim in sorted(begun)]
        return found

    @cached_property
    def drains(self) -> list[Drain]:
        return [
            Drain(
                life,
                node,
                deleted.at,
                self.end_of(life),
                time_of(deleted.obj) + self.cluster.lifetime,
                ours=name_of(deleted.obj) in self._deleted,
                rotated=name_of(deleted.obj) in self._deleted and not self._was_unused(deleted),
            )
            for life in self.lives("NodeClaim")
            if (deleted := life.first(is_terminating))
            if (node := deleted.obj.get("status", {}).get("nodeName"))
        ]

    def _was_unused(self, deleted: StoreEvent) -> bool:
        node = deleted.obj["status"]["nodeName"]
        pods = [life for life in self.lives("Pod") if is_work(life[0].obj)]
        pods = [life for life in pods if node_of(life[-1].obj) == node]
        if not pods:
            return True
        # The successor of a move that went back has had Pods, but none of them still works there.
        is_successor = any(move.record["successor"] == node for move in self.moves)
        if not is_successor or STATE in annotations_of(deleted.obj):
            return False
        # The last Pod can leave in the same instant, so only the order of the writes tells.
        earlier = ([each for each in life if each.revision < deleted.revision] for life in pods)
        left = (each[-1].obj for each in earlier if each and each[-1].type != "DELETED")
        return not any(map(is_serving, left))

    @cached_property
    def moves(self) -> list[Move]:
        return [move for life in self.lives("NodeClaim") for move in self._moves_of(life)]

    def _moves_of(self, life: Life) -> Iterator[Move]:
        def is_moving(change: StoreEvent) -> bool:
            is_alive = not is_terminating(change.obj)
            return is_alive and annotations_of(change.obj).get(STATE) == "moving"

        phases = [list(changes) for _, changes in groupby(life, is_moving)]
        for phase, following in zip(phases, [*phases[1:], None], strict=True):
            if not is_moving(phase[0]):
                continue
            claim = phase[-1].obj
            end = self.cluster.end
            rotated = False
            if following is not None:
                end = following[0].at
                is_draining = annotations_of(following[0].obj).get(STATE) == "draining"
                rotated = is_draining and name_of(claim) in self._deleted
            record = json.loads(annotations_of(claim)[MOVE])
            yield Move(life, claim["status"]["nodeName"], phase[0].at, end, record, rotated)

    @cached_property
    def stops(self) -> list[Stop]:
        moved = list(self._stops_by_moves())
        evicted = {uid_of(stop.pod) for stop in moved}
        drained = (stop for stop in self._stops_by_drains() if uid_of(stop.pod) not in evicted)
        return [*moved, *drained]

    def _stops_by_moves(self) -> Iterator[Stop]:
        """Yield the Pods that noderotation has evicted, and those that the graceful drain replaced for it."""
        for uid, eviction in {each.uid: each for each in self.evictions}.items():
            life = self.life_of("Pod", uid)
            index = next((n for n, each in enumerate(life) if is_terminating(each.obj)), None)
            if index is None:
                continue
            pod, at = life[index - 1].obj, life[index].at
            move = self._move_with(eviction)
            if move is None:
                continue
            # After a refusal, the Pod can outlive the move, or be stopped by the drain that follows it.
            if not eviction.accepted and (eviction.refused_by_pdb or at >= move.end):
                continue
            killed = not is_service(pod) and is_serving(pod)
            # The annotation allows only the evictions of a move. A drain still has to force the Pod.
            is_allowed = annotations_of(pod).get(MOVE_IN_WINDOW) == "true"
            forced = is_protected(pod, at) and not is_allowed
            yield Stop(pod, at, move, forced=forced, killed=killed)

    @cached_property
    def evictions_without_a_move(self) -> list[Eviction]:
        """The requests with which healing has tried to remove Pods. The verdict requires these to be dead."""
        return [each for each in self.evictions if self._move_with(each) is None]

    def _move_with(self, eviction: Eviction) -> Move | None:
        """Return the move for which a Pod was evicted, if any."""
        node = node_of(self.life_of("Pod", eviction.uid)[-1].obj)
        moves = [move for move in self.moves if move.at <= eviction.at <= move.end]
        found = [move for move in moves if move.node == node]
        found += [move for move in moves if eviction.app in move.failed]
        return found[0] if found else None

    def _stops_by_drains(self) -> Iterator[Stop]:
        drains, grace = {drain.node: drain for drain in self.drains}, self.cluster.grace
        for life in self.lives("Pod"):
            deleted, drain = life.first(is_terminating), drains.get(node_of(life[-1].obj))
            if deleted is None or drain is None or not is_work(deleted.obj):
                continue
            pod, ends = life.before(deleted.at), time_of(deleted.obj, "deletionTimestamp")
            if pod is None:
                continue
            if deleted.at >= drain.at:
                # Karpenter forces a Pod so that the Pod's grace period ends with the node's.
                timed_out = grace is not None and ends >= drain.at + grace - timedelta(seconds=2)
                evicted = is_true(deleted.obj, "DisruptionTarget")
                forced = timed_out and not evicted and self.is_blocked(pod, deleted.at)
                yield Stop(pod, deleted.at, drain, forced, not is_service(pod) and is_serving(pod))
            elif grace is not None and self.end_of(life) >= drain.at and ends > drain.at + grace:
                yield Stop(pod, self.end_of(life), drain, forced=False, killed=True)
