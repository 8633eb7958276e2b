"""PersistentVolumeClaims, PersistentVolumes and CSINodes: where a volume can be used, and how many."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Annotated, Final, NotRequired

from pydantic import AliasPath, Field, StrictInt, TypeAdapter
from typing_extensions import TypedDict

from hooks import names
from hooks.protocol.core_shapes import NodeTerms
from hooks.protocol.placement import node_terms
from hooks.protocol.validation import from_object
from hooks.rotation.model.objects import Requirement, Volume


class _Claim(TypedDict, total=False):
    volume: Annotated[str | None, Field(validation_alias=AliasPath("spec", "volumeName"))]


class _Volume(TypedDict, total=False):
    driver: Annotated[str, Field(validation_alias=AliasPath("spec", "csi", "driver"))]
    spec: dict[str, object]
    nodes: Annotated[
        NodeTerms | None, Field(validation_alias=AliasPath("spec", "nodeAffinity", "required"))
    ]
    zones: Annotated[str, Field(validation_alias=AliasPath("metadata", "labels", names.ZONE_LABEL))]


class _Driver(TypedDict):
    name: str
    most: NotRequired[
        Annotated[StrictInt | None, Field(validation_alias=AliasPath("allocatable", "count"))]
    ]


class _CSINode(TypedDict, total=False):
    drivers: Annotated[list[_Driver] | None, Field(validation_alias=AliasPath("spec", "drivers"))]


_MIGRATED: Final = {
    "awsElasticBlockStore": "ebs.csi.aws.com",
    "azureDisk": "disk.csi.azure.com",
    "gcePersistentDisk": "pd.csi.storage.gke.io",
}
"""In-tree volumes, and the CSI drivers that attach them and against whose limit they count."""
_CLAIM: Final = TypeAdapter(_Claim)
_VOLUME: Final = TypeAdapter(_Volume)
_CSI_NODE: Final = TypeAdapter(_CSINode)


def parse_volume_name(value: object) -> str | None:
    """Read which PersistentVolume a PersistentVolumeClaim is bound to."""
    return from_object(_CLAIM, value).get("volume")


def parse_volume(volume: Volume, value: object) -> Volume:
    """Add what a PersistentVolume says; an old one has its zones in a label."""
    shape = from_object(_VOLUME, value)
    terms = node_terms(shape.get("nodes"))
    if not terms and "zones" in shape:
        terms = ((Requirement(names.ZONE_LABEL, "In", tuple(shape["zones"].split("__"))),),)
    migrated = (driver for source, driver in _MIGRATED.items() if source in shape.get("spec", ()))
    return replace(volume, driver=shape.get("driver") or next(migrated, ""), node_terms=terms)


def parse_volume_limits(value: object) -> Mapping[str, int | None]:
    """Read a CSINode: its drivers, each with how many volumes it can attach (None: any number)."""
    drivers = from_object(_CSI_NODE, value).get("drivers") or ()
    return {driver["name"]: driver.get("most") for driver in drivers}
