"""Builds dumps with the MoveFirst strategy, in each state of a move."""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from hooks.protocol.core import parse_pod
from hooks.rotation.model.durations import parse_duration
from hooks.rotation.model.moves import FailedWorkload, MoveState, MovingWorkload, Return, Returns
from hooks.rotation.model.records import Revision, Workload
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.state.records import to_annotation
from hooks.rotation.state.workloads import workloads_of
from tests.support.forecast.dumps import NOW, Object, at, budget, node, ours, pod, policy, pool, run

(WEB_KEY,) = workloads_of([parse_pod(pod("web", "a"))], ())
REQUEST = ours(due_before=at("-1h"))

MOVE_FIRST = policy(strategy="MoveFirst")
CAUSE = "The new Pod of ReplicaSet shop/web-5d8 was not Ready on Node new after 15m."
PROBLEM = "The hook server may not evict Pods. Apply manifests/move-first"
PROVEN = (node("new", "330h"), pod("other", "new"))
"""A node whose Pod has tested the NodePool's revision, so that no rotation is a canary."""
WEB = MovingWorkload(Workload("shop", "ReplicaSet", "web-5d8", 3), "key", pods=3, left=2, limit=900)
MOVE = MoveState(
    NOW - timedelta(minutes=2),
    "new",
    (replace(WEB, since=NOW - timedelta(minutes=2), awaits_replacement=True),),
    awaited="Pod shop/web-new-0 of ReplicaSet shop/web-5d8 to become Ready (starting: NotReady)",
)
STOPPED = replace(MOVE, stopped=NOW, stop_reason="Frozen", cause="the NodePool is frozen")


def pods(app: str, on: str, count: int, start: str | None = "58s", age: str = "1h") -> list[Object]:
    """Return Pods that took ``start`` to become Ready, or for None, that are not Ready."""
    made = [pod(app, on) for _ in range(count)]
    created = NOW - parse_duration(age)
    changed = created + parse_duration(start or "0s")
    for number, each in enumerate(made):
        each["metadata"] |= {"name": f"{app}-{on}-{number}", "creationTimestamp": at(f"-{age}")}
        each["status"]["conditions"] = [
            {
                "type": "Ready",
                "status": str(start is not None),
                "lastTransitionTime": f"{changed:%FT%TZ}",
            }
        ]
    return made


def counted(pdb: Object, allowed: int, healthy: int) -> Object:
    """Return the PDB with the status that it has if all its Pods are Ready."""
    numbers = {
        "currentHealthy": healthy,
        "expectedPods": healthy,
        "desiredHealthy": healthy - allowed,
    }
    return pdb | {"status": {"disruptionsAllowed": allowed, **numbers}}


def minutes(start: str, end: str) -> float:
    return (datetime.fromisoformat(end) - datetime.fromisoformat(start)) / timedelta(minutes=1)


def move_minutes(rotation: Any) -> float:
    return minutes(rotation["move"]["start"], rotation["move"]["end"])


def prose(command: str, *objects: Object) -> str:
    return " ".join(run(command, *objects).stdout.split())


def moving(
    move: MoveState | str = MOVE, *, new_marks: Object | None = None, **marks: str
) -> list[Object]:
    """Return a cluster in which one of three Pods has left Node a, and is starting on Node new."""
    lane = ours(
        active_rotation="a",
        active_rotation_state="draining",
        draining_at=at("-2m"),
        moves_first="true",
        workloads=",".join(workloads_of([parse_pod(pod("web", "a"))], ())),
        **marks,
    )
    record = move if isinstance(move, str) else to_annotation(move)
    own = ours(state="moving", started_at=at("-5m"), surge_claim="new", move=record)
    return [
        policy("00:00-04:00", strategy="MoveFirst"),
        pool(marks=lane),
        node("a", "40h", marks=own),
        node("new", "335h56m", marks=new_marks),
        *pods("web", "a", 2, "178s"),
        *pods("web", "new", 1, None, age="2m"),
        budget("other"),
    ]


RECENTLY = timedelta(minutes=5)


def after_returns(
    cause: Cause, ago: timedelta, hours: str = "23:00-01:00", *, is_gone: bool = False
) -> list[Object]:
    """Return a cluster in which the moves of a and b have gone back, and c has not been tried."""
    moves = tuple(
        Return(
            name,
            name,
            NOW - ago,
            cause=CAUSE,
            successor="new",
            failures=(FailedWorkload(name, cause, is_rejected=cause is Cause.REVISION),),
            revision=Revision("ami-bad"),
            revision_gone=NOW - ago if is_gone else None,
        )
        for name in "ab"
    )
    marks = ours(returns=to_annotation(Returns(moves)), due_before=at("-48h"))
    new = node("new", "310h")
    new["items"][0]["status"]["imageID"] = "ami-bad"
    old = [node("a", "61h"), node("b", "62h"), node("c", "60h")]
    return [
        policy(hours, strategy="MoveFirst"),
        pool(marks=marks),
        *old,
        *([] if is_gone else [new]),
    ]
