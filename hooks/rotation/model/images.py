"""Defines the values that the pre-pull uses: its settings, a Pod's images and the progress of a pull."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final, NamedTuple

BATCH_SIZE: Final = 8
"""The most images in one pre-pull Pod. Further images are pulled by the next Pod.

The kubelet starts a Pod only if one try gets all its image volumes, and each try pulls every ``Always``
volume again. By default, the kubelet refuses more than 10 pulls in quick succession (``registryBurst``).
"""


@dataclass(frozen=True, slots=True)
class PrePull:
    """A RotationPolicy's ``spec.prePull`` with ``enabled: true``, with defaults applied."""

    timeout: timedelta = timedelta(minutes=10)
    required: bool = False
    """True for ``failurePolicy: Fail``, which rolls the rotation back if the pre-pull fails."""
    secrets: tuple[str, ...] = ()
    """The names of the image pull Secrets in noderotation's namespace."""


class Image(NamedTuple):
    """The image of a container or of an image volume."""

    reference: str
    pull_policy: str = ""
    failing: bool = False
    """Whether the kubelet already fails to pull the image for this container."""


@dataclass(frozen=True, slots=True)
class PullStatus:
    """What a pre-pull Pod reports about the images that its container mounts."""

    volumes: tuple[tuple[str, str], ...] = ()
    """The name and the image reference of each image volume that the container mounts."""
    reason: str = ""
    """``Running``, or the reason why the container is waiting, or the reason why the Pod has failed."""
    message: str = ""

    @property
    def throttled(self) -> bool:
        """Whether the kubelet's own rate limit has refused a pull, which says nothing about the image."""
        return "pull QPS exceeded" in self.message


class PullProblem(StrEnum):
    """Why a pre-pull ended before it had pulled every image."""

    FAILED = "failed"
    TIMED_OUT = "timed-out"
    UNAVAILABLE = "unavailable"
    """The cluster does not run Pods with image volumes, so no pull was tried."""


@dataclass(frozen=True, slots=True)
class PullRecord:
    """The progress of a pre-pull, stored as JSON on the old NodeClaim. The field names are the members."""

    attempt: datetime
    """The ``started-at`` time of the attempt that the record belongs to."""
    node: str
    """The Node onto which the images are pulled."""
    started: datetime
    """The time from which ``prePull.timeout`` counts."""
    requested: datetime | None = None
    """Since when Metacontroller has been asked for a pre-pull Pod that does not exist yet."""
    pulled: tuple[str, ...] = ()
    """A short hash of each image that has been pulled."""
    complete: bool = False
    problem: PullProblem | None = None
    detail: str = ""
    """The description of ``problem``, which names the image and quotes the kubelet."""
    batch: int = BATCH_SIZE
    """The number of images for the next Pod, which shrinks if the kubelet keeps throttling the pulls."""
    deferred: tuple[str, ...] = ()
    """The hashes of the images that are pulled last, because their Pod has reported an error."""
