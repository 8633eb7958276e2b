"""Invented releases of the EKS AMI for AL2023, with five images each."""

import hashlib
from dataclasses import dataclass

OLD_RELEASE = "v20260101"
NEW_RELEASE = "v20260201"
BAD_RELEASE = "v20260115"
"""Nodes with this release become Ready, but cannot create the containers of the workloads."""
_VARIANTS = (
    ("amd64", "standard"),
    ("amd64", "nvidia"),
    ("amd64", "neuron"),
    ("arm64", "standard"),
    ("arm64", "nvidia"),
)


@dataclass(frozen=True, slots=True)
class Image:
    release: str
    architecture: str
    variant: str = "standard"

    @property
    def name(self) -> str:
        return f"al2023-{self.architecture}-{self.variant}-{self.release}"

    @property
    def id(self) -> str:
        return "ami-" + hashlib.sha256(self.name.encode()).hexdigest()[:17]


def _publish() -> dict[str, Image]:
    images = {}
    for release in (OLD_RELEASE, BAD_RELEASE, NEW_RELEASE):
        for architecture, variant in _VARIANTS:
            image = Image(release, architecture, variant)
            images[image.id] = image
    return images


IMAGES = _publish()
