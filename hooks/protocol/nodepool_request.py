"""Parsing of Metacontroller's sync and customize requests (hook API v2) for a NodePool.

:mod:`hooks.protocol.karpenter`, :mod:`hooks.protocol.core` and :mod:`hooks.protocol.policy` parse the
objects in a request, and :mod:`hooks.sync` builds the response. The request fields ``controller`` and
``finalizing`` are ignored.

Recorded requests are in tests/fixtures/recorded.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Annotated, TypedDict

from pydantic import Field

from hooks import names
from hooks.protocol.common_fields import NamedMeta
from hooks.protocol.core import node_from, pod_from
from hooks.protocol.core_shapes import NodeShape, PodShape
from hooks.protocol.errors import ShapeError
from hooks.protocol.heartbeat import Heartbeat, StatusShape, latest_heartbeat
from hooks.protocol.karpenter import claim_from, pool_from
from hooks.protocol.karpenter_shapes import ClaimShape, PoolShape
from hooks.protocol.policy import PolicyShape, policy_from
from hooks.protocol.validation import from_bytes
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import InvalidPolicy, Policy


@dataclass(frozen=True, slots=True)
class SyncRequest:
    """A parsed request to ``/sync/nodepool``: the NodePool and the objects that Metacontroller sent with it.

    The order of the objects is Metacontroller's, and is arbitrary.
    """

    pool: Pool
    policies: tuple[Policy | InvalidPolicy, ...]
    claims: tuple[Claim, ...]
    nodes: tuple[Node, ...]
    placeholders: tuple[Pod, ...]
    heartbeat: Heartbeat | None = None


class Attachments(TypedDict):
    """The ``attachments`` of a NodePool sync request: the Pods that noderotation created for the NodePool.

    ``attachments`` must have a key for the kind Pod, even if no placeholder Pod exists.
    """

    pods: Annotated[dict[str, PodShape] | None, Field(alias=names.POD_GROUP)]


class Related(TypedDict):
    """The ``related`` objects of a NodePool sync request: RotationPolicies, NodeClaims and Nodes.

    Metacontroller sends these objects because the customize hook asked for them. ``related`` must have
    a key for each of these kinds, even if no object of that kind exists.
    """

    policies: Annotated[dict[str, PolicyShape] | None, Field(alias=names.ROTATIONPOLICY_GROUP)]
    statuses: Annotated[dict[str, StatusShape] | None, Field(alias=names.ROTATIONPOLICY_GROUP)]
    """The policies again. Their status changes every minute, and must not be a part of their cache key."""
    claims: Annotated[dict[str, ClaimShape] | None, Field(alias=names.NODECLAIM_GROUP)]
    nodes: Annotated[dict[str, NodeShape] | None, Field(alias=names.NODE_GROUP)]


class SyncShape(TypedDict):
    """The schema of the sync request that Metacontroller sends for a NodePool."""

    object: PoolShape
    attachments: Attachments
    related: Related


class NamedShape(TypedDict):
    """The schema of a Kubernetes object of which only ``metadata.name`` is read."""

    metadata: NamedMeta


class CustomizeShape(TypedDict):
    """The schema of the customize request that Metacontroller sends for a NodePool."""

    parent: NamedShape


def parse_sync(body: bytes) -> SyncRequest:
    """Parse the body of a request to ``/sync/nodepool``.

    Raises ShapeError, with the path of the field, if a required field is missing or a field has the
    wrong type. ``related`` must have an entry for each of RotationPolicies, NodeClaims and Nodes. An
    empty or null entry means that there are no objects of that kind.

    An invalid annotation value or RotationPolicy raises no error. In the result, the value becomes a
    ``Malformed`` object, and the policy becomes an :class:`InvalidPolicy`.
    """
    shape = from_bytes(SyncShape, body)
    related = shape["related"]
    try:
        pool = pool_from(shape["object"])
    except ShapeError as error:
        raise error.with_parent("object") from None
    if not pool.uid:
        raise ShapeError("object.metadata.uid", "is missing")
    return SyncRequest(
        pool=pool,
        policies=parse_object_map(
            f"related.{names.ROTATIONPOLICY_GROUP}", policy_from, related["policies"]
        ),
        claims=parse_object_map(f"related.{names.NODECLAIM_GROUP}", claim_from, related["claims"]),
        nodes=parse_object_map(f"related.{names.NODE_GROUP}", node_from, related["nodes"]),
        placeholders=parse_object_map(
            f"attachments.{names.POD_GROUP}", pod_from, shape["attachments"]["pods"]
        ),
        heartbeat=latest_heartbeat(related["statuses"] or {}),
    )


def parse_customize(body: bytes) -> str:
    """Return the NodePool's name from the body of a request to ``/customize/nodepool``.

    The customize response must depend only on the name, so nothing else is parsed.
    """
    return from_bytes(CustomizeShape, body)["parent"]["metadata"]["name"]


def parse_object_map[S, V](
    field: str, read: Callable[[S], V], shapes: Mapping[str, S] | None
) -> tuple[V, ...]:
    """Parse every object in one group of a Metacontroller request, such as the related Nodes.

    ``shapes`` maps object names to objects, and ``read`` parses one object. ``field`` is the path of
    the group in the request. If ``read`` raises ShapeError, ``field`` and the object's name are added
    to the error's path, so that the error identifies the object.
    """
    values = []
    for key, shape in (shapes or {}).items():
        try:
            values.append(read(shape))
        except ShapeError as error:
            raise error.with_parent(f"{field}.{key}") from None
    return tuple(values)
