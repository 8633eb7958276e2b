"""A steady stream of Jobs in one NodePool, and what became of their Pods."""

from collections.abc import Iterable
from dataclasses import dataclass

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import RUN_FOR
from noderotation.simulator.verdict.history import Change
from tests.support.scenarios.manifests import job
from tests.support.scenarios.stage import Object


def stream(pool: str, name: str, run_for: str, cpu: str, at_once: int) -> Object:
    """Return a Job that always runs ``at_once`` Pods, each of which succeeds after ``run_for``."""
    made = job(pool, cpu, {RUN_FOR: run_for})
    made["metadata"]["name"] = f"{pool}-{name}"
    made["spec"] |= {"parallelism": at_once, "completions": 100_000, "backoffLimit": 100_000}
    return made


@dataclass(frozen=True)
class Outcome:
    """The numbers of Job Pods that succeeded and were killed, and the most Nodes that were closed at once."""

    succeeded: int
    killed: int
    most_closed: int


def outcome_of(changes: Iterable[Change]) -> Outcome:
    """Count from a cluster's history. A Pod is killed if its deletion begins on a node before it succeeds."""
    succeeded, killed, closed, most_closed = set[str](), set[str](), set[str](), 0
    for change in changes:
        meta, spec = change.object["metadata"], change.object.get("spec", {})
        uid, gone = meta["uid"], change.type == "DELETED"
        if not gone and any(taint["key"] == names.CLOSED for taint in spec.get("taints") or ()):
            closed.add(uid)
            most_closed = max(most_closed, len(closed))
        else:
            closed.discard(uid)
        if RUN_FOR not in (meta.get("annotations") or {}) or not spec.get("nodeName"):
            continue
        if (gone or "deletionTimestamp" in meta) and uid not in succeeded:
            killed.add(uid)
        elif change.object["status"]["phase"] == "Succeeded":
            succeeded.add(uid)
    return Outcome(len(succeeded), len(killed), most_closed)
