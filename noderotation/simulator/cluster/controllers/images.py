"""The images on each Node: how long a kubelet pulls the images of a Pod, and which pulls fail.

As in Kubernetes 1.36 (``getImageVolumes`` in the kubelet), the pulls of one Pod are serial. Every image
volume is pulled, but only a container that mounts a failed volume reports the failure. A Node keeps each
image that it has pulled, and asks the registry again only for the pull policy ``Always``.
"""

from collections import defaultdict
from collections.abc import Collection
from typing import Final, NamedTuple

from noderotation.simulator.cluster.objects import Obj, annotations_of, uid_of

PULL_TIME: Final = "sandbox.noderotation.io/pull-time"
"""On a Node: the Go duration that the pull of each image takes. Without it, a pull takes no time."""
MISSING_IMAGES: Final = "sandbox.noderotation.io/missing-images"
"""On a Node: the comma-separated images that the registry does not have."""
UNREACHABLE_REGISTRIES: Final = "sandbox.noderotation.io/unreachable-registries"
"""On a Node: the comma-separated hosts of the registries that do not respond."""


class _Image(NamedTuple):
    reference: str
    pull_policy: str | None


class NodeImages:
    """Remembers which images each Node has pulled."""

    def __init__(self) -> None:
        self._by_node: dict[str, set[str]] = defaultdict(set)

    def cached_on(self, node: Obj) -> Collection[str]:
        """Return the images that the Node has pulled."""
        return self._by_node[uid_of(node)]

    def count_absent(self, pod: Obj, node: Obj) -> int:
        """Return how many images the Node has to download for the Pod."""
        return len(_available(pod, node) - self._by_node[uid_of(node)])

    def pull(self, pod: Obj, node: Obj) -> None:
        """Record that the Node has those of the Pod's images that it can pull."""
        self._by_node[uid_of(node)] |= _available(pod, node)


def failed_pulls(pod: Obj, node: Obj, cached: Collection[str] = ()) -> dict[str, str]:
    """Return the kubelet's message for each container that lacks an image, by the container's name."""
    volumes = _image_volumes(pod)
    failed = {}
    for container in pod["spec"].get("containers") or ():
        mounts = (mount["name"] for mount in container.get("volumeMounts") or ())
        mounted = [volumes[name] for name in mounts if name in volumes]
        for image, pull_policy in (_image_of(container), *mounted):
            if image in cached and pull_policy != "Always":
                continue
            if error := _registry_error(image, node):
                message = f'Back-off pulling image "{image}": ErrImagePull: {image}: {error}'
                failed[container["name"]] = message
    return failed


def listed(node: Obj, annotation: str) -> set[str]:
    """Return the comma-separated values of an annotation."""
    return set(annotations_of(node).get(annotation, "").split(",")) - {""}


def _registry_error(image: str, node: Obj) -> str | None:
    """Return why the Node cannot pull the image, or None if it can."""
    if image.partition("/")[0] in listed(node, UNREACHABLE_REGISTRIES):
        return "failed to do request: dial tcp: i/o timeout"
    if image in listed(node, MISSING_IMAGES):
        return "not found"
    return None


def _available(pod: Obj, node: Obj) -> set[str]:
    containers = (*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"])
    images = (*map(_image_of, containers), *_image_volumes(pod).values())
    return {each.reference for each in images if _registry_error(each.reference, node) is None}


def _image_of(container: Obj) -> _Image:
    return _Image(container.get("image", ""), container.get("imagePullPolicy"))


def _image_volumes(pod: Obj) -> dict[str, _Image]:
    return {
        volume["name"]: _Image(volume["image"]["reference"], volume["image"].get("pullPolicy"))
        for volume in pod["spec"].get("volumes") or ()
        if "image" in volume
    }
