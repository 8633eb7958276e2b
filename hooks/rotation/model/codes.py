"""What a finding is, and which ones there are. People filter by the codes, so they never change.

Owns the vocabulary, for every module that finds something. Leaves which checks apply when to
:mod:`hooks.rotation.policy.findings`.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import Final, Literal, TypeAlias

Severity: TypeAlias = Literal["fatal", "warning"]


class ObjectCode(StrEnum):
    """What is wrong with a policy or a NodePool as such. None of these is told by an Event."""

    POLICY_INVALID = "PolicyInvalid"
    POLICY_CONFLICT = "PolicyConflict"
    POLICY_UNUSED = "PolicyUnused"
    NODEPOOL_INVALID = "NodePoolInvalid"
    UNKNOWN_FIELD = "UnknownField"
    STATIC_NODEPOOL = "StaticNodePool"
    BUILT_IN_NODEPOOL = "BuiltInNodePool"
    DRIFT_OUTSIDE_WINDOWS = "DriftOutsideWindows"
    NODES_OPT_OUT = "NodesOptOut"
    MIN_VALUES_CONFLICT = "MinValuesConflict"


class Code(StrEnum):
    """What a policy means for a NodePool, the fatal ones first, in the order of telling.

    Each warning is the reason of an Event, too.
    """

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
    THROUGHPUT_BELOW_ARRIVAL = "ThroughputBelowArrival"
    THROUGHPUT_BURST_SHORTFALL = "ThroughputBurstShortfall"
    ROTATION_SPANS_NEXT_WINDOW = "RotationSpansNextWindow"
    OVERRIDE_G_BELOW_K = "OverrideGBelowK"
    ZONE_NOT_REPLICATED = "ZoneNotReplicated"
    NO_HEADROOM = "NoHeadroom"
    EXCLUSION_SHORTENS_LEAD = "ExclusionShortensLead"
    SHORT_LEAD = "ShortLead"


@dataclass(frozen=True, slots=True)
class Finding:
    """One thing that is wrong with the settings, with its figures and what to change."""

    severity: Severity
    code: str
    message: str
    field: str = ""
    """Path of the field that it is about, as ``spec.minRotationChances``; empty for several."""


def fatal(code: Code | ObjectCode, message: str, field: str = "") -> Finding:
    """A finding that blocks every start."""
    return Finding("fatal", code.value, message, field)


def warning(code: Code | ObjectCode, message: str, field: str = "") -> Finding:
    """A finding that blocks nothing."""
    return Finding("warning", code.value, message, field)


_ORDER: Final = {code.value: place for place, code in enumerate(Code)}


def place(finding: Finding) -> int:
    """What findings are sorted by."""
    return _ORDER[finding.code]
