"""Parsing of the images of a Pod, and of the status of a pre-pull Pod."""

from collections.abc import Iterable
from typing import Final

from hooks import names
from hooks.protocol.core_shapes import PodSpec, PodStatus, ResourceStatus, Waiting
from hooks.rotation.model.images import Image, PullStatus
from hooks.rotation.model.pods import FINISHED_PHASES

_PULL_ERRORS: Final = frozenset({"ErrImagePull", "ImagePullBackOff"})


def images_of(spec: PodSpec, statuses: Iterable[ResourceStatus]) -> tuple[Image, ...]:
    """Return the images of a Pod's init containers, containers and image volumes."""
    failing = {
        each.get("name") for each in statuses if _waiting(each).get("reason") in _PULL_ERRORS
    }
    images = [
        Image(reference, each.get("imagePullPolicy") or "", each.get("name") in failing)
        for each in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ()))
        if (reference := each.get("image"))
    ]
    images += (
        Image(source.get("reference") or "", source.get("pullPolicy") or "")
        for volume in spec.get("volumes") or ()
        if (source := volume.get("image"))
    )
    return tuple(images)


def pull_status_of(spec: PodSpec, status: PodStatus) -> PullStatus:
    """Return the image volumes that a pre-pull Pod mounts, and the state of its container."""
    # Admission may have added containers. The kubelet reports a failed pull only for a mounted volume.
    mounted = {
        mount.get("name")
        for container in spec.get("containers") or ()
        if container.get("name") == names.PAUSE_CONTAINER
        for mount in container.get("volumeMounts") or ()
    }
    volumes = tuple(
        (volume.get("name") or "", source.get("reference") or "")
        for volume in spec.get("volumes") or ()
        if (source := volume.get("image")) and volume.get("name") in mounted
    )
    if status.get("phase") in FINISHED_PHASES:
        return PullStatus(volumes, status.get("reason") or "", status.get("message") or "")
    statuses = status.get("containerStatuses") or ()
    by_name = {each.get("name"): each for each in statuses}
    own: ResourceStatus = by_name.get(names.PAUSE_CONTAINER, {})
    if "running" in (own.get("state") or {}):
        return PullStatus(volumes, "Running")
    waiting = _waiting(own)
    return PullStatus(volumes, waiting.get("reason") or "", waiting.get("message") or "")


def _waiting(status: ResourceStatus) -> Waiting:
    return (status.get("state") or {}).get("waiting") or {}
