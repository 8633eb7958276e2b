"""Schemas of the NodePool and NodeClaim (karpenter.sh/v1) fields that node rotation reads.

Validation skips all other fields. That saves time, because they make up most of a Metacontroller sync
request. Validation also renames each annotation key to the Python field name declared here. For
example, ``noderotation.io/started-at`` becomes ``started_at``.

:mod:`hooks.protocol.karpenter` converts the validated objects to dataclasses.
"""

from typing import Annotated, Any, Final, NotRequired

from pydantic import AliasChoices, Field, OnErrorOmit, StrictInt
from typing_extensions import TypedDict

from hooks import names
from hooks.protocol.common_fields import (
    ConditionDetail,
    ConditionShape,
    Name,
    Quantities,
    RequirementShape,
    TaintShape,
)

_NODECLASS_HASH_KEYS: Final = AliasChoices(
    "karpenter.k8s.aws/ec2nodeclass-hash",
    "eks.amazonaws.com/nodeclass-hash",
    "karpenter.azure.com/aksnodeclass-hash",
    "karpenter.k8s.gcp/gcenodeclass-hash",
    "karpenter.kwok.sh/kwoknodeclass-hash",
)
"""The annotations in which Karpenter's providers record the hash of a NodeClaim's node class."""


class ClaimAnnotations(TypedDict, total=False):
    """The annotations of a NodeClaim that noderotation reads."""

    state: Annotated[str, Field(alias=names.STATE)]
    started_at: Annotated[str, Field(alias=names.STARTED_AT)]
    failed_at: Annotated[str, Field(alias=names.FAILED_AT)]
    retry_count: Annotated[str, Field(alias=names.RETRY_COUNT)]
    frozen_attempt: Annotated[str, Field(alias=names.FROZEN_ATTEMPT)]
    larger_node: Annotated[str, Field(alias=names.LARGER_NODE)]
    waited_attempt: Annotated[str, Field(alias=names.WAITED_ATTEMPT)]
    other_failures: Annotated[str, Field(alias=names.OTHER_FAILURES)]
    pre_pull: Annotated[str, Field(alias=names.PRE_PULL)]
    surge_claim: Annotated[str, Field(alias=names.SURGE_CLAIM)]
    due: Annotated[str, Field(alias=names.DUE)]
    terminates_at: Annotated[str, Field(alias=names.TERMINATION_TIME_ANNOTATION)]
    nodepool_hash: Annotated[str, Field(alias=names.NODEPOOL_HASH_ANNOTATION)]
    nodeclass_hash: Annotated[str, Field(validation_alias=_NODECLASS_HASH_KEYS)]


class ClaimLabels(TypedDict, total=False):
    """The labels of a NodeClaim that give its NodePool, its hostname and the kind of its machine."""

    pool: Annotated[str, Field(alias=names.NODEPOOL_LABEL)]
    instance_type: Annotated[str, Field(alias=names.INSTANCE_TYPE_LABEL)]
    hostname: Annotated[str, Field(alias=names.HOSTNAME_LABEL)]
    zone: Annotated[str, Field(alias=names.ZONE_LABEL)]
    capacity_type: Annotated[str, Field(alias=names.CAPACITY_TYPE_LABEL)]


class ClaimCondition(ConditionShape):
    """A condition of a NodeClaim, with its reason."""

    reason: NotRequired[str | None]


class ClaimMeta(TypedDict):
    """The ``metadata`` of a NodeClaim."""

    name: Name
    uid: Name
    creationTimestamp: str
    resourceVersion: NotRequired[str | None]
    deletionTimestamp: NotRequired[str | None]
    annotations: NotRequired[ClaimAnnotations | None]
    labels: NotRequired[ClaimLabels | None]


class ClaimSpec(TypedDict, total=False):
    """The ``spec`` fields of a NodeClaim that set when it expires and how long its drain may take."""

    expireAfter: str | None
    terminationGracePeriod: str | None


class ClaimStatus(TypedDict, total=False):
    """The ``status`` fields of a NodeClaim that every sync reads: the Node, the image and conditions."""

    nodeName: str | None
    imageID: str | None
    conditions: list[ClaimCondition] | None


class ClaimShape(TypedDict):
    """The schema of a NodeClaim in a sync request.

    A request can contain a thousand NodeClaims, so the schema lists only the fields that every sync
    needs.
    """

    metadata: ClaimMeta
    spec: NotRequired[ClaimSpec | None]
    status: NotRequired[ClaimStatus | None]


class ClaimDetailSpec(TypedDict, total=False):
    """The ``spec`` of a NodeClaim, of which only ``requirements`` is read."""

    requirements: list[RequirementShape] | None


class ClaimDetailStatus(TypedDict, total=False):
    """The capacity, allocatable resources and detailed conditions in the ``status`` of a NodeClaim."""

    capacity: Quantities | None
    allocatable: Quantities | None
    conditions: list[ConditionDetail] | None


class ClaimDetails(TypedDict):
    """The schema of a NodeClaim's requirements, capacity, allocatable resources and detailed conditions.

    A sync needs these details for at most one or two NodeClaims, which it fetches from the API server.
    The NodeClaims that Metacontroller sends can number a thousand, so they are parsed with the smaller
    schema :class:`ClaimShape`.
    """

    spec: NotRequired[ClaimDetailSpec | None]
    status: NotRequired[ClaimDetailStatus | None]


class PoolAnnotations(TypedDict, total=False):
    """The annotations of a NodePool that noderotation reads, other than those of its lanes."""

    freeze: Annotated[str, Field(alias=names.FREEZE)]
    last_failure_at: Annotated[str, Field(alias=names.LAST_FAILURE_AT)]
    due_before: Annotated[str, Field(alias=names.DUE_BEFORE)]
    awaited: Annotated[str, Field(alias=names.AWAITED)]
    renewed_before: Annotated[str, Field(alias=names.RENEWED_BEFORE)]
    last_verified: Annotated[str, Field(alias=names.LAST_VERIFIED)]
    failures: Annotated[str, Field(alias=names.VERIFICATION_FAILED)]
    shortages: Annotated[str, Field(alias=names.SHORTAGES)]
    health_unknown: Annotated[str, Field(alias=names.HEALTH_UNKNOWN)]
    unrecovered: Annotated[str, Field(alias=names.UNRECOVERED)]
    drift_probe: Annotated[str, Field(alias=names.DRIFT_PROBE)]
    ahead_until: Annotated[str, Field(alias=names.AHEAD_UNTIL)]
    registered_since: Annotated[str, Field(alias=names.REGISTERED_SINCE)]
    template_hash: Annotated[str, Field(alias=names.NODEPOOL_HASH_ANNOTATION)]


class PoolMeta(TypedDict):
    """The ``metadata`` of a NodePool. ``uid`` is optional because a NodePool in a manifest file has none."""

    name: Name
    uid: NotRequired[str | None]
    resourceVersion: NotRequired[str | None]
    deletionTimestamp: NotRequired[str | None]
    labels: NotRequired[dict[str, str] | None]
    annotations: NotRequired[PoolAnnotations | None]
    every_annotation: NotRequired[Annotated[Any, Field(alias="annotations")]]
    """All annotations of the NodePool, unfiltered. The lanes are parsed from these."""


class TemplateAnnotations(TypedDict, total=False):
    """The annotations in a NodePool's template that affect the rotation of its nodes."""

    do_not_disrupt: Annotated[str, Field(alias=names.DO_NOT_DISRUPT)]


class TemplateMeta(TypedDict, total=False):
    """A NodePool's ``spec.template.metadata``: the labels and annotations that its nodes get."""

    labels: dict[str, str] | None
    annotations: TemplateAnnotations | None


class NodeClassRef(TypedDict, total=False):
    """A NodePool's ``nodeClassRef``. The API group identifies the provider, such as EKS Auto Mode."""

    group: str | None


class TemplateSpec(TypedDict, total=False):
    """The ``spec.template.spec`` of a NodePool."""

    expireAfter: str | None
    terminationGracePeriod: str | None
    requirements: list[RequirementShape] | None
    taints: list[TaintShape] | None
    nodeClassRef: NodeClassRef | None


class Template(TypedDict, total=False):
    """The ``spec.template`` of a NodePool, from which Karpenter creates NodeClaims."""

    metadata: TemplateMeta | None
    spec: TemplateSpec | None


class DisruptionBudget(TypedDict, total=False):
    """A NodePool disruption budget: how many nodes Karpenter may disrupt at once, when and why."""

    nodes: object
    reasons: list[str] | None
    schedule: str | None


class Disruption(TypedDict, total=False):
    """The ``spec.disruption`` of a NodePool, which limits Karpenter's own voluntary disruptions."""

    budgets: list[DisruptionBudget] | None


class PoolSpec(TypedDict, total=False):
    """The ``spec`` of a NodePool."""

    replicas: StrictInt | None
    limits: Quantities | None
    template: Template | None
    disruption: OnErrorOmit[Disruption]


class PoolStatus(TypedDict, total=False):
    """The ``status`` of a NodePool: its resource usage, number of nodes and conditions."""

    resources: Quantities | None
    nodes: StrictInt | None
    conditions: list[ConditionDetail] | None


class PoolShape(TypedDict):
    """The schema of a NodePool."""

    metadata: PoolMeta
    spec: NotRequired[PoolSpec | None]
    status: NotRequired[PoolStatus | None]
