"""Defines findings, which are problems in the configuration of a RotationPolicy or a NodePool.

Users filter findings by code, so the codes must never change. :mod:`hooks.rotation.policy.findings`
decides which checks run in which situation.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import Final, Literal

type Severity = Literal["fatal", "warning"]


class ObjectCode(StrEnum):
    """The codes for configuration problems unrelated to timing, such as a RotationPolicy's unknown field."""

    # Most of these problems are not reported as Events.
    POLICY_INVALID = "PolicyInvalid"
    POLICY_CONFLICT = "PolicyConflict"
    POLICY_UNUSED = "PolicyUnused"
    NODEPOOL_INVALID = "NodePoolInvalid"
    UNKNOWN_FIELD = "UnknownField"
    STATIC_NODEPOOL = "StaticNodePool"
    BUILT_IN_NODEPOOL = "BuiltInNodePool"
    DRIFT_OUTSIDE_WINDOWS = "DriftOutsideWindows"
    KARPENTER_REPLACES_DRIFTED = "KarpenterReplacesDrifted"
    CONSOLIDATION_NOT_PAUSED = "ConsolidationNotPaused"
    DRIFTED_NODES_STAY = "DriftedNodesStay"
    DISRUPTION_BUDGET_INVALID = "DisruptionBudgetInvalid"
    NODES_OPT_OUT = "NodesOptOut"
    MIN_VALUES_CONFLICT = "MinValuesConflict"
    RECREATE_UNNEEDED = "RecreateUnneeded"
    SETTING_IGNORED = "SettingIgnored"
    CAPACITY_TYPE_KEPT = "CapacityTypeKept"
    NODEPOOL_KEPT = "NodePoolKept"
    NO_SUCCESSOR_NODEPOOL = "NoSuccessorNodePool"
    MAX_AGE_EXCEEDED = "MaxAgeExceeded"


class Code(StrEnum):
    """The codes for problems with a NodePool's rotation schedule, such as too few maintenance windows."""

    # Problems are reported in this order, with those that prevent rotation first. The others are warnings.
    # The code of a warning is also used as the reason of an Event.
    NO_WINDOWS = "NoWindows"
    K_BELOW_ONE = "KBelowOne"
    A_NON_POSITIVE = "ANonPositive"
    OVERRIDE_NON_POSITIVE = "OverrideNonPositive"
    OVERRIDE_G_BELOW_ONE = "OverrideGBelowOne"
    K_BELOW_TWO = "KBelowTwo"
    A_VERY_AGGRESSIVE = "AVeryAggressive"
    TGP_UNSET = "TGPUnset"
    HARD_CAP_EXCEEDED = "HardCapExceeded"
    RETRY_BACKOFF_SHORT = "RetryBackoffShort"
    DRAIN_ESTIMATE_ABOVE_TGP = "DrainEstimateAboveTGP"
    PROVISIONING_ESTIMATE_ABOVE_READY_TIMEOUT = "ProvisioningEstimateAboveReadyTimeout"
    PRE_PULL_INEFFECTIVE = "PrePullIneffective"
    DEREGISTRATION_INEFFECTIVE = "DeregistrationIneffective"
    THROUGHPUT_BELOW_ARRIVAL = "ThroughputBelowArrival"
    THROUGHPUT_BURST_SHORTFALL = "ThroughputBurstShortfall"
    ROTATION_SPANS_NEXT_WINDOW = "RotationSpansNextWindow"
    OVERRIDE_G_BELOW_K = "OverrideGBelowK"
    ZONE_NOT_REPLICATED = "ZoneNotReplicated"
    NO_HEADROOM = "NoHeadroom"
    EXCLUSION_SHORTENS_LEAD = "ExclusionShortensLead"
    SHORT_LEAD = "ShortLead"
    TOO_FEW_WINDOWS = "TooFewWindows"
    EXCLUSION_OUTLASTS_NODES = "ExclusionOutlastsNodes"
    MAX_AGE_TOO_SHORT = "MaxAgeTooShort"
    MAX_AGE_WITHOUT_RESERVE = "MaxAgeWithoutReserve"


@dataclass(frozen=True, slots=True)
class Finding:
    """One problem in the configuration of a RotationPolicy or a NodePool.

    ``message`` gives the values that cause the problem, and says what to change.
    """

    severity: Severity
    code: str
    message: str
    field: str = ""
    """The path of the field at fault, such as ``spec.minRotationChances``. Empty if there are several."""


def fatal(code: Code | ObjectCode, message: str, field: str = "") -> Finding:
    """Return a fatal finding, which is a configuration problem that prevents rotations from starting."""
    return Finding("fatal", code.value, message, field)


def warning(code: Code | ObjectCode, message: str, field: str = "") -> Finding:
    """Return a warning, which is a configuration problem that does not prevent rotations from starting."""
    return Finding("warning", code.value, message, field)


_ORDER: Final = {code.value: place for place, code in enumerate(Code)}


def finding_sort_key(finding: Finding) -> int:
    """Return the position of a configuration problem's code in the :class:`Code` enum, for sorting.

    The enum lists the problems that prevent rotation before the warnings.
    """
    return _ORDER[finding.code]
