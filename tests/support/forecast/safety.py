"""Builds dumps with blocked nodes, verifications and halts, and reads the answers about them."""

from datetime import timedelta
from typing import Any

from hooks.rotation.model.records import Revision, VerificationRecord, Workload
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.state.records import to_annotation
from tests.support.forecast.dumps import (
    KEPT,
    NOW,
    Object,
    at,
    budget,
    node,
    ours,
    pod,
    policy,
    pool,
)

MINUTE = timedelta(minutes=1)
NIGHT = "02:00-06:00"
A = node("a", "44h")
"""A node that is due now, and has the windows of November 2 and 3 before its deadline."""
WEB = Workload("shop", "ReplicaSet", "web-5d8", ready=2)
GOOD, BAD = Revision("ami-good"), Revision("ami-bad")


def unready(healthy: Object) -> Object:
    conditions = [{"type": "Ready", "status": "False"}]
    return healthy | {"status": {"phase": "Running", "conditions": conditions}}


def exhausted(app: str) -> Object:
    """Return a PDB that allows no disruption now, but would if all of its Pods were healthy."""
    status = {"expectedPods": 3, "desiredHealthy": 2, "currentHealthy": 2, "disruptionsAllowed": 0}
    return budget(app, 1) | {"status": status}


def job_pod(on: str, protection: str = "true", *, ran: str = "0s") -> Object:
    made = pod("report", on, {"karpenter.sh/do-not-disrupt": protection}, restartPolicy="Never")
    made["metadata"]["ownerReferences"] = [{"kind": "Job", "name": "report", "controller": True}]
    made["status"]["startTime"] = at(f"-{ran}")
    return made


def drifted(name: str, left: str = "200h") -> Object:
    made = node(name, left)
    made["items"][0]["status"] |= {
        "imageID": "ami-old",
        "conditions": [{"type": kind, "status": "True"} for kind in ("Ready", "Drifted")],
    }
    return made


def finding(plan: Any, code: str) -> Any:
    (found,) = (each for each in plan["findings"] if each["code"] == code)
    return found


def missed(plan: Any) -> dict[str, str]:
    return {each["nodeClaim"]: each["reason"] for each in plan["missed"]}


HAZARDS = {
    "DisruptionNotAllowed": [pod("web", "a"), exhausted("web")],
    "PodProtected": [pod("web", "a", KEPT)],
    "WorkloadDegraded": [pod("web", "a"), unready(pod("web", "elsewhere"))],
}
FAILURE = Halt(
    1,
    NOW - MINUTE,
    Trial(NOW - 30 * MINUTE, GOOD, BAD),
    workloads=(WEB,),
    claim="z",
    deadline=NOW + 44 * 60 * MINUTE,
)
HALTED = pool(marks=ours(verification_failed=to_annotation(FAILURE)))


def verifying(**fields: Any) -> Object:
    move = VerificationRecord(
        "z", NOW - 20 * MINUTE, (WEB,), GOOD, BAD, completed=NOW - 3 * MINUTE, **fields
    )
    return pool(marks=ours(verifying=to_annotation(move), last_rotation_at=at("-3m")))


def two_lanes(hours: str = "00:00-06:00", **spec: Any) -> Object:
    return policy(hours, surge={"parallelism": 2, "cooldownAfter": "1m"}, **spec)


RECOVERING = (A, node("b", "45h"), pod("web", "old"), unready(pod("web", "new")))
