"""Chooses the images to pull onto the successor before the old node is drained."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from hashlib import sha256
from typing import Final

from hooks.rotation.model.images import PrePull
from hooks.rotation.model.pods import Pod
from hooks.rotation.successor.pod_requests import reschedulable_pods

MAX_IMAGES: Final = 1024
"""The most images that are pulled for one node, which limits the size of the ``pre-pull`` annotation."""
_MAX_REFERENCE_LENGTH: Final = 520
_MAX_REPOSITORY_LENGTH: Final = 255
_KEY_DIGITS: Final = 12
_HOST_LABEL: Final = "[A-Za-z0-9]+(?:-+[A-Za-z0-9]+)*"
_PATH_PART: Final = "[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_REFERENCE: Final = re.compile(
    rf"(?![0-9a-f]{{64}}$)"
    rf"(?P<repository>(?:(?:{_HOST_LABEL}(?:\.{_HOST_LABEL})*|\[[0-9A-Fa-f:]+\])(?::[0-9]+)?/)?"
    rf"{_PATH_PART}(?:/{_PATH_PART})*)"
    r"(?::[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?"
    r"(?:@(?:sha256:[0-9a-f]{64}|sha384:[0-9a-f]{96}|sha512:[0-9a-f]{128}))?"
)
"""An image reference that the kubelet accepts: a repository, an optional tag and an optional digest."""


@dataclass(frozen=True, slots=True)
class WantedImage:
    """An image to pull, with one of the Pods that need it."""

    reference: str
    pull_policy: str
    pod: Pod


@dataclass(frozen=True, slots=True)
class ImageList:
    """The images of the Pods that will move."""

    wanted: Mapping[str, WantedImage]
    """The images to pull, by a short hash of the reference and the pull policy."""
    invalid: tuple[WantedImage, ...] = ()
    """The images whose references the kubelet would not accept."""
    surplus: int = 0
    """The number of images beyond :data:`MAX_IMAGES`."""


def images_to_pull(pods: Iterable[Pod], settings: PrePull) -> ImageList:
    """Return the images that the old node's ``pods`` need on another node, in a stable order."""
    found: dict[str, WantedImage] = {}
    for pod in sorted(reschedulable_pods(tuple(pods)), key=lambda pod: pod.key):
        # A container that cannot get its image today loses nothing by moving.
        for image in (i for i in pod.images if i.pull_policy != "Never" and not i.failing):
            # The scheduler may choose a node that lacks the image. With `Fail`, the registry is therefore
            # asked even if the successor has a copy.
            always = settings.required or image.pull_policy == "Always"
            if image.reference not in found or always:
                policy = "Always" if always else "IfNotPresent"
                found[image.reference] = WantedImage(image.reference, policy, pod)
    valid = list[WantedImage]()
    invalid = list[WantedImage]()
    for reference in sorted(found):
        (valid if is_valid_reference(reference) else invalid).append(found[reference])
    wanted = {_key(image): image for image in valid[:MAX_IMAGES]}
    return ImageList(wanted, tuple(invalid), len(valid[MAX_IMAGES:]))


def is_valid_reference(text: str) -> bool:
    """Return whether ``text`` is a valid image reference, such as ``registry.example.com/app:1.2``."""
    match = _REFERENCE.fullmatch(text) if len(text) <= _MAX_REFERENCE_LENGTH else None
    return match is not None and len(match["repository"]) <= _MAX_REPOSITORY_LENGTH


def _key(image: WantedImage) -> str:
    return sha256(f"{image.pull_policy} {image.reference}".encode()).hexdigest()[:_KEY_DIGITS]
