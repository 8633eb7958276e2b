"""Parsing of Metacontroller's sync and customize requests (hook API v2) for a RotationPolicy.

The requests come from a CompositeController. :mod:`hooks.protocol.policy` and
:mod:`hooks.protocol.karpenter` parse the objects, and :mod:`hooks.sync` builds the response.

The parser ignores the request fields ``controller``, ``children`` and ``finalizing``. From the policy's
``status`` it reads only what the new status depends on, such as the transition times of the conditions.

Recorded requests are in tests/fixtures/metacontroller/policy-status.jsonl.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Annotated, NotRequired, TypedDict

from pydantic import Field, OnErrorOmit

from hooks import names
from hooks.protocol.heartbeat import last_sync_of
from hooks.protocol.karpenter import pool_from
from hooks.protocol.karpenter_shapes import PoolShape
from hooks.protocol.nodepool_request import parse_object_map
from hooks.protocol.policy import PolicyShape, parse_policy, policy_from
from hooks.protocol.validation import from_bytes
from hooks.rotation.model.durations import parse_timestamp
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import InvalidPolicy, Policy
from hooks.rotation.model.selectors import Selector
from hooks.rotation.reports.ready_condition import PreviousCondition


@dataclass(frozen=True, slots=True)
class PolicyRequest:
    """A parsed request to ``/sync/rotationpolicy``, with the inputs for computing one policy's status.

    ``policy`` is the RotationPolicy being synced. ``policies`` (all RotationPolicies) and ``pools``
    (the NodePools in the request) are sorted by name.
    """

    policy: Policy | InvalidPolicy
    policies: tuple[Policy | InvalidPolicy, ...]
    """All RotationPolicies in the cluster, including the one being synced."""
    pools: tuple[Pool, ...]
    conditions: Mapping[str, PreviousCondition]
    """The valid conditions in the policy's current status, by type."""
    last_sync: datetime | None = None
    """The heartbeat in the policy's current status, or None if this policy does not carry it."""
    matched: int = 0
    """The number of NodePools in the policy's current status."""


class StatusCondition(TypedDict):
    """A condition in the status of a RotationPolicy."""

    type: str
    status: str
    lastTransitionTime: str


class ParentStatus(TypedDict):
    """The ``status`` of a RotationPolicy, of which only these fields are read, where they are valid."""

    conditions: list[OnErrorOmit[StatusCondition]]
    lastSyncAt: NotRequired[object]
    matchedNodePools: NotRequired[OnErrorOmit[int]]


class ParentShape(PolicyShape):
    """The ``parent`` of a sync request: the RotationPolicy being synced, with its status.

    An invalid ``status`` counts as absent, because a client other than noderotation may have written
    anything there.
    """

    status: NotRequired[OnErrorOmit[ParentStatus]]


class PolicyRelated(TypedDict):
    """The ``related`` objects of a RotationPolicy sync request: RotationPolicies and NodePools.

    Metacontroller sends these objects because the customize hook asked for them. ``related`` must have
    a key for each of these kinds, even if no object of that kind exists.
    """

    policies: Annotated[dict[str, PolicyShape] | None, Field(alias=names.ROTATIONPOLICY_GROUP)]
    pools: Annotated[dict[str, PoolShape] | None, Field(alias=names.NODEPOOL_GROUP)]


class PolicySyncShape(TypedDict):
    """The schema of the sync request that Metacontroller sends for a RotationPolicy."""

    parent: ParentShape
    related: PolicyRelated


class PolicyCustomizeShape(TypedDict):
    """The schema of the customize request that Metacontroller sends for a RotationPolicy."""

    parent: PolicyShape


def parse_policy_sync(body: bytes) -> PolicyRequest:
    """Parse the body of a request to ``/sync/rotationpolicy``.

    Raises ShapeError if a required field is missing or a field has the wrong type. A RotationPolicy
    with an invalid spec raises no error, even if it is the policy being synced. It appears in the
    result as an :class:`InvalidPolicy`.
    """
    shape = from_bytes(PolicySyncShape, body)
    related = shape["related"]
    policy = parse_policy(shape["parent"])
    policies = parse_object_map(
        f"related.{names.ROTATIONPOLICY_GROUP}", policy_from, related["policies"]
    )
    pools = parse_object_map(f"related.{names.NODEPOOL_GROUP}", pool_from, related["pools"])
    # Metacontroller takes the parent and the related objects from different caches, so its two copies
    # of this policy can differ. Use the parent, because the response applies to the parent.
    others = [other for other in policies if other.name != policy.name]
    status = shape["parent"].get("status")
    return PolicyRequest(
        policy=policy,
        policies=tuple(sorted([*others, policy], key=lambda item: item.name)),
        pools=tuple(sorted(pools, key=lambda pool: pool.name)),
        conditions=_previous_conditions([] if status is None else status["conditions"]),
        last_sync=last_sync_of(status),
        matched=0 if status is None else status.get("matchedNodePools", 0),
    )


def parse_policy_customize(body: bytes) -> list[Selector | None]:
    """Return the policy's NodePool selectors from the body of a request to ``/customize/rotationpolicy``.

    A ``nodePoolSelector`` that is missing or invalid is None.
    """
    policy = parse_policy(from_bytes(PolicyCustomizeShape, body)["parent"])
    if isinstance(policy, Policy) and policy.chooses_pools:
        return [policy.selector, policy.successor_pools]
    return [policy.selector]


def _previous_conditions(conditions: list[StatusCondition]) -> dict[str, PreviousCondition]:
    """Return the first condition of each type that has a valid transition time."""
    found: dict[str, PreviousCondition] = {}
    for condition in conditions:
        since = parse_timestamp(condition["lastTransitionTime"])
        if isinstance(since, datetime):
            found.setdefault(condition["type"], PreviousCondition(condition["status"], since))
    return found
