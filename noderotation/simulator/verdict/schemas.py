"""Defines the fields that the checks read from each kind of object, and their types.

Other fields are not validated. The checks read the original objects, never what a validator returns.
"""

from collections.abc import Mapping
from typing import Annotated, Any, Literal, NotRequired, Required, TypedDict
from zoneinfo import ZoneInfo

from pydantic import AfterValidator, Field, TypeAdapter

from noderotation.simulator.verdict.capacity import parse_amount
from noderotation.simulator.verdict.times import DAYS, parse_duration, parse_time
from noderotation.simulator.verdict.windows import parse_clock


def _day(text: str) -> str:
    if text not in DAYS:
        raise ValueError(f"{text!r} is not a valid weekday")
    return text


def _zone(text: str) -> str:
    try:
        ZoneInfo(text)
    except (OSError, LookupError, ValueError) as error:
        raise ValueError(f"{text!r} is not a valid time zone") from error
    return text


_Labels = dict[str, str]
_Name = Annotated[str, Field(min_length=1)]
_Time = Annotated[str, AfterValidator(parse_time)]
_Duration = Annotated[str, AfterValidator(parse_duration)]
_Clock = Annotated[str, AfterValidator(parse_clock)]
_Quantity = Annotated[int | str, AfterValidator(parse_amount)]
_Amount = Annotated[int, Field(ge=0)] | Annotated[str, Field(pattern=r"^[0-9]{1,9}%$")]


class _Owner(TypedDict):
    kind: str
    name: str
    controller: NotRequired[bool]


class _Identity(TypedDict, total=False):
    name: Required[_Name]
    namespace: str
    uid: str
    labels: _Labels
    annotations: _Labels
    ownerReferences: list[_Owner]


class _Metadata(_Identity, total=False):
    creationTimestamp: _Time


class _Object(TypedDict):
    metadata: _Metadata


class _Rule(TypedDict):
    key: str
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"]
    values: NotRequired[list[str]]


class _Selector(TypedDict, total=False):
    matchLabels: _Labels
    matchExpressions: list[_Rule]


class _Condition(TypedDict):
    type: str
    status: str


class _Conditions(TypedDict, total=False):
    conditions: list[_Condition]


class _Taint(TypedDict):
    key: str


class _NodeSpec(TypedDict, total=False):
    unschedulable: bool
    taints: list[_Taint]


class _Node(_Object, total=False):
    spec: _NodeSpec
    status: _Conditions


class _Resources(TypedDict, total=False):
    requests: dict[str, _Quantity]


class _Container(TypedDict, total=False):
    resources: _Resources


class _PodSpec(TypedDict, total=False):
    nodeName: str
    restartPolicy: str
    containers: list[_Container]


class _PodStatus(_Conditions, total=False):
    phase: str


class _Pod(_Object, total=False):
    spec: _PodSpec
    status: _PodStatus


class _ClaimSpec(TypedDict, total=False):
    expireAfter: _Duration


class _ClaimStatus(_Conditions, total=False):
    nodeName: str
    allocatable: dict[str, _Quantity]


class _ClaimMetadata(_Identity):
    creationTimestamp: _Time


class _Claim(TypedDict, total=False):
    metadata: Required[_ClaimMetadata]
    spec: _ClaimSpec
    status: _ClaimStatus


class _BudgetSpec(TypedDict, total=False):
    selector: _Selector | None
    minAvailable: _Amount
    maxUnavailable: _Amount


class _Budget(_Object, total=False):
    spec: _BudgetSpec


class _Template(TypedDict, total=False):
    metadata: _TemplateMetadata


class _TemplateMetadata(TypedDict, total=False):
    labels: _Labels


class _WorkloadSpec(TypedDict, total=False):
    replicas: Annotated[int, Field(ge=0)]
    template: _Template


class _Workload(_Object, total=False):
    spec: _WorkloadSpec


class _RollingUpdate(TypedDict, total=False):
    maxSurge: _Amount
    maxUnavailable: _Amount


class _Strategy(TypedDict, total=False):
    type: str
    rollingUpdate: _RollingUpdate


class _DeploymentSpec(_WorkloadSpec, total=False):
    strategy: _Strategy
    paused: bool


class _Deployment(_Object, total=False):
    spec: _DeploymentSpec


class _Reference(TypedDict):
    name: str


class _EndpointConditions(TypedDict, total=False):
    ready: bool | None


class _Endpoint(TypedDict, total=False):
    conditions: _EndpointConditions
    targetRef: _Reference


class _EndpointSlice(_Object, total=False):
    endpoints: list[_Endpoint] | None


class _About(TypedDict, total=False):
    kind: str
    name: str


class _Event(_Object, total=False):
    reason: str
    count: int
    involvedObject: _About


class _Window(TypedDict):
    timezone: Annotated[str, AfterValidator(_zone)]
    days: list[Annotated[str, AfterValidator(_day)]]
    start: _Clock
    end: _Clock


_Percentage = Annotated[str, Field(pattern="^[0-9]{1,3}%$")]


class _Surge(TypedDict, total=False):
    parallelism: int | _Percentage
    maxUnavailable: int | _Percentage
    cooldownAfter: _Duration


class _Drift(TypedDict, total=False):
    soak: _Duration
    deadline: _Duration


class _PolicySpec(TypedDict, total=False):
    nodePoolSelector: _Selector
    maintenanceWindows: list[_Window]
    surge: _Surge
    drift: _Drift
    safety: dict[str, object]
    prePull: dict[str, object]
    jobs: dict[str, object]


class _Policy(_Object):
    spec: _PolicySpec


SCHEMAS: Mapping[str, TypeAdapter[Any]] = frozendict(
    {
        "Node": TypeAdapter(_Node),
        "Pod": TypeAdapter(_Pod),
        "NodeClaim": TypeAdapter(_Claim),
        "PodDisruptionBudget": TypeAdapter(_Budget),
        "Deployment": TypeAdapter(_Deployment),
        "EndpointSlice": TypeAdapter(_EndpointSlice),
        "Event": TypeAdapter(_Event),
        "StatefulSet": TypeAdapter(_Workload),
        "RotationPolicy": TypeAdapter(_Policy),
    }
)
"""What is read of each kind; of all others only the metadata."""
ANY_OTHER: TypeAdapter[Any] = TypeAdapter(_Object)
