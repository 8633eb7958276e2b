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


_pool_gauges: Final[list[Metric]] = []


def _gauge(name: str, meaning: str) -> Metric:
    """Define a gauge with one series for each NodePool, and add it to :data:`POOL_GAUGES`."""
    metric = Metric(f"noderotation_{name}", "gauge", ("nodepool",), meaning)
    _pool_gauges.append(metric)
    return metric


CANDIDATES: Final = _gauge(
    "candidates", "Number of NodeClaims that need to be rotated and are not being skipped."
)
IN_PROGRESS: Final = _gauge(
    "in_progress", "Number of rotations that are in progress in the NodePool."
)
WINDOW_ACTIVE: Final = _gauge("window_active", "1 while a maintenance window is open, otherwise 0.")
CONFLICT: Final = _gauge(
    "policy_conflict",
    "1 while several RotationPolicies conflict over the NodePool, or its policy is invalid.",
)
FREEZE_UNTIL: Final = _gauge(
    "freeze_until_timestamp",
    "Unix time at which the NodePool's freeze ends (0 if not frozen, +Inf if the time is invalid).",
)
AGE_THRESHOLD: Final = _gauge(
    "age_threshold_seconds", "Age at which a node becomes due for rotation."
)
MAX_AGE: Final = _gauge(
    "max_age_seconds", "The policy's maxAge (0 if it is unset, or if nodes expire by that age)."
)
CHANCES: Final = _gauge(
    "rotation_chances",
    "Guaranteed number of maintenance windows in which a node can be rotated before it expires.",
)
CAPACITY: Final = _gauge(
    "throughput_capacity", "Number of rotations that can start in one maintenance window."
)
ROTATION_TIME_ESTIMATE: Final = _gauge(
    "t_rot_estimate_seconds", "Expected duration of one rotation."
)
ROTATION_TIME_BOUND: Final = _gauge(
    "t_rot_bound_seconds", "Longest time that one rotation may take."
)
WINDOW_PERIOD: Final = _gauge(
    "window_period_seconds",
    "Longest time from the start of one maintenance window to the start of the next.",
)
SHORT_LEAD: Final = _gauge(
    "short_lead_nodes",
    "Number of NodeClaims that expire too soon to be guaranteed enough maintenance windows.",
)
DRAIN_STUCK: Final = _gauge(
    "drain_stuck",
    "1 while a node's drain is taking too long, otherwise 0.",
)
RETRY_COUNT: Final = _gauge(
    "retry_count",
    "Highest number of failed rotation attempts among the NodePool's current NodeClaims.",
)
NEXT_WINDOW: Final = _gauge(
    "next_window_timestamp",
    "Unix time at which the next maintenance window opens, or 0 if none will open.",
)
DEADLINE_SLACK: Final = _gauge(
    "deadline_slack_seconds",
    "Time until the next NodeClaim of the NodePool expires (negative if that time has passed).",
)
HALTED: Final = _gauge(
    "halted",
    "1 while rotations are stopped, because new nodes or their Pods have failed.",
)
VERIFYING: Final = _gauge(
    "verifying",
    "Number of finished rotations whose moved workloads have not been verified as recovered yet.",
)
VERIFICATIONS_OVERDUE: Final = _gauge(
    "verifications_overdue",
    "Number of rotations that have waited too long for confirmation that the evicted workloads recovered.",
)
WAITING_DRAINS: Final = _gauge(
    "waiting_drains",
    "Number of rotations that only wait, for blocked Pods or for the old instance to shut down.",
)
CANARY: Final = _gauge(
    "canary_active",
    "1 while a single rotation is testing a new node image or NodePool template.",
)
DRIFT_LOOP: Final = _gauge(
    "drift_loop",
    "1 after noderotation has found that Karpenter marks new nodes as Drifted right after creation.",
)
ROTATE_AHEAD_NODES: Final = _gauge(
    "rotate_ahead_nodes",
    "Number of NodeClaims that noderotation plans to rotate before they are due.",
)
HEALTH_UNKNOWN: Final = _gauge(
    "health_unknown", "1 while a rotation waits because a workload's health cannot be determined."
)
CLOSED_NODES: Final = _gauge(
    "closed_nodes",
    "Number of Nodes that are closed to new Pods for their Jobs, a move or a halt.",
)
OLDEST_NODE_AGE: Final = _gauge(
    "oldest_node_age_seconds",
    "Age of the NodePool's oldest NodeClaim, even if it is being deleted (0 if there is none).",
)
SOAKING_MOVES: Final = _gauge(
    "soaking_moves", "Number of old nodes that are kept although all their Pods have moved."
)
MOVE_NOT_PERMITTED: Final = _gauge(
    "move_not_permitted", "1 while MoveFirst lacks the permission to evict Pods or taint Nodes."
)
UNPROTECTED: Final = _gauge(
    "unprotected", "1 while the NodePool lacks disruption budgets that its policy relies on."
)
HANDING_BACK: Final = _gauge(
    "drift_handing_back",
    "1 while Drifted nodes are left to Karpenter, because no rotation could start by their deadline.",
)
LONG_HOLD: Final = _gauge(
    "long_hold", "1 while a hold has lasted for a whole maintenance window, or for a day."
)
HALT_URGENT: Final = _gauge(
    "halt_urgent",
    "1 while the NodePool is halted, and its image or template has not been corrected.",
)
HALT_INFO: Final = Metric(
    "noderotation_halt_info",
    "gauge",
    ("nodepool", "workloads", "new_image", "last_good_image", "first_deadline"),
    "1 while the NodePool is halted, with the details in the labels, and absent otherwise.",
)
RETURN_INFO: Final = Metric(
    "noderotation_return_info",
    "gauge",
    ("nodepool", "node", "returned_at", "expires_at", "cause"),
    "1 for each node whose move went back, until the node is deleted or the cause is gone.",
)
FAILED_WORKLOAD: Final = Metric(
    "noderotation_failed_workload_urgent",
    "gauge",
    ("nodepool", "node", "returned_at", "workload_namespace", "workload", "urgency", "incident"),
    "For each workload that has failed in a move or a drain, 1 if it needs a person at once, otherwise 0.",
)
PRESENT: Final = Metric(
    "noderotation_present_timestamp",
    "gauge",
    ("nodepool", "workloads", "stopped_by", "next_step"),
    "While a halt or a failed workload pages, when the sentences in the labels were last true.",
)
REASON: Final = Metric(
    "noderotation_reason",
    "gauge",
    ("nodepool", "reason"),
    "Always 1. The reason label says what the NodePool's last sync did, or why it did nothing.",
)
COMPLETED: Final = Metric(
    "noderotation_completed_total",
    "counter",
    ("nodepool", "outcome"),
    "Number of rotation attempts that have ended, by outcome: success, failure or expired.",
)
RETURNS: Final = Metric(
    "noderotation_returns_total",
    "counter",
    ("nodepool",),
    "Number of moves that went back. Each also counts as a failed attempt.",
)
FALLBACKS: Final = Metric(
    "noderotation_forceful_fallback_total",
    "counter",
    ("nodepool",),
    "Number of nodes deleted without a successor because they were about to expire.",
)
FAILED_VERIFICATIONS: Final = Metric(
    "noderotation_verification_failed_total",
    "counter",
    ("nodepool",),
    "Number of times that the trial has found new nodes faulty, for example because Pods fail only there.",
)
WINDOWS_MISSED: Final = Metric(
    "noderotation_windows_missed_total",
    "counter",
    ("nodepool", "last"),
    "Number of times that a maintenance window closed while a due node had not been rotated.",
)
LAST_CHANCE_DRAINS: Final = Metric(
    "noderotation_last_chance_total",
    "counter",
    ("nodepool",),
    "Number of nodes drained despite a risk to a Pod, because they would otherwise have expired.",
)
PRE_PULLS: Final = Metric(
    "noderotation_pre_pull_total",
    "counter",
    ("nodepool", "outcome"),
    "Number of attempts to pull images before a drain, by outcome: success, failure or unavailable.",
)
DURATION: Final = Metric(
    "noderotation_duration_seconds",
    "histogram",
    ("nodepool", "phase"),
    "Time that completed rotations spent waiting for the new node (surge_wait) and draining (drain).",
)
HOOK_DURATION: Final = Metric(
    "noderotation_hook_duration_seconds",
    "histogram",
    ("hook", "status"),
    "Time that the server took to respond to a hook request, by hook and HTTP status.",
)
HOOK_BYTES: Final = Metric(
    "noderotation_hook_request_bytes",
    "histogram",
    ("hook",),
    "Size of the hook requests that the server received.",
)
API_CALLS: Final = Metric(
    "noderotation_api_calls_total",
    "counter",
    ("verb", "resource", "result"),
    "Number of calls to the Kubernetes API server, by verb, resource and result.",
)
NOTIFICATIONS: Final = Metric(
    "noderotation_notifications_total",
    "counter",
    ("result",),
    "Number of notifications that were sent or have failed, counted once for each receiver.",
)
EVICTIONS: Final = Metric(
    "gracefuldrain_evictions_total",
    "counter",
    ("decision", "reason"),
    "Number of eviction requests that the webhook allowed or denied, by decision and reason.",
)
ROLLOUTS: Final = Metric(
    "gracefuldrain_rollouts_total",
    "counter",
    ("outcome",),
    "Number of Deployment rollouts that the graceful drain waited for, by how they ended.",
)
ROLLOUT_DURATION: Final = Metric(
    "gracefuldrain_rollout_duration_seconds",
    "histogram",
    (),
    "Time from the first denied eviction until the Deployment's rollout completed.",
)
CERTIFICATE_NOT_AFTER: Final = Metric(
    "gracefuldrain_certificate_not_after_timestamp",
    "gauge",
    (),
    "Unix time at which the eviction webhook's TLS certificate expires.",
)

POOL_GAUGES: Final = tuple(_pool_gauges)
"""The gauges that are recomputed in every sync of a NodePool."""
HOOK_SERVER_METRICS: Final = (
    *POOL_GAUGES,
    HALT_INFO,
    RETURN_INFO,
    FAILED_WORKLOAD,
    PRESENT,
    REASON,
    COMPLETED,
    RETURNS,
    FALLBACKS,
    FAILED_VERIFICATIONS,
    LAST_CHANCE_DRAINS,
    WINDOWS_MISSED,
    PRE_PULLS,
    DURATION,
    HOOK_DURATION,
    HOOK_BYTES,
    API_CALLS,
    NOTIFICATIONS,
    ROLLOUTS,
    ROLLOUT_DURATION,
)
"""All metrics that the hook server exports."""
EVICTION_SERVER_METRICS: Final = (EVICTIONS, CERTIFICATE_NOT_AFTER)
"""The metrics that the eviction webhook exports in addition to its request and API call metrics."""
