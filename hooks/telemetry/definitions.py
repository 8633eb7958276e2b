"""The name, type, labels and help text of every metric that ``/metrics`` exports.

Tests check the documentation, the alert rules and the dashboard against these definitions. The
other modules of this package provide the values.
"""

from __future__ import annotations

from typing import Final, NamedTuple


class Metric(NamedTuple):
    """The name, type, label names and help text of one Prometheus metric.

    ``kind`` is the type: ``gauge``, ``counter`` or ``histogram``.
    """

    name: str
    kind: str
    labels: tuple[str, ...]
    help_text: str


def _gauge(name: str, meaning: str) -> Metric:
    return Metric(f"noderotation_{name}", "gauge", ("nodepool",), meaning)


CANDIDATES: Final = _gauge("candidates", "NodeClaims that are due and may be rotated.")
IN_PROGRESS: Final = _gauge("in_progress", "How many rotations are in flight.")
WINDOW_ACTIVE: Final = _gauge("window_active", "1 while a maintenance window is open.")
CONFLICT: Final = _gauge(
    "policy_conflict", "1 while policies tie, or the governing one is invalid."
)
FREEZE_UNTIL: Final = _gauge(
    "freeze_until_timestamp", "Until when a freeze holds (0: none; +Inf: it is unreadable)."
)
AGE_THRESHOLD: Final = _gauge("age_threshold_seconds", "A: the age at which nodes come due.")
CHANCES: Final = _gauge("rotation_chances", "G: windows that each node is sure to get.")
CAPACITY: Final = _gauge("throughput_capacity", "C: rotations that fit into one window.")
ROTATION_TIME_ESTIMATE: Final = _gauge(
    "t_rot_estimate_seconds", "What one rotation is expected to take."
)
ROTATION_TIME_BOUND: Final = _gauge("t_rot_bound_seconds", "What one rotation may take at most.")
WINDOW_PERIOD: Final = _gauge("window_period_seconds", "P: longest time from opening to opening.")
SHORT_LEAD: Final = _gauge("short_lead_nodes", "NodeClaims whose own expireAfter is too short.")
DRAIN_STUCK: Final = _gauge("drain_stuck", "1 while a drain takes longer than it ever should.")
RETRY_COUNT: Final = _gauge("retry_count", "Most failed attempts of any NodeClaim there is.")
NEXT_WINDOW: Final = _gauge("next_window_timestamp", "When a window opens next (0: never).")
DEADLINE_SLACK: Final = _gauge(
    "deadline_slack_seconds", "Time left until the nearest deadline (negative: it is over)."
)
HALTED: Final = _gauge(
    "halted", "1 while the NodePool is halted because rotations failed verification."
)
VERIFYING: Final = _gauge(
    "verifying", "Finished rotations whose workloads have not been verified yet."
)
VERIFICATIONS_OVERDUE: Final = _gauge(
    "verifications_overdue", "Verifications that have outlasted recoveryTimeout and canarySoak."
)
CANARY: Final = _gauge(
    "canary_active", "1 while a rotation onto an unproven revision runs or is being verified."
)
DRIFT_LOOP: Final = _gauge(
    "drift_loop", "1 while the NodePool's new nodes are known to be Drifted from their creation."
)
HEALTH_UNKNOWN: Final = _gauge(
    "health_unknown", "1 while a rotation waits because a workload's health cannot be determined."
)
HALT_INFO: Final = Metric(
    "noderotation_halt_info",
    "gauge",
    ("nodepool", "workloads", "new_image", "last_good_image", "first_deadline"),
    "1, with the details of the halt in the labels. Absent unless the NodePool is halted.",
)
REASON: Final = Metric(
    "noderotation_reason",
    "gauge",
    ("nodepool", "reason"),
    "1 for the reason of what the last pass did, or did not do.",
)
COMPLETED: Final = Metric(
    "noderotation_completed_total",
    "counter",
    ("nodepool", "outcome"),
    "Rotations and attempts that ended, by outcome: success, failure or expired.",
)
FALLBACKS: Final = Metric(
    "noderotation_forceful_fallback_total",
    "counter",
    ("nodepool",),
    "Nodes deleted without a successor, because a surge could no longer be in time.",
)
FAILED_VERIFICATIONS: Final = Metric(
    "noderotation_verification_failed_total",
    "counter",
    ("nodepool",),
    "Completed rotations whose workloads did not recover, or whose successor turned NotReady.",
)
LAST_CHANCE_DRAINS: Final = Metric(
    "noderotation_last_chance_total",
    "counter",
    ("nodepool",),
    "Nodes that were drained on their last chance, although the drain could harm a Pod.",
)
DURATION: Final = Metric(
    "noderotation_duration_seconds",
    "histogram",
    ("nodepool", "phase"),
    "What the phases of completed rotations took: surge_wait, drain.",
)
HOOK_DURATION: Final = Metric(
    "noderotation_hook_duration_seconds",
    "histogram",
    ("hook", "status"),
    "From the arrival of a hook's request to its answer, by HTTP status.",
)
HOOK_BYTES: Final = Metric(
    "noderotation_hook_request_bytes", "histogram", ("hook",), "Size of a hook's requests."
)
API_CALLS: Final = Metric(
    "noderotation_api_calls_total",
    "counter",
    ("verb", "resource", "result"),
    "Calls to the API server: ok, notFound, conflict, alreadyExists, refused, unavailable, ...",
)
EVICTIONS: Final = Metric(
    "gracefuldrain_evictions_total",
    "counter",
    ("decision", "reason"),
    "Answers to evictions: allow or deny, and why.",
)
ROLLOUTS: Final = Metric(
    "gracefuldrain_rollouts_total",
    "counter",
    ("outcome",),
    "Tracked rollouts that ended, by outcome: completed, timeout, or why they were given up.",
)
ROLLOUT_DURATION: Final = Metric(
    "gracefuldrain_rollout_duration_seconds",
    "histogram",
    (),
    "From the eviction that began it to the end of a completed rollout.",
)
CERTIFICATE_NOT_AFTER: Final = Metric(
    "gracefuldrain_certificate_not_after_timestamp",
    "gauge",
    (),
    "When the certificate ends that the webhook shows.",
)

POOL_GAUGES: Final = (
    CANDIDATES,
    IN_PROGRESS,
    WINDOW_ACTIVE,
    CONFLICT,
    FREEZE_UNTIL,
    AGE_THRESHOLD,
    CHANCES,
    CAPACITY,
    ROTATION_TIME_ESTIMATE,
    ROTATION_TIME_BOUND,
    WINDOW_PERIOD,
    SHORT_LEAD,
    DRAIN_STUCK,
    RETRY_COUNT,
    NEXT_WINDOW,
    DEADLINE_SLACK,
    HALTED,
    VERIFYING,
    VERIFICATIONS_OVERDUE,
    CANARY,
    DRIFT_LOOP,
    HEALTH_UNKNOWN,
)
"""The gauges that are recomputed in every sync of a NodePool."""
HOOK_SERVER_METRICS: Final = (
    *POOL_GAUGES,
    HALT_INFO,
    REASON,
    COMPLETED,
    FALLBACKS,
    FAILED_VERIFICATIONS,
    LAST_CHANCE_DRAINS,
    DURATION,
    HOOK_DURATION,
    HOOK_BYTES,
    API_CALLS,
    ROLLOUTS,
    ROLLOUT_DURATION,
)
"""All metrics that the hook server exports."""
EVICTION_SERVER_METRICS: Final = (EVICTIONS, CERTIFICATE_NOT_AFTER)
"""The metrics that the eviction webhook exports in addition to its request and API call metrics."""
