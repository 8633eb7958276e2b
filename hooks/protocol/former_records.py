"""Converts the records of trials and halts that releases up to 0.8.0 have stored.

Those releases used one record of a rotation for all purposes. Only the members that still matter are read.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from hooks import names
from hooks.rotation.model.records import UNKNOWN_REVISION, Revision, Workload
from hooks.rotation.model.trial import Failure, Halt, Trial


@dataclass(frozen=True, slots=True)
class _Rotation:
    claim: str
    started: datetime
    workloads: tuple[Workload, ...] = ()
    old: Revision = UNKNOWN_REVISION
    new: Revision | None = None
    successor: str = ""
    completed: datetime | None = None
    relapsed: bool = False
    outdated: bool = False
    versions: str = ""
    hosts: tuple[str, ...] = ()
    pool: str = ""


@dataclass(frozen=True, slots=True)
class _Watch:
    rotations: tuple[_Rotation, ...] = ()


@dataclass(frozen=True, slots=True)
class _FailedRotations:
    count: int
    at: datetime
    move: _Rotation
    node_failed: bool = False
    deadline: datetime | None = None
    cause: str = ""
    time_to_fail: int = 0
    during_soak: bool = False
    faulty: tuple[str, ...] = ()


def _trial_of(*rotations: _Rotation) -> Trial:
    first, last = rotations[0], rotations[-1]
    nodes = (node for each in rotations for node in each.hosts or (each.successor,))
    versions = {version for each in rotations for version in each.versions.split(",")}
    return Trial(
        first.started,
        first.old,
        last.new,
        nodes=tuple(dict.fromkeys(filter(None, nodes))),
        versions=",".join(sorted(versions - {""})),
        outdated=last.outdated,
        pool=last.pool,
    )


def _from_watch(watch: _Watch) -> Trial | None:
    if not watch.rotations:
        return None
    # The soak continues from the first rotation that has put Pods on a new node.
    loaded = (each.completed or each.started for each in watch.rotations if each.hosts)
    return replace(_trial_of(*watch.rotations), loaded=min(loaded, default=None))


def _from_failed_rotations(failed: _FailedRotations) -> Halt:
    move = failed.move
    failure = Failure.PODS
    if failed.node_failed:
        failure = Failure.NOT_READY if move.claim else Failure.NOT_JOINED
    trial = replace(_trial_of(move), versions="")
    return Halt(
        failed.count,
        failed.at,
        replace(trial, nodes=tuple(dict.fromkeys((*trial.nodes, *failed.faulty)))),
        failure,
        move.workloads,
        move.claim,
        failed.cause,
        worked_for=max(failed.time_to_fail, int(failed.during_soak or move.relapsed)),
        deadline=failed.deadline,
        closed=failed.faulty,
    )


type Conversion = tuple[type, Callable[[Any], Any]]
"""The former type of a record, and the function that returns it in today's form."""

FORMER_TYPES: Final[Mapping[type, Conversion]] = {Halt: (_FailedRotations, _from_failed_rotations)}
"""The records whose annotation has kept its key."""
FORMER_TRIALS: Final[Mapping[str, Conversion]] = {
    names.WATCHED: (_Watch, _from_watch),
    names.LAST_VERIFIED: (_Rotation, _trial_of),
}
"""The annotations that ``trial`` has replaced. If a NodePool has both, the first includes the second."""
