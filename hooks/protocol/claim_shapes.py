"""The schema of the NodeClaim fields that every sync reads.

A sync request can contain a thousand NodeClaims, and most of their bytes are never read. msgspec skips those
bytes, whereas pydantic first builds a tree of the whole document. The other schemas use pydantic, which
reports errors in more detail.

``gc=False`` hides the objects from the garbage collector, which is safe because JSON has no cycles.
"""

from typing import Annotated

from msgspec import Meta, Struct, field

from hooks import names


class ClaimLabels(Struct, gc=False):
    """The labels of a NodeClaim that give its NodePool, its hostname and the kind of its machine."""

    pool: str = field(default="", name=names.NODEPOOL_LABEL)
    instance_type: str = field(default="", name=names.INSTANCE_TYPE_LABEL)
    hostname: str = field(default="", name=names.HOSTNAME_LABEL)
    zone: str = field(default="", name=names.ZONE_LABEL)
    capacity_type: str = field(default="", name=names.CAPACITY_TYPE_LABEL)


class ClaimMeta(Struct, gc=False, rename="camel"):
    """The ``metadata`` of a NodeClaim. The annotations are validated only if they are read."""

    name: Annotated[str, Meta(min_length=1)]
    uid: Annotated[str, Meta(min_length=1)]
    creation_timestamp: str
    resource_version: str | None = None
    deletion_timestamp: str | None = None
    annotations: dict[str, object] | None = None
    labels: ClaimLabels | None = None


class ClaimSpec(Struct, gc=False, rename="camel"):
    """The ``spec`` fields of a NodeClaim that set when it expires and how long its drain may take."""

    expire_after: str | None = None
    termination_grace_period: str | None = None


class ClaimCondition(Struct, gc=False):
    """A condition of a NodeClaim, with its reason."""

    type: str
    status: str
    reason: str | None = None


class ClaimStatus(Struct, gc=False, rename="camel"):
    """The ``status`` fields of a NodeClaim that every sync reads: the Node, the image and conditions."""

    node_name: str | None = None
    image_id: str | None = field(default=None, name="imageID")
    conditions: list[ClaimCondition] | None = None


class ClaimShape(Struct, gc=False):
    """The schema of a NodeClaim in a sync request."""

    metadata: ClaimMeta
    spec: ClaimSpec | None = None
    status: ClaimStatus | None = None
