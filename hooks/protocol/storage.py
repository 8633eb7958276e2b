"""Parsing of PersistentVolumeClaims, PersistentVolumes and CSINodes.

These objects determine which nodes can use a volume, and how many volumes a node can attach.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Annotated, Final, NotRequired, TypedDict

from pydantic import AliasChoices, AliasPath, Field, StrictInt

from hooks import names
from hooks.protocol.core_shapes import NodeTerms
from hooks.protocol.placement import node_terms
from hooks.protocol.validation import from_object
from hooks.rotation.model.pods import Volume
from hooks.rotation.model.selectors import Requirement


class _PersistentVolumeClaim(TypedDict, total=False):
    volume: Annotated[str | None, Field(validation_alias=AliasPath("spec", "volumeName"))]
    asked: Annotated[list[str] | None, Field(validation_alias=AliasPath("spec", "accessModes"))]
    bound: Annotated[list[str] | None, Field(validation_alias=AliasPath("status", "accessModes"))]


class _PersistentVolume(TypedDict, total=False):
    driver: Annotated[str, Field(validation_alias=AliasPath("spec", "csi", "driver"))]
    spec: dict[str, object]
    nodes: Annotated[
        NodeTerms | None, Field(validation_alias=AliasPath("spec", "nodeAffinity", "required"))
    ]
    zones: Annotated[
        str,
        Field(
            validation_alias=AliasChoices(
                AliasPath("metadata", "labels", names.ZONE_LABEL),
                AliasPath("metadata", "labels", "failure-domain.beta.kubernetes.io/zone"),
            )
        ),
    ]


class _Driver(TypedDict):
    name: str
    most: NotRequired[
        Annotated[StrictInt | None, Field(validation_alias=AliasPath("allocatable", "count"))]
    ]


class _CSINode(TypedDict, total=False):
    drivers: Annotated[list[_Driver] | None, Field(validation_alias=AliasPath("spec", "drivers"))]


_IN_TREE_CSI_DRIVERS: Final = {
    "awsElasticBlockStore": "ebs.csi.aws.com",
    "azureDisk": "disk.csi.azure.com",
    "gcePersistentDisk": "pd.csi.storage.gke.io",
}
"""The CSI driver for each in-tree volume type. The driver attaches the volume, and its limit applies."""


def parse_volume_name(value: object) -> str | None:
    """Return the name of the PersistentVolume bound to a PersistentVolumeClaim, or None if it is unbound."""
    return from_object(_PersistentVolumeClaim, value).get("volume")


def is_single_node_claim(value: object) -> bool:
    """Return whether the access modes of a PersistentVolumeClaim let only one node mount its volume."""
    shape = from_object(_PersistentVolumeClaim, value)
    # The bound volume may support more modes than the claim asks for.
    modes = {*(shape.get("asked") or ()), *(shape.get("bound") or ())}
    return "ReadWriteOncePod" in modes or modes == {"ReadWriteOnce"}


def parse_volume(volume: Volume, value: object) -> Volume:
    """Return a copy of ``volume`` with the CSI driver and node affinity of its PersistentVolume filled in.

    ``value`` is the PersistentVolume as parsed JSON. Older PersistentVolumes have no node affinity and
    list their zones in a label. For those, the node affinity is built from that label.
    """
    shape = from_object(_PersistentVolume, value)
    terms = node_terms(shape.get("nodes"))
    if not terms and "zones" in shape:
        terms = ((Requirement(names.ZONE_LABEL, "In", tuple(shape["zones"].split("__"))),),)
    migrated = (
        driver for source, driver in _IN_TREE_CSI_DRIVERS.items() if source in shape.get("spec", ())
    )
    return replace(volume, driver=shape.get("driver") or next(migrated, ""), node_terms=terms)


def parse_volume_limits(value: object) -> Mapping[str, int | None]:
    """Return how many volumes each driver in a CSINode can attach. A value of None means no limit."""
    drivers = from_object(_CSINode, value).get("drivers") or ()
    return {driver["name"]: driver.get("most") for driver in drivers}
