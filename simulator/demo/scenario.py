"""What happens to the demo's cluster while its nodes are replaced; nothing of it may do any harm.

Owns what operators do and when each fault comes, and remembers which marks are an operator's. Leaves
to :mod:`.faults` how they are done. Some bugs of the software show only then: a successor that isn't
looked at again before the delete (the placeholder that is lost between two writes, the host that falls
silent or is cordoned there), a cordon that stays when a rotation is given up (the policy that is
missing), an operator's ban that is overlooked (the node that is looked into), and an operator's mark
that is taken for ours (the protected and cordoned host). The first silent kubelet and the budget that
blocks are for the onlooker: the mutants of ``tests/support`` are found without either.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Final

from hooks import names
from simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    metadata_of,
    name_of,
)
from simulator.cluster.store.kinds import NODECLAIMS, NODEPOOLS, NODES
from simulator.demo import manifests, schedule
from simulator.demo.faults import Faults, Later, claim_of, claims, node_of
from simulator.verdict.case import CORDON, DO_NOT_DISRUPT, OperatorMark

if TYPE_CHECKING:
    from simulator.cluster.store.store import ObjectStore, StoreEvent

SILENT, LOST, HOSTED, BLOCKED, FALTERING, UNGOVERNED, CLOSED = 1, 2, 3, 4, 5, 6, 9
"""Whose turn it is when the kubelet falls silent, the placeholder is lost, an operator protects and
cordons its host, the budget blocks, the successor's kubelet falls silent, the policy is missing, and
the successor is cordoned."""
SUSPECT: Final = 5
"""Which node, in the order of deadlines, an operator looks into."""
BLOCKADE: Final = timedelta(minutes=6)
"""Shorter than the terminationGracePeriod of the pool."""
UNDER_WAY: Final = timedelta(seconds=20)
"""How long after its turn the policy goes: the machine is on its way."""
LOOKED_INTO: Final = schedule.WINDOWS[0].start - timedelta(minutes=15)
LET_GO: Final = schedule.WINDOWS[1].start - timedelta(minutes=30)
KEPT: Final = schedule.WINDOWS[0].end + timedelta(hours=2)
"""When an operator protects one of the new nodes, for good."""


class Scenario:
    """What happens in one demo; ``say`` is told of it in sentences."""

    def __init__(self, store: ObjectStore, later: Later, say: Callable[[str], None]) -> None:
        """Nothing happens before the store tells of changes and :meth:`begin` is called."""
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
        """Plan what operators will do."""
        self._later(LOOKED_INTO, self._look_into)
        self._later(LET_GO, self._let_go)
        self._later(KEPT, self._keep)

    def on_event(self, event: StoreEvent) -> None:
        """Look at a change, before whoever made it hears that it was made."""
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
        # At this moment still, but once the write is over.
        if len(self._turns) == SILENT:
            self._later(event.at, partial(self._faults.silence, anchor))
        elif len(self._turns) == UNGOVERNED:
            self._later(event.at + UNDER_WAY, self._faults.lose_policy)

    def _on_candidate(self, event: StoreEvent) -> None:
        claim = name_of(event.obj)
        turn = self._turns.index(claim) + 1
        state = annotations_of(event.obj).get(names.STATE)
        if state == names.DRAINING and turn in {LOST, FALTERING, CLOSED} and self._is_first(turn):
            self._between_the_two_writes(turn, claim)
        elif turn == HOSTED and _is_drained(event.obj) and self._is_first(HOSTED):
            self._later(event.at, self._cordon_host)
        if turn == BLOCKED and is_terminating(event.obj) and self._is_first(BLOCKED):
            # A PDB that blocks before the delete would make noderotation skip the node instead.
            self._faults.block(claim)
            self._later(event.at + BLOCKADE, self._faults.unblock)

    def _between_the_two_writes(self, turn: int, claim: str) -> None:
        """The claim is taken, and will be deleted if its successor is still fit."""
        if turn == LOST:
            self._faults.lose_placeholder(claim)
        elif turn == FALTERING:
            self._faults.silence_host(claim)
        else:
            self._faults.cordon_host(claim)

    def _on_new_node(self, event: StoreEvent) -> None:
        """Whoever comes up now will be the host; soon it would carry our own mark."""
        if self._host or labels_of(event.obj).get(names.NODEPOOL_LABEL) != manifests.POOL:
            return
        self._host = name_of(event.obj)
        self._later(event.at, self._protect_host)

    def _is_first(self, fault: int) -> bool:
        """Whether it hasn't happened yet; from now on it has."""
        is_new = fault not in self._happened
        self._happened.add(fault)
        return is_new

    # --- What operators do ---

    def _look_into(self) -> None:
        claim = claims(self._store)[SUSPECT - 1]
        node = node_of(self._store, claim)
        self._say(f"An operator cordons {claim} and forbids to disrupt it.")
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
            self._say("The node that the operator wants to let go isn't there any more.")
        elif self._store.modify(NODES, "", mark.node, change):
            self.marks[index] = replace(mark, until=self._revision_of(mark.node))
            claim = claim_of(self._store, mark.node)
            self._say(f"The operator lets {claim} go, and leaves the cordon.")

    def _keep(self) -> None:
        fresh = [claim for claim in claims(self._store) if claim not in self._turns]
        fresh = [claim for claim in fresh if self._is_new(claim)]
        if fresh:
            self._say(f"An operator protects the new node {fresh[0]} for good.")
            self._mark(node_of(self._store, fresh[0]), DO_NOT_DISRUPT)

    def _protect_host(self) -> None:
        self._say("An operator protects the machine that just came up, for good.")
        self._mark(self._host, DO_NOT_DISRUPT)

    def _cordon_host(self) -> None:
        self._say(f"An operator cordons the new node {claim_of(self._store, self._host)} for good.")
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


def _is_drained(claim: Obj) -> bool:
    conditions = claim.get("status", {}).get("conditions", ())
    return any(one["type"] == "Drained" and one["status"] == "True" for one in conditions)
