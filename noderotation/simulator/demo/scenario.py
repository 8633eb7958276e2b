"""Decides when faults are injected and what administrators do while the demo's nodes are rotated.

:mod:`.faults` injects the faults. Each of these events exposes one kind of bug in noderotation:

- The lost placeholder, the NotReady successor and the cordoned successor expose a delete that does not
  check the successor again.
- The deleted policy exposes a cordon that remains after a rotation is cancelled.
- The old node that an administrator protects exposes a do-not-disrupt annotation that is ignored.
- The successor that an administrator protects and cordons exposes the removal of an administrator's marks.

The first NotReady node and the blocking PDB are only for the viewer. The mutants of ``tests/support`` are
found without them.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from hooks import names
from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    metadata_of,
    name_of,
)
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODEPOOLS, NODES
from noderotation.simulator.cluster.store.store import ObjectStore, StoreEvent
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.faults import Faults, Later, claim_of, claims, node_of
from noderotation.simulator.verdict.case import CORDON, DO_NOT_DISRUPT, OperatorMark

SILENT, LOST, HOSTED, BLOCKED, FALTERING, UNGOVERNED, CLOSED = 1, 2, 3, 4, 5, 6, 9
"""The number of the rotation in which the old node turns NotReady, the placeholder is deleted, an
administrator marks the successor, the PDB blocks, the successor turns NotReady, the policy is deleted, and
the successor is cordoned."""
SUSPECT: Final = 5
"""The position, in the order of deadlines, of the node that an administrator investigates."""
BLOCKADE: Final = timedelta(minutes=6)
"""How long the PDB blocks the drain. This is shorter than the NodePool's terminationGracePeriod."""
UNDER_WAY: Final = timedelta(seconds=20)
"""How long after the start of the rotation the policy is deleted. The successor is launching then."""
LOOKED_INTO: Final = schedule.WINDOWS[0].start - timedelta(minutes=15)
LET_GO: Final = schedule.WINDOWS[1].start - timedelta(minutes=30)
KEPT: Final = schedule.WINDOWS[0].end + timedelta(hours=2)
"""When an administrator permanently protects one of the new nodes."""


class Scenario:
    """The events of one demo. ``say`` receives the announcement of each."""

    def __init__(self, store: ObjectStore, later: Later, say: Callable[[str], None]) -> None:
        """Create the scenario. It acts only through :meth:`begin` and :meth:`on_event`."""
        self.marks: list[OperatorMark] = []
        self._faults = Faults(store, later, say)
        self._store = store
        self._later = later
        self._say = say
        self._turns: list[str] = []
        self._happened: set[int] = set()
        self._host = ""
        self._suspect = ""

    def begin(self) -> None:
        """Schedule the administrators' actions."""
        self._later(LOOKED_INTO, self._look_into)
        self._later(LET_GO, self._let_go)
        self._later(KEPT, self._keep)

    def on_event(self, event: StoreEvent) -> None:
        """React to a change before the client that made it gets the response."""
        if event.resource == NODEPOOLS and event.type == "MODIFIED":
            self._on_pool(event)
        elif event.resource == NODECLAIMS and name_of(event.obj) in self._turns:
            self._on_candidate(event)
        elif event.resource == NODES and event.type == "ADDED" and len(self._turns) == HOSTED:
            self._on_new_node(event)

    # --- When it is a node's turn ---

    def _on_pool(self, event: StoreEvent) -> None:
        anchor = annotations_of(event.obj).get(names.ACTIVE_ROTATION)
        if anchor is None or anchor in self._turns:
            return
        self._turns.append(anchor)
        # Inject the fault at the same simulated time, but after the write has completed.
        if len(self._turns) == SILENT:
            self._later(event.at, partial(self._faults.silence, anchor))
        elif len(self._turns) == UNGOVERNED:
            self._later(event.at + UNDER_WAY, self._faults.lose_policy)

    def _on_candidate(self, event: StoreEvent) -> None:
        claim = name_of(event.obj)
        turn = self._turns.index(claim) + 1
        state = annotations_of(event.obj).get(names.STATE)
        if state == names.DRAINING and turn in {LOST, FALTERING, CLOSED} and self._is_first(turn):
            # These faults come after the NodeClaim is marked as draining, and before it is deleted.
            if turn == LOST:
                self._faults.lose_placeholder(claim)
            elif turn == FALTERING:
                self._faults.silence_host(claim)
            else:
                self._faults.cordon_host(claim)
        elif turn == HOSTED and is_true(event.obj, "Drained") and self._is_first(HOSTED):
            self._later(event.at, self._cordon_host)
        if turn == BLOCKED and is_terminating(event.obj) and self._is_first(BLOCKED):
            # A PDB that blocks before the delete would make noderotation skip the node instead.
            self._faults.block(claim)
            self._later(event.at + BLOCKADE, self._faults.unblock)

    def _on_new_node(self, event: StoreEvent) -> None:
        """Protect the new node, which will be the successor, before noderotation protects it."""
        if self._host or labels_of(event.obj).get(names.NODEPOOL_LABEL) != manifests.POOL:
            return
        self._host = name_of(event.obj)
        self._later(event.at, self._protect_host)

    def _is_first(self, fault: int) -> bool:
        """Return whether the fault has not been injected yet, and record it as injected."""
        is_new = fault not in self._happened
        self._happened.add(fault)
        return is_new

    # --- What administrators do ---

    def _look_into(self) -> None:
        claim = claims(self._store)[SUSPECT - 1]
        node = node_of(self._store, claim)
        self._say(
            f"An administrator cordons node {claim} and annotates it with do-not-disrupt. "
            "noderotation must skip this node."
        )
        self._suspect = node
        self._mark(node, CORDON)
        self._mark(node, DO_NOT_DISRUPT)

    def _let_go(self) -> None:
        for index, mark in enumerate(self.marks):
            if mark.what == DO_NOT_DISRUPT and mark.node == self._suspect:
                self._let_go_of(index, mark)
                return

    def _let_go_of(self, index: int, mark: OperatorMark) -> None:
        def change(obj: Obj) -> None:
            annotations_of(obj).pop(names.DO_NOT_DISRUPT, None)

        if self._store.find(NODES, "", mark.node) is None:
            self._say("The node that the administrator protected no longer exists.")
        elif self._store.modify(NODES, "", mark.node, change):
            self.marks[index] = replace(mark, until=self._revision_of(mark.node))
            claim = claim_of(self._store, mark.node)
            self._say(
                f"The administrator removes do-not-disrupt from node {claim}, so noderotation may "
                "rotate the node."
            )

    def _keep(self) -> None:
        fresh = [claim for claim in claims(self._store) if claim not in self._turns]
        fresh = [claim for claim in fresh if self._is_new(claim)]
        if fresh:
            self._say(f"An administrator annotates the new node {fresh[0]} with do-not-disrupt.")
            self._mark(node_of(self._store, fresh[0]), DO_NOT_DISRUPT)

    def _protect_host(self) -> None:
        self._say(
            "An administrator annotates the successor node with do-not-disrupt. "
            "noderotation must not remove that annotation."
        )
        self._mark(self._host, DO_NOT_DISRUPT)

    def _cordon_host(self) -> None:
        self._say(
            f"An administrator cordons the new node {claim_of(self._store, self._host)}. "
            "noderotation must not uncordon it."
        )
        self._mark(self._host, CORDON)

    def _mark(self, node: str, what: str) -> None:
        def change(obj: Obj) -> None:
            if what == CORDON:
                obj["spec"]["unschedulable"] = True
            else:
                metadata_of(obj).setdefault("annotations", {})[names.DO_NOT_DISRUPT] = names.TRUE

        if self._store.modify(NODES, "", node, change):
            self.marks.append(OperatorMark(node, what, self._revision_of(node)))

    # --- Reading ---

    def _is_new(self, claim: str) -> bool:
        created = metadata_of(self._store.get(NODECLAIMS, "", claim))["creationTimestamp"]
        return datetime.fromisoformat(created) >= schedule.INSTALLED

    def _revision_of(self, node: str) -> int:
        return int(metadata_of(self._store.get(NODES, "", node))["resourceVersion"])
