"""Builds a Deployment with one replica, which the graceful drain restarts instead of letting its Pod go."""

from typing import Final

from hooks import names
from tests.support.api.editable_store import Objects
from tests.support.api.live import DEPLOYMENT, REPLICASET, Json
from tests.support.objects.workloads import replica, set_ready
from tests.support.objects.world import template, uid_of

SINGLE: Final = "single"
"""The name of the Deployment, and the value of its Pods' ``app`` label."""
DRAIN_CONTROLLERS: Final = "decoratorcontrollers"
_FIRST_HASH: Final = "6d6cd94fd5"
_RESTARTED_HASH: Final = "7f7f7f7f7f"
_REQUEST_KEYS: Final = (names.DRAIN_RESTARTED_AT, names.DRAIN_ROLLED_FOR, names.DRAIN_LAST_POD_UID)


def only_pod(on: str) -> Json:
    """Return the Deployment's Ready Pod on the Node of the NodeClaim ``on``."""
    pod = replica(SINGLE, on)
    replica_set = template("replicaset")["metadata"]
    pod["metadata"]["labels"][names.POD_TEMPLATE_HASH_LABEL] = _FIRST_HASH
    pod["metadata"]["ownerReferences"][0] |= {key: replica_set[key] for key in ("name", "uid")}
    return pod


def second_pod(deployment: Json, now: str) -> Json:
    """Return the unscheduled Pod with which the restarted Deployment begins its rollout."""
    pod = replica(SINGLE, "restart")
    meta = pod["metadata"]
    meta |= {"uid": uid_of(f"{SINGLE} {now}"), "creationTimestamp": now}
    meta["annotations"] = {
        names.POD_TEMPLATE_RESTARTED_AT: restart_of(deployment["spec"]["template"])
    }
    meta["labels"][names.POD_TEMPLATE_HASH_LABEL] = _RESTARTED_HASH
    meta["ownerReferences"][0]["name"] = f"{SINGLE}-{_RESTARTED_HASH}"
    del pod["spec"]["nodeName"]
    set_ready(pod, None)
    return pod


def owners() -> Objects:
    """Return the Deployment, its ReplicaSet, and the DecoratorController of the graceful drain."""
    return {
        DEPLOYMENT: {f"default/{SINGLE}": template("deployment")},
        REPLICASET: {f"default/{SINGLE}-{_FIRST_HASH}": template("replicaset")},
        DRAIN_CONTROLLERS: {names.DRAIN_CONTROLLER: template("draincontroller")},
    }


def restart_of(pod_or_template: Json) -> str | None:
    """Return the ``restartedAt`` annotation of a Pod or of a Pod template."""
    annotations = pod_or_template["metadata"].get("annotations") or {}
    restarted_at: str | None = annotations.get(names.POD_TEMPLATE_RESTARTED_AT)
    return restarted_at


def restart(deployment: Json, pod_uid: str, now: str) -> None:
    """Change the Deployment as the graceful drain does when the Pod with this UID is to be evicted."""
    deployment["metadata"]["annotations"] |= {
        names.DRAIN_RESTARTED_AT: now,
        names.DRAIN_ROLLED_FOR: now,
        names.DRAIN_LAST_POD_UID: pod_uid,
    }
    deployment["spec"]["template"]["metadata"]["annotations"] = {
        names.POD_TEMPLATE_RESTARTED_AT: now
    }


def traces_of_restart(deployment: Json) -> list[str]:
    """Return the annotations of the Deployment and of its Pod template that a restart has set."""
    found = [key for key in _REQUEST_KEYS if key in deployment["metadata"].get("annotations", {})]
    if restart_of(deployment["spec"]["template"]) is not None:
        found.append(names.POD_TEMPLATE_RESTARTED_AT)
    return found
