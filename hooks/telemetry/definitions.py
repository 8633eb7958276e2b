"""The name, type, labels and help text of every metric that ``/metrics`` exports.

Tests check the documentation, the alert rules and the dashboard against these definitions. The
other modules of this package provide the values.
"""

from typing import Final, NamedTuple


class Metric(NamedTuple):
    """The name, type, label names and help text of one Prometheus metric.

    ``kind`` is the type: ``gauge``, ``counter`` or ``histogram``.
    """

    name: str
    kind: str
    labels: tuple[str, ...]
    help_text: str


_defined: Final[list[Metric]] = []


def _define(name: str, kind: str, labels: tuple[str, ...], help_text: str) -> Metric:
    """Return the metric, and add it to the list of its server."""
    _defined.append(Metric(name, kind, labels, help_text))
    return _defined[-1]


def _gauge(name: str, help_text: str) -> Metric:
    """Define a gauge with one series for each NodePool."""
    return _define(f"noderotation_{name}", "gauge", ("nodepool",), help_text)


POOL_GAUGES: Final = {
    "candidates": _gauge(
        "candidates", "Number of NodeClaims that need to be rotated and are not being skipped."
    ),
    "in_progress": _gauge(
        "in_progress", "Number of rotations that are in progress in the NodePool."
    ),
    "window_active": _gauge("window_active", "1 while a maintenance window is open, otherwise 0."),
    "conflict": _gauge(
        "policy_conflict",
        "1 while several RotationPolicies conflict over the NodePool, or its policy is invalid.",
    ),
    "freeze_until": _gauge(
        "freeze_until_timestamp",
        "Unix time at which the NodePool's freeze ends (0 if not frozen, +Inf if the time is invalid).",
    ),
    "age_threshold": _gauge(
        "age_threshold_seconds", "Age at which a node becomes due for rotation."
    ),
    "max_age": _gauge(
        "max_age_seconds", "The policy's maxAge (0 if it is unset, or if nodes expire by that age)."
    ),
    "chances": _gauge(
        "rotation_chances",
        "Guaranteed number of maintenance windows in which a node can be rotated before it expires.",
    ),
    "capacity": _gauge(
        "throughput_capacity", "Number of rotations that can start in one maintenance window."
    ),
    "expected_rotation_time": _gauge(
        "t_rot_estimate_seconds", "Expected duration of one rotation."
    ),
    "max_rotation_time": _gauge("t_rot_bound_seconds", "Longest time that one rotation may take."),
    "period": _gauge(
        "window_period_seconds",
        "Longest time from the start of one maintenance window to the start of the next.",
    ),
    "short_lead": _gauge(
        "short_lead_nodes",
        "Number of NodeClaims that expire too soon to be guaranteed enough maintenance windows.",
    ),
    "drain_stuck": _gauge("drain_stuck", "1 while a node's drain is taking too long, otherwise 0."),
    "retry_count": _gauge(
        "retry_count",
        "Highest number of failed rotation attempts among the NodePool's current NodeClaims.",
    ),
    "next_window": _gauge(
        "next_window_timestamp",
        "Unix time at which the next maintenance window opens, or 0 if none will open.",
    ),
    "slack": _gauge(
        "deadline_slack_seconds",
        "Time until the next NodeClaim of the NodePool expires (negative if that time has passed).",
    ),
    "halt": _gauge(
        "halted", "1 while rotations are stopped, because new nodes or their Pods have failed."
    ),
    "verifying": _gauge(
        "verifying",
        "Number of finished rotations whose moved workloads have not been verified as recovered yet.",
    ),
    "verifications_overdue": _gauge(
        "verifications_overdue",
        "Number of rotations that have waited too long for confirmation that the"
        " evicted workloads recovered.",
    ),
    "waiting_drains": _gauge(
        "waiting_drains",
        "Number of rotations that only wait, for blocked Pods or for the old instance to shut down.",
    ),
    "canary": _gauge(
        "canary_active",
        "1 while a single rotation is testing a new node image or NodePool template.",
    ),
    "drift_loop": _gauge(
        "drift_loop",
        "1 after noderotation has found that Karpenter marks new nodes as Drifted right after creation.",
    ),
    "ahead": _gauge(
        "rotate_ahead_nodes",
        "Number of NodeClaims that noderotation plans to rotate before they are due.",
    ),
    "health_unknown": _gauge(
        "health_unknown",
        "1 while a rotation waits because a workload's health cannot be determined.",
    ),
    "closed_nodes": _gauge(
        "closed_nodes",
        "Number of Nodes that are closed to new Pods for their Jobs, a move or a halt.",
    ),
    "oldest_age": _gauge(
        "oldest_node_age_seconds",
        "Age of the NodePool's oldest NodeClaim, even if it is being deleted (0 if there is none).",
    ),
    "soaking_moves": _gauge(
        "soaking_moves", "Number of old nodes that are kept although all their Pods have moved."
    ),
    "move_not_permitted": _gauge(
        "move_not_permitted", "1 while MoveFirst lacks the permission to evict Pods or taint Nodes."
    ),
    "unprotected": _gauge(
        "unprotected", "1 while the NodePool lacks disruption budgets that its policy relies on."
    ),
    "handing_back": _gauge(
        "drift_handing_back",
        "1 while Drifted nodes are left to Karpenter, because no rotation could start by their deadline.",
    ),
    "long_hold": _gauge(
        "long_hold", "1 while a hold has lasted for a whole maintenance window, or for a day."
    ),
    "halt_urgent": _gauge(
        "halt_urgent",
        "1 while the NodePool is halted, and its image or template has not been corrected.",
    ),
}
"""The gauges that every sync of a NodePool computes, by the field of ``PoolGauges`` with their value."""
HALT_INFO: Final = _define(
    "noderotation_halt_info",
    "gauge",
    ("nodepool", "workloads", "new_image", "last_good_image", "first_deadline"),
    "1 while the NodePool is halted, with the details in the labels, and absent otherwise.",
)
RETURN_INFO: Final = _define(
    "noderotation_return_info",
    "gauge",
    ("nodepool", "node", "returned_at", "expires_at", "cause"),
    "1 for each node whose move went back, until the node is deleted or the cause is gone.",
)
FAILED_WORKLOAD: Final = _define(
    "noderotation_failed_workload_urgent",
    "gauge",
    ("nodepool", "node", "returned_at", "workload_namespace", "workload", "urgency", "incident"),
    "For each workload that has failed in a move or a drain, 1 if it needs a person at once, otherwise 0.",
)
PRESENT: Final = _define(
    "noderotation_present_timestamp",
    "gauge",
    ("nodepool", "workloads", "stopped_by", "next_step"),
    "While a halt or a failed workload pages, when the sentences in the labels were last true.",
)
REASON: Final = _define(
    "noderotation_reason",
    "gauge",
    ("nodepool", "reason"),
    "Always 1. The reason label says what the NodePool's last sync did, or why it did nothing.",
)
COMPLETED: Final = _define(
    "noderotation_completed_total",
    "counter",
    ("nodepool", "outcome"),
    "Number of rotation attempts that have ended, by outcome: success, failure or expired.",
)
RETURNS: Final = _define(
    "noderotation_returns_total",
    "counter",
    ("nodepool",),
    "Number of moves that went back. Each also counts as a failed attempt.",
)
FALLBACKS: Final = _define(
    "noderotation_forceful_fallback_total",
    "counter",
    ("nodepool",),
    "Number of nodes deleted without a successor because they were about to expire.",
)
FAILED_VERIFICATIONS: Final = _define(
    "noderotation_verification_failed_total",
    "counter",
    ("nodepool",),
    "Number of times that the trial has found new nodes faulty, for example because Pods fail only there.",
)
LAST_CHANCE_DRAINS: Final = _define(
    "noderotation_last_chance_total",
    "counter",
    ("nodepool",),
    "Number of nodes drained despite a risk to a Pod, because they would otherwise have expired.",
)
WINDOWS_MISSED: Final = _define(
    "noderotation_windows_missed_total",
    "counter",
    ("nodepool", "last"),
    "Number of times that a maintenance window closed while a due node had not been rotated.",
)
PRE_PULLS: Final = _define(
    "noderotation_pre_pull_total",
    "counter",
    ("nodepool", "outcome"),
    "Number of attempts to pull images before a drain, by outcome: success, failure or unavailable.",
)
DURATION: Final = _define(
    "noderotation_duration_seconds",
    "histogram",
    ("nodepool", "phase"),
    "Time that completed rotations spent waiting for the new node (surge_wait) and draining (drain).",
)
HOOK_DURATION: Final = _define(
    "noderotation_hook_duration_seconds",
    "histogram",
    ("hook", "status"),
    "Time that the server took to respond to a hook request, by hook and HTTP status.",
)
HOOK_BYTES: Final = _define(
    "noderotation_hook_request_bytes",
    "histogram",
    ("hook",),
    "Size of the hook requests that the server received.",
)
API_CALLS: Final = _define(
    "noderotation_api_calls_total",
    "counter",
    ("verb", "resource", "result"),
    "Number of calls to the Kubernetes API server, by verb, resource and result.",
)
NOTIFICATIONS: Final = _define(
    "noderotation_notifications_total",
    "counter",
    ("result",),
    "Number of notifications that were sent or have failed, counted once for each receiver.",
)
EVICTIONS: Final = _define(
    "gracefuldrain_evictions_total",
    "counter",
    ("decision", "reason"),
    "Number of eviction requests that the webhook allowed or denied, by decision and reason.",
)
ROLLOUTS: Final = _define(
    "gracefuldrain_rollouts_total",
    "counter",
    ("outcome",),
    "Number of Deployment rollouts that the graceful drain waited for, by how they ended.",
)
ROLLOUT_DURATION: Final = _define(
    "gracefuldrain_rollout_duration_seconds",
    "histogram",
    (),
    "Time from the first denied eviction until the Deployment's rollout completed.",
)
CERTIFICATE_NOT_AFTER: Final = _define(
    "gracefuldrain_certificate_not_after_timestamp",
    "gauge",
    (),
    "Unix time at which the eviction webhook's TLS certificate expires.",
)

EVICTION_SERVER_METRICS: Final = (EVICTIONS, CERTIFICATE_NOT_AFTER)
"""The metrics that the eviction webhook exports in addition to its request and API call metrics."""
HOOK_SERVER_METRICS: Final = tuple(each for each in _defined if each not in EVICTION_SERVER_METRICS)
"""All metrics that the hook server exports."""
