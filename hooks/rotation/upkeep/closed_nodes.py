"""Says which Nodes should be closed to new Pods and why, and makes it so. No step closes or reopens a Node.

Each reason comes from a stored record or from the Node's Jobs. So no way of ending a move, a return, a halt
or healing needs its own cleanup.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.model.closing import Closing, Purpose
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.reader import ReadError, node_or_blank, remaining_claim
from hooks.rotation.model.shares import shares_in
from hooks.rotation.model.writes import CloseNode, EvictDeadPod, EvictPods, ReopenNode, Write
from hooks.rotation.reports.closing_events import closed_events, reopened_event
from hooks.rotation.selection.closing_checks import cache_key
from hooks.rotation.state.closed_nodes import close_change
from hooks.rotation.state.evictions import claims_to_close
from hooks.rotation.state.halt import faulty_nodes
from hooks.rotation.upkeep.closing_for_jobs import JobsPlan, plan_for_jobs

_MAX_HEALING_CHANGES: Final = 25
"""The most Nodes that one sync closes for healing, and the most that it reopens. Each causes a sync."""


def with_closed_nodes(view: View, decision: Decision) -> Decision:
    """Return the decision with the writes that close and reopen Nodes, and the Events about them."""
    wanted, jobs = nodes_to_keep_closed(view, decision)
    writes = [*decision.writes, *_changes(view, wanted, jobs)]
    # A Pod that is evicted first could be scheduled on a Node that is about to be closed.
    writes.sort(key=lambda write: isinstance(write, EvictPods | EvictDeadPod))
    return replace(
        decision,
        writes=tuple(writes),
        events=(*decision.events, *closed_events(view, wanted)),
        resync_after=min(decision.resync_after, jobs.resync_after),
        examined={**decision.examined, **jobs.examined},
    )


def nodes_to_keep_closed(view: View, decision: Decision) -> tuple[dict[str, Closing], JobsPlan]:
    """Return why each Node should be closed, by its name, and the details of the plan for Jobs."""
    wanted: dict[str, Closing] = {}
    if decision.move is not None and decision.claim is not None:
        wanted = dict.fromkeys(decision.move.closed, Closing(Purpose.MOVE, decision.claim))
    # The last lane of a sync looks after the whole NodePool.
    if not view.obs.last_turn:
        return wanted, JobsPlan()
    if not view.pool.deleting:
        # If a Node has several reasons to be closed, the later one in this list is recorded.
        others = dict(_still_closed_for_moves(view, decision)) | dict(_for_halt(view))
        wanted = dict(_for_healing(view)) | others | wanted
    unexplained = [
        n for n in view.obs.closed_nodes.values() if n.closed_for is None and n.name not in wanted
    ]
    jobs = plan_for_jobs(view, decision, unexplained)
    return dict.fromkeys(jobs.closed, Closing(Purpose.JOBS)) | wanted, jobs


def _closed_nodes(view: View) -> Iterator[Node]:
    """Yield the NodePool's closed Nodes, and those that its moves have closed in other NodePools."""
    yield from view.obs.closed_nodes.values()
    for other in view.obs.other_pools:
        own = {claim.name for claim in view.obs.claims}
        yield from (node for node in other.nodes if node.closed_for in own)


def _changes(view: View, wanted: Mapping[str, Closing], jobs: JobsPlan) -> Iterator[Write]:
    closed = {node.name: node for node in _closed_nodes(view)}
    for name in closed | dict.fromkeys(wanted):
        if name in wanted:
            if _needs_closing(view, closed.get(name), wanted[name]):
                yield CloseNode(name, view.now, wanted[name])
        elif view.obs.last_turn:
            claim = view.claim_of(closed[name])
            # The Event comes first, because nothing on a reopened Node could make a later sync create it.
            if claim is not None and name in jobs.reopened:
                yield reopened_event(claim, closed[name], jobs.reopened[name], view.now)
            yield ReopenNode(name)


def _needs_closing(view: View, closed: Node | None, why: Closing) -> bool:
    """Return whether the Node is open, or has lost a part of its closing."""
    if closed is None:
        return True
    if close_change(closed, view.now, why) is None or closed.deleting:
        return False
    with suppress(ReadError):
        # The request can show a Node that has been reopened since.
        return node_or_blank(view.reader.briefly(), closed.name).closed
    return False


def _still_closed_for_moves(view: View, decision: Decision) -> Iterator[tuple[str, Closing]]:
    """Yield the Nodes that a move has closed, and that must not be reopened yet.

    The decision knows only the move of one lane. A Node can also be closed for a move in another lane or
    NodePool, or because a move that has ended found it faulty.
    """
    # The decision's own list is newer than the stored one.
    decided = None if decision.move is None else decision.claim
    for node in _closed_nodes(view):
        # The Node is closed for Jobs or for a halt.
        if node.closed_for is None:
            continue
        # A Node names only the first move that has closed it. A return may need it to stay closed for longer.
        first = None if node.is_closed_for_repair else node.closed_for
        claims = chain((first,), _claims_that_go_back(view))
        others = (name for name in claims if name and name != decided)
        is_faulty = view.pool.returns.suspects(node.name)
        if is_faulty or any(_keeps_closed(view, name, node) for name in others):
            yield node.name, Closing(Purpose.MOVE, node.closed_for)


def _claims_that_go_back(view: View) -> Iterator[str]:
    """Yield the NodeClaims in rotation that have a return, also of NodePools that may share a workload."""
    pools: Sequence[Pool] = (view.pool,)
    if any(shares_in(lane.workloads) for lane in view.pool.active_lanes):
        with suppress(ReadError):
            pools = view.reader.pools()
    for pool in pools:
        anchors = filter(None, (lane.anchor for lane in pool.active_lanes))
        yield from (name for name in anchors if pool.returns.of_claim(name))


def _keeps_closed(view: View, name: str, node: Node) -> bool:
    """Return whether the move of the named NodeClaim, or its return, keeps the Node closed."""
    try:
        claim = remaining_claim(view.related, name)
        if claim is None:
            return False
        if claim.is_moving and node.name in claim.progress.closed:
            return True
        # A successor in this NodePool can belong to another NodePool's move, which stores the return there.
        other = None if claim.pool in {"", view.pool.name} else view.reader.pool(claim.pool)
    except ReadError:
        # Pods could fail on a Node that is reopened too early, and the next sync can still reopen it.
        return True
    return other is not None and other.returns.suspects(node.name)


def _for_healing(view: View) -> Iterator[tuple[str, Closing]]:
    """Yield the Nodes that healing keeps closed. One sync closes and reopens only a few."""
    closed = view.obs.closed_nodes
    wanted = {claim.node_name: claim.name for claim in claims_to_close(view.obs)}
    # A Node whose closing was refused within the last minute is in `examined`.
    to_close = [n for n in wanted if n not in closed and cache_key(n) not in view.obs.examined]
    if to_close:
        # The request can be stale or forged.
        pool = None
        with suppress(ReadError):
            pool = view.reader.pool(view.pool.name)
        if pool is None or pool.healing != view.pool.healing:
            to_close = []
    for name in (*(name for name in wanted if name in closed), *to_close[:_MAX_HEALING_CHANGES]):
        yield name, Closing(Purpose.REPAIR, wanted[name])
    # The old node of a rotation is the way back, so it never waits for its turn.
    rotating = {lane.anchor for lane in view.pool.active_lanes}
    obsolete = [n for n in closed.values() if n.is_closed_for_repair and n.name not in wanted]
    for node in [each for each in obsolete if each.closed_for not in rotating][
        _MAX_HEALING_CHANGES:
    ]:
        yield node.name, Closing(Purpose.REPAIR, node.closed_for or "")


def _for_halt(view: View) -> Iterator[tuple[str, Closing]]:
    """Yield the faulty Nodes that the NodePool's halt keeps closed."""
    for name in faulty_nodes(view.pool, view.policy):
        if view.shown_node(name).closed:
            yield name, Closing(Purpose.HALT)
            continue
        # A Node whose closing was refused within the last minute is in `examined`.
        if cache_key(name) in view.obs.examined:
            continue
        # The request can show a halt that has already ended.
        pool = None
        with suppress(ReadError):
            pool = view.reader.pool(view.pool.name)
        if pool is not None and name in faulty_nodes(pool, view.policy):
            yield name, Closing(Purpose.HALT)
