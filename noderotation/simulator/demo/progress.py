"""Follows the changes in the demo's cluster, and keeps the state that the live view shows.

:mod:`.sentences` words the messages, and :mod:`.view` draws them.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from noderotation.simulator.demo.rows import UNDER_WAY, Row, State
from noderotation.simulator.demo.schedule import Window
from noderotation.simulator.demo.sentences import (
    Known,
    announcement,
    is_moving,
    is_verifying_canary,
    sentences,
)
from noderotation.simulator.verdict.budgets import available, covers, wanted_by
from noderotation.simulator.verdict.deadlines import deadline_of
from noderotation.simulator.verdict.history import Change, Moment, Object, Replay
from noderotation.simulator.verdict.policies import is_recreated
from noderotation.simulator.verdict.queries import (
    World,
    annotation,
    candidates,
    claim_of,
    host_of,
    is_cordoned_for,
    is_leaving,
    is_ready,
    label,
    missing_successor,
    node_of,
    pods_on,
)
from noderotation.simulator.verdict.singletons import SERVICE_NAME, ready_endpoints
from noderotation.simulator.verdict.times import parse_time

AWAITING_CANARY: Final = "Waiting for the moved Pods to become Ready"


@dataclass(frozen=True, slots=True)
class Message:
    """What happened at one moment. Announcements are faults, administrators' actions and key Events."""

    at: datetime
    text: str
    is_announcement: bool = False


class Progress:
    """The state of the demo. ``start`` is the time from which the history counts its seconds."""

    def __init__(self, pool: str, windows: Sequence[Window], start: datetime) -> None:
        """Start without nodes and messages."""
        self.pool = pool
        self.windows = tuple(windows)
        self.now = start
        self.headline = ""
        """What the viewer should watch in the current part of the demo."""
        self.rows: dict[str, Row] = {}
        self.messages: list[Message] = []
        self.announcements: list[Message] = []
        """The messages that are announcements."""
        self.services: dict[str, int] = {}
        """How many Pods of each Service are Ready."""
        self.activity = ""
        """What the NodePool's annotations show: a halt, a rotation or a canary's verification, if any."""
        self._start = start
        self._replay = Replay()
        self._begun = False
        self._turns: set[str] = set()

    # --- Feeding ---

    def see(self, change: Change) -> None:
        """Apply one change."""
        self.move_to(self._start + timedelta(seconds=change.at))
        moment = self._replay.see(change)
        turns = candidates(moment.world, self.pool)
        self._begun = self._begun or bool(turns or moment.world["RotationPolicy"])
        match change.kind:
            case "NodeClaim" if label(change.object, names.NODEPOOL_LABEL) == self.pool:
                self._see_claim(moment)
            case "NodePool" if change.name == self.pool:
                self.activity = _activity(change.object)
            case "Node":
                self._see_node(moment)
            case "EndpointSlice":
                service = label(change.object, SERVICE_NAME) or change.name
                self.services[service] = len(ready_endpoints(moment))
            case _:
                pass
        for claim in self._turns - turns:
            self._give_up(self.rows.get(claim))
        self._turns = turns
        for row in filter(None, map(self.rows.get, turns)):
            row.begun = row.begun or self.now
            self._follow(row, moment)
        told = Known(self.pool, self.rows, begun=self._begun, now=self.now)
        for sentence in sentences(moment, told):
            self.messages.append(Message(self.now, sentence))
        if text := announcement(moment):
            self.announce(text)

    def move_to(self, now: datetime) -> None:
        """Advance the clock, and add a message for each window that opens or closes meanwhile."""
        for window in self.windows:
            if self.now < window.start <= now:
                text = f"A maintenance window opens and lasts until {window.closes}."
                self.messages.append(Message(window.start, text))
            if self.now < window.end <= now:
                left = len(self.rows) - self.replaced
                text = f"The maintenance window closes. Old nodes left: {left}."
                self.messages.append(Message(window.end, text))
        self.now = max(self.now, now)

    def announce(self, text: str) -> None:
        """Add a message that the viewer must not miss."""
        self.announcements.append(Message(self.now, text, is_announcement=True))
        self.messages.append(self.announcements[-1])

    # --- Reading ---

    @property
    def open_window(self) -> Window | None:
        """The window that is open now."""
        return next((one for one in self.windows if one.start <= self.now < one.end), None)

    @property
    def next_window(self) -> Window | None:
        """The window that opens next."""
        return next((one for one in self.windows if self.now < one.start), None)

    @property
    def under_way(self) -> list[Row]:
        """The nodes that are being replaced now."""
        return [row for row in self.rows.values() if row.state in UNDER_WAY]

    @property
    def replaced(self) -> int:
        """How many nodes have been replaced."""
        return sum(row.state is State.REPLACED for row in self.rows.values())

    # --- Parts of a look at one change ---

    def _see_claim(self, moment: Moment) -> None:
        claim, name = moment.change.object, moment.change.name
        if name not in self.rows:
            if self._begun:
                return
            created = parse_time(claim["metadata"]["creationTimestamp"])
            self.rows[name] = Row(name, created, deadline_of(claim))
        row = self.rows[name]
        row.node = node_of(claim) or row.node
        row.zone = label(claim, names.ZONE_LABEL) or row.zone
        if moment.change.type == "DELETED":
            row.state = State.REPLACED if row.succeeded else State.LOST
            row.took = self.now - (row.begun or self.now)
            row.blocked_by = ""

    def _see_node(self, moment: Moment) -> None:
        node = moment.change.object
        for row in self.rows.values():
            if row.node != moment.change.name or moment.change.type == "DELETED":
                continue
            row.not_ready = not is_ready(node) and not is_leaving(node)
            kept = annotation(node, names.DO_NOT_DISRUPT) and not annotation(
                node, names.DO_NOT_DISRUPT_OWNED
            )
            if row.state in {State.WAITING, State.KEPT}:
                row.state = State.KEPT if kept else State.WAITING

    def _give_up(self, row: Row | None) -> None:
        """Put a node back to waiting if its rotation ended before the drain."""
        if row is not None and row.state in UNDER_WAY - {State.DRAINING}:
            row.state, row.successor, row.begun = State.WAITING, "", None

    def _follow(self, row: Row, moment: Moment) -> None:
        """Update the state of a node that is being rotated from the cluster's objects."""
        claim = moment.world["NodeClaim"].get(("", row.claim))
        if claim is None:
            return
        host = host_of(moment.world, row.claim)
        if host is not None:
            row.successor = claim_of(moment.world, host["metadata"]["name"])
        node = moment.world["Node"].get(("", row.node))
        if is_leaving(claim):
            if row.state is not State.DRAINING:
                missing = missing_successor(moment.world, self.pool, row.claim, row.node)
                row.succeeded = not missing or is_recreated(moment.world, self.pool, row.claim)
            row.state = State.DRAINING
            row.blocked_by = _blocker(moment.world, row.node)
        elif is_moving(claim):
            row.state = State.MOVING
        elif host is not None and is_ready(host):
            row.state = State.READY
        elif (names.NAMESPACE, names.PLACEHOLDER_PREFIX + row.claim) in moment.world["Pod"]:
            row.state = State.COMING
        elif node is not None and is_cordoned_for(node, row.claim, by_operator=True):
            row.state = State.CORDONED
        else:
            row.state = State.NEXT


def _activity(pool: Object) -> str:
    if annotation(pool, names.VERIFICATION_FAILED):
        return "Rotations are HALTED"
    if claim := annotation(pool, names.ACTIVE_ROTATION):
        return f"Rotating node {claim}"
    return AWAITING_CANARY if is_verifying_canary(pool, 1) else ""


def _blocker(world: World, node: str) -> str:
    """Return the PDB that blocks the eviction of a Pod on the node, or an empty string."""
    for pod in pods_on(world, node):
        if is_leaving(pod):
            continue
        for budget in world["PodDisruptionBudget"].values():
            if covers(budget, pod) and available(world, budget) <= wanted_by(world, budget):
                name: str = budget["metadata"]["name"]
                return name
    return ""
