"""What must hold in every random world, read off its history alone."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from math import inf

from noderotation.simulator.cluster.objects import uid_of
from noderotation.simulator.cluster.scheduling.snapshot import node_name_of
from noderotation.simulator.verdict.checks import complaints
from noderotation.simulator.verdict.convergence import attempts_write_little
from noderotation.simulator.verdict.history import Change, Object
from noderotation.simulator.verdict.lifecycle import (
    marks_go_with_the_anchor,
    placeholder_leaves_with_the_delete,
)
from noderotation.simulator.verdict.moves import (
    kept_after_a_return,
    moved_with_care,
    replaced_before_the_delete,
    successor_before_the_move,
)
from noderotation.simulator.verdict.recovery import Workload, workload_of
from noderotation.simulator.verdict.rotations import rotations
from tests.support.scenarios.reports import about, is_report
from tests.support.scenarios.usable import is_work
from tests.support.soak.playing import PACE, Played

MAY_WAIT = "PodsMayWait"
"""The Warning that a Pod may have to wait. It excuses one replacement of each Pod that it names."""
TOO_SMALL = "SurgeClampBandExceeded"
"""The Warning that the successor may be too small. It excuses the Pods that it names, for that cause only."""
_NO_CAPACITY = ("Insufficient ", "Too many pods")
_NAMED_POD = re.compile(r"\bPod ([a-z0-9-]+/[a-z0-9.-]*[a-z0-9])")


def pod_key(pod: Object) -> str:
    """Return the Pod's namespace and name as an Event's message has them, such as "shop/web-0"."""
    return f"{pod['metadata'].get('namespace', '')}/{pod['metadata']['name']}"


def pods_named_by(event: Object) -> set[str]:
    """Return the :func:`pod_key` of each Pod that the Event names, if the Event is a Warning."""
    is_warning = event.get("type") == "Warning"
    return set(_NAMED_POD.findall(event.get("message", ""))) if is_warning else set()


def no_pod_waits_for_a_node(world: Played) -> Iterator[str]:
    """Yield each Pod that had no node for longer than its own start takes, unless a Warning excuses it."""
    born: dict[str, Change] = {}
    unbound: dict[str, Change] = {}
    bound: dict[str, float] = {}
    for change in world.changes:
        if change.kind == "Pod" and change.revision > world.asked and is_work(change.object):
            uid = uid_of(change.object)
            if node_name_of(change.object):
                bound.setdefault(uid, change.at)
            else:
                born.setdefault(uid, change)
                unbound[uid] = change
    excuses = list(_excuses(world))
    for uid, first in born.items():
        waited = bound.get(uid, inf) - first.at
        if waited <= PACE.pod_start.total_seconds():
            continue
        why = [one.get("message") for one in unbound[uid].object["status"].get("conditions", ())]
        if excuse := next((one for one in excuses if one.covers(first, str(why))), None):
            excuses.remove(excuse)
            continue
        yield f"{first.name} had no node for {waited:.0f} s: {why}"


@dataclass(frozen=True, slots=True)
class _Excuse:
    """Allows the replacement of one Pod to wait.

    A replacement has a new name, so it is recognized by its controller and by the drain that caused it.
    """

    workload: Workload | None
    drain: range
    """The revisions from the beginning of the move or the drain until its end."""
    only_for_capacity: bool

    def covers(self, birth: Change, why: str) -> bool:
        """Return whether this excuses the Pod that ``birth`` creates, given the scheduler's message."""
        replaces = birth.revision in self.drain and workload_of(birth.object) == self.workload
        return replaces and (
            not self.only_for_capacity or any(text in why for text in _NO_CAPACITY)
        )


def _excuses(world: Played) -> Iterator[_Excuse]:
    """Yield an excuse for each Pod that a Warning was about before the drain of the Pod's node."""
    pods = {pod_key(one.object): one.object for one in world.changes if one.kind == "Pod"}
    for one in (one for pool in world.pools for one in rotations(world.changes, pool)):
        begun = one.moved or one.deleted
        ended = one.gone or one.cleared
        if begun is None or ended is None:
            continue
        events = [
            change.object
            for change in world.changes
            if one.anchored.revision < change.revision < begun.revision
            and is_report(change)
            and about(change.object) == one.claim
        ]
        drain = range(begun.revision, ended.revision)
        for reason in (MAY_WAIT, TOO_SMALL):
            named = {key for e in events if e["reason"] == reason for key in pods_named_by(e)}
            for key in sorted(named & pods.keys()):
                yield _Excuse(workload_of(pods[key]), drain, only_for_capacity=reason == TOO_SMALL)


def what_can_go_goes(world: Played) -> Iterator[str]:
    """Where a successor is to be had each node is renewed: refusing all would strand nobody, too."""
    if not any(one.may_block for one in world.troubles):
        for claim in sorted(world.left):
            events = (one.object for one in world.changes if is_report(one))
            told = [
                one["message"] for one in events if about(one) == claim and one["type"] == "Warning"
            ]
            yield f"{claim} was not renewed: {told[-2:]}"


def nothing_stays_behind(world: Played) -> Iterator[str]:
    """Marks and placeholders go when they should, and no attempt keeps writing."""
    for pool in world.pools:
        checks = (
            marks_go_with_the_anchor,
            placeholder_leaves_with_the_delete,
            attempts_write_little,
        )
        yield from complaints(world.changes, pool, checks)


def moves_keep_their_rules(world: Played) -> Iterator[str]:
    """Yield each violation of the rules of the MoveFirst strategy."""
    checks = (
        successor_before_the_move,
        moved_with_care,
        replaced_before_the_delete,
        kept_after_a_return,
    )
    for pool in world.pools:
        yield from complaints(world.changes, pool, checks)


PROMISES = (no_pod_waits_for_a_node, what_can_go_goes, nothing_stays_behind, moves_keep_their_rules)
