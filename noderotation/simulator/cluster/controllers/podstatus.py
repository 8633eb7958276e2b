"""A Pod's status while it starts, as KWOK writes it.

Owns the shapes. Seen in KWOK v0.8.0 ``kustomize/stage/pod/general/pod-create.yaml`` and
``pod-ready.yaml``, and in the recording rotation-with-pdb-blocked-drain.
"""

from collections.abc import Collection
from datetime import datetime
from typing import Final
from uuid import UUID

from noderotation.simulator.cluster.controllers.conditions import pod_condition, set_condition
from noderotation.simulator.cluster.objects import Obj, uid_of
from noderotation.simulator.cluster.store.identity import stamp

_CRASH_LOOP: Final = "CrashLoopBackOff"
_BACK_OFF: Final = "ImagePullBackOff"
_NOT_CREATED: Final = "CreateContainerError"
_NO_ADDRESS: Final = "127.0.0.1"


def created(pod: Obj, node: Obj, now: datetime) -> None:
    """Let a Pod's containers be made: it has an address, and is still Pending."""
    status: Obj = pod.setdefault("status", {})
    earlier: list[Obj] = status.get("conditions") or []
    status["conditions"] = []
    set_condition(pod, now, pod_condition("Initialized", "True"))
    _set_readiness(pod, now, is_ready=False)
    status["conditions"] += earlier
    # The UID gives an address that is the Pod's own, and the same in each run.
    digits = UUID(uid_of(pod)).int
    address = f"10.{digits >> 16 & 255}.{digits >> 8 & 255}.{digits & 255}"
    of_node: list[Obj] = (node.get("status") or {}).get("addresses") or []
    internal = (one["address"] for one in of_node if one.get("type") == "InternalIP")
    status.update(
        phase="Pending",
        hostIP=next(internal, _NO_ADDRESS),
        podIP=address,
        podIPs=[{"ip": address}],
        containerStatuses=[
            _container(one, {"waiting": {"reason": "ContainerCreating"}}, is_ready=False)
            for one in _containers(pod)
        ],
    )


def cannot_pull(pod: Obj, messages: dict[str, str]) -> None:
    """Let the containers that ``messages`` names wait for an image that cannot be pulled."""
    for one in pod["status"]["containerStatuses"]:
        if message := messages.get(one["name"]):
            one["state"] = {"waiting": {"reason": _BACK_OFF, "message": message}}


def cannot_create(pod: Obj, containers: Collection[str]) -> None:
    """Let the runtime reject these containers."""
    message = "failed to create containerd container: operation not supported"
    for one in pod["status"]["containerStatuses"]:
        if one["name"] in containers:
            one["state"] = {"waiting": {"reason": _NOT_CREATED, "message": message}}


def is_pull_failing(pod: Obj) -> bool:
    """Return whether a container of the Pod reports a failed pull."""
    return _is_waiting_for(pod, _BACK_OFF)


def is_rejected(pod: Obj) -> bool:
    """Return whether a container of the Pod reports that the runtime has rejected it."""
    return _is_waiting_for(pod, _NOT_CREATED)


def is_crash_looping(pod: Obj) -> bool:
    """Return whether a container of the Pod has crashed, and waits for its restart."""
    return _is_waiting_for(pod, _CRASH_LOOP)


def restarts_of(pod: Obj) -> int:
    """Return the highest restart count of the Pod's containers."""
    statuses = pod["status"].get("containerStatuses") or ()
    return max((one["restartCount"] for one in statuses), default=0)


def _is_waiting_for(pod: Obj, reason: str) -> bool:
    states = (one.get("state") or {} for one in pod["status"].get("containerStatuses") or ())
    return any(state.get("waiting", {}).get("reason") == reason for state in states)


def running(pod: Obj, now: datetime, *, is_ready: bool) -> None:
    """Let a Pod's containers run, ready or not."""
    status: Obj = pod.setdefault("status", {})
    _set_readiness(pod, now, is_ready=is_ready)
    at = stamp(now)
    state = {"running": {"startedAt": at}}
    status.update(
        phase="Running",
        startTime=at,
        containerStatuses=[
            _container(one, state, is_ready=is_ready) | {"started": True}
            for one in _containers(pod)
        ],
    )


def ready(pod: Obj, now: datetime) -> None:
    """Let a running Pod become ready."""
    _set_readiness(pod, now, is_ready=True)
    for one in pod["status"].get("containerStatuses") or []:
        one["ready"] = True


def unready(pod: Obj, now: datetime) -> None:
    """Let a running Pod fail its readiness probe."""
    _set_readiness(pod, now, is_ready=False)
    for one in pod["status"].get("containerStatuses") or []:
        one["ready"] = False


def oom_killed(pod: Obj, now: datetime) -> None:
    """Let the kernel kill a running Pod's containers, which then wait for their restart."""
    _set_readiness(pod, now, is_ready=False)
    for one in pod["status"]["containerStatuses"]:
        started = one["state"]["running"]["startedAt"]
        times = {"startedAt": started, "finishedAt": stamp(now)}
        message = f"back-off restarting failed container={one['name']}"
        one.update(
            ready=False,
            started=False,
            state={"waiting": {"reason": _CRASH_LOOP, "message": message}},
            lastState={"terminated": {"exitCode": 137, "reason": "OOMKilled", **times}},
        )


def restarted(pod: Obj, now: datetime, *, is_ready: bool) -> None:
    """Let a Pod's crashed containers run again, ready or not."""
    _set_readiness(pod, now, is_ready=is_ready)
    for one in pod["status"]["containerStatuses"]:
        one.update(
            ready=is_ready,
            started=True,
            restartCount=one["restartCount"] + 1,
            state={"running": {"startedAt": stamp(now)}},
        )


def succeeded(pod: Obj, now: datetime) -> None:
    """Let a running Pod's containers exit with status 0."""
    for kind in ("Ready", "ContainersReady"):
        set_condition(pod, now, pod_condition(kind, "False", "PodCompleted"))
    state = {"terminated": {"exitCode": 0, "reason": "Completed", "finishedAt": stamp(now)}}
    pod["status"].update(
        phase="Succeeded",
        containerStatuses=[_container(one, state, is_ready=False) for one in _containers(pod)],
    )


def _set_readiness(pod: Obj, now: datetime, *, is_ready: bool) -> None:
    for kind in ("Ready", "ContainersReady"):
        if is_ready:
            condition = pod_condition(kind, "True")
        else:
            names = " ".join(one["name"] for one in _containers(pod))
            message = f"containers with unready status: [ {names} ]"
            condition = pod_condition(kind, "False", "ContainersNotReady", message)
        set_condition(pod, now, condition)


def _containers(pod: Obj) -> list[Obj]:
    containers: list[Obj] = (pod.get("spec") or {}).get("containers") or []
    return containers


def _container(container: Obj, state: Obj, *, is_ready: bool) -> Obj:
    return {
        "name": container["name"],
        "image": container.get("image", ""),
        "imageID": "",
        "lastState": {},
        "ready": is_ready,
        "restartCount": 0,
        "started": False,
        "state": state,
    }
