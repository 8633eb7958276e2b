"""The schema of the NodeClaim fields that every sync reads.

Validation skips all other fields, and renames each label and annotation to the Python field name declared
here. :mod:`hooks.protocol.karpenter` converts a validated NodeClaim to a dataclass.
"""

from typing import Annotated, Final, NotRequired

from pydantic import AliasChoices, Field
from typing_extensions import TypedDict

from hooks import names
from hooks.protocol.common_fields import ConditionShape, Name

_NODECLASS_HASH_KEYS: Final = AliasChoices(
    "karpenter.k8s.aws/ec2nodeclass-hash",
    "eks.amazonaws.com/nodeclass-hash",
    "karpenter.azure.com/aksnodeclass-hash",
    "karpenter.k8s.gcp/gcenodeclass-hash",
    "karpenter.kwok.sh/kwoknodeclass-hash",
)
"""The annotations in which Karpenter's providers record the hash of a NodeClaim's node class."""


class ClaimLabels(TypedDict, total=False):
    """The labels of a NodeClaim that give its NodePool, its hostname and the kind of its machine."""

    pool: Annotated[str, Field(alias=names.NODEPOOL_LABEL)]
    instance_type: Annotated[str, Field(alias=names.INSTANCE_TYPE_LABEL)]
    hostname: Annotated[str, Field(alias=names.HOSTNAME_LABEL)]
    zone: Annotated[str, Field(alias=names.ZONE_LABEL)]
    capacity_type: Annotated[str, Field(alias=names.CAPACITY_TYPE_LABEL)]


class ClaimAnnotations(TypedDict, total=False):
    """The annotations of a NodeClaim that noderotation reads: first Karpenter's, and then its own."""

    nodepool_hash: Annotated[str, Field(alias=names.NODEPOOL_HASH_ANNOTATION)]
    nodeclass_hash: Annotated[str, Field(validation_alias=_NODECLASS_HASH_KEYS)]
    terminates_at: Annotated[str, Field(alias=names.TERMINATION_TIME_ANNOTATION)]
    state: Annotated[str, Field(alias=names.STATE)]
    started_at: Annotated[str, Field(alias=names.STARTED_AT)]
    failed_at: Annotated[str, Field(alias=names.FAILED_AT)]
    retry_count: Annotated[str, Field(alias=names.RETRY_COUNT)]
    other_failures: Annotated[str, Field(alias=names.OTHER_FAILURES)]
    frozen_attempt: Annotated[str, Field(alias=names.FROZEN_ATTEMPT)]
    larger_node: Annotated[str, Field(alias=names.LARGER_NODE)]
    spread_relaxed: Annotated[str, Field(alias=names.SPREAD_RELAXED)]
    waited_attempt: Annotated[str, Field(alias=names.WAITED_ATTEMPT)]
    failovers: Annotated[str, Field(alias=names.FAILOVERS)]
    longest_grace: Annotated[str, Field(alias=names.LONGEST_GRACE)]
    surge_claim: Annotated[str, Field(alias=names.SURGE_CLAIM)]
    pre_pull: Annotated[str, Field(alias=names.PRE_PULL)]
    move: Annotated[str, Field(alias=names.MOVE)]
    round_divisor: Annotated[str, Field(alias=names.ROUND_DIVISOR)]
    failure_cause: Annotated[str, Field(alias=names.FAILURE_CAUSE)]
    moved_in_vain: Annotated[str, Field(alias=names.MOVED_IN_VAIN)]
    due: Annotated[str, Field(alias=names.DUE)]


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


class ClaimCondition(ConditionShape):
    """A condition of a NodeClaim, with its reason and its time."""

    reason: NotRequired[str | None]
    since: NotRequired[Annotated[str | None, Field(alias="lastTransitionTime")]]


class ClaimStatus(TypedDict, total=False):
    """The ``status`` fields of a NodeClaim that every sync reads: the Node, the image and conditions."""

    nodeName: str | None
    imageID: str | None
    conditions: list[ClaimCondition] | None


class ClaimShape(TypedDict):
    """The schema of a NodeClaim in a sync request."""

    metadata: ClaimMeta
    spec: NotRequired[ClaimSpec | None]
    status: NotRequired[ClaimStatus | None]
