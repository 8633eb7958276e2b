"""Builds a rotation, the trial of its successor, and the Pods that it has moved."""

from dataclasses import replace
from typing import Any

from hooks.rotation.health.versions import version_hashes
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import Crash, Pod
from hooks.rotation.model.records import Revision, VerificationRecord
from hooks.rotation.model.trial import Trial
from tests.support.rotation.health_objects import MINUTE, NOW, pod

GOOD, NEW = Revision("ami-good"), Revision("ami-new")
STARTED = NOW - 40 * MINUTE
REJECTED = "CreateContainerError: operation not supported"
NO_REGISTRY = "ErrImagePull: failed to do request: dial tcp: i/o timeout"


def moved(name: str, node: str = "new", version: str = "1", **changes: Any) -> Pod:
    """Return a Pod of a StatefulSet that was created when the rotation started."""
    labels = {"app": name.rpartition("-")[0], "controller-revision-hash": version}
    defaults: dict[str, Any] = {
        "created": STARTED,
        "started": STARTED,
        "ready_since": STARTED,
        "labels": labels,
    }
    return pod(name, node, **defaults | changes)


def stuck(name: str, problem: str = REJECTED, node: str = "new", **changes: Any) -> Pod:
    """Return a moved Pod whose container has never started."""
    return moved(name, node, ready=False, phase="Pending", problem=problem, **changes)


def crashed(
    name: str, node: str = "new", *, restarts: int = 2, ran: int = 8, ago: int = 1, **changes: Any
) -> Pod:
    """Return a moved Pod that is Ready again after a crash. The times are in minutes."""
    again = NOW - ago * MINUTE
    crash = Crash("container app last terminated with OOMKilled", restarts, ran * MINUTE, again)
    return moved(name, node, last_crash=crash, restarts=restarts, ready_since=again, **changes)


VERSIONS = version_hashes((moved("db-0"), moved("web-0")))


def rotation(node: str = "new", **changes: Any) -> VerificationRecord:
    """Return a rotation that has moved version 1 of db and web from the good image to the new one."""
    record = VerificationRecord(
        f"before-{node}", STARTED, old=GOOD, new=NEW, successor=node, completed=STARTED
    )
    return replace(replace(record, versions=VERSIONS), **changes)


def trial(*nodes: str, **changes: Any) -> Trial:
    """Return a trial of the new image on the named Nodes, or else on ``new``. It knows db and web."""
    return replace(Trial(STARTED, GOOD, NEW, nodes or ("new",), VERSIONS), **changes)


def on_trial(record: Trial | None = None, **changes: Any) -> Pool:
    """Return a NodePool that has stored the trial, or else the usual one."""
    return Pool("api", "uid", trial=record or trial(), **changes)
