"""The images on each Node: how long a kubelet pulls the images of a Pod, and which pulls fail.

As in Kubernetes 1.36 (``getImageVolumes`` in the kubelet), the pulls of one Pod are serial. Every image
volume is pulled, but only a container that mounts a failed volume reports the failure.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from simulator.cluster.objects import annotations_of, uid_of

if TYPE_CHECKING:
    from simulator.cluster.objects import Obj

PULL_TIME: Final = "sandbox.noderotation.io/pull-time"
"""On a Node: the Go duration that the pull of each image takes. Without it, images are always there."""
MISSING_IMAGES: Final = "sandbox.noderotation.io/missing-images"
"""On a Node: the comma-separated images that the registry does not have."""


class NodeImages:
    """Remembers which images each Node has pulled."""

    def __init__(self) -> None:
        self._pulled: set[tuple[str, str]] = set()

    def count_absent(self, pod: Obj, node: Obj) -> int:
        """Return how many images the Node has to download for the Pod."""
        return len(_downloads(pod, node) - self._pulled)

    def pull(self, pod: Obj, node: Obj) -> None:
        """Record that the Node has those of the Pod's images that exist."""
        self._pulled |= _downloads(pod, node)


def failed_pulls(pod: Obj, node: Obj) -> dict[str, str]:
    """Return the image that keeps a container from starting, by the container's name."""
    missing, volumes = _missing(node), _image_volumes(pod)
    failed = {}
    for container in pod["spec"].get("containers") or ():
        mounted = [volumes.get(mount["name"]) for mount in container.get("volumeMounts") or ()]
        for image in (container.get("image"), *mounted):
            if image in missing:
                failed[container["name"]] = str(image)
    return failed


def _downloads(pod: Obj, node: Obj) -> set[tuple[str, str]]:
    if PULL_TIME not in annotations_of(node):
        return set()
    containers = (*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"])
    images = {*(one.get("image", "") for one in containers), *_image_volumes(pod).values()}
    return {(uid_of(node), image) for image in images - _missing(node)}


def _image_volumes(pod: Obj) -> dict[str, str]:
    volumes = pod["spec"].get("volumes") or ()
    return {one["name"]: one["image"]["reference"] for one in volumes if "image" in one}


def _missing(node: Obj) -> set[str]:
    return set(annotations_of(node).get(MISSING_IMAGES, "").split(",")) - {""}
