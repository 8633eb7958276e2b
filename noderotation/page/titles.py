"""The short headings under which the page lists findings."""

from typing import Final

from hooks.rotation.model.codes import Code, ObjectCode
from hooks.rotation.model.reasons import Reason
from noderotation.forecast.model.comparison import pod_risks
from noderotation.forecast.model.plan.obstacles import DRAIN_FORCED, SINGLE_REPLICA

TITLES: Final[dict[str, str]] = {
    ObjectCode.POLICY_INVALID: "A RotationPolicy is invalid",
    ObjectCode.POLICY_CONFLICT: "Several RotationPolicies select the same NodePool",
    ObjectCode.POLICY_UNUSED: "A RotationPolicy selects no NodePool",
    ObjectCode.NODEPOOL_INVALID: "A NodePool is invalid",
    ObjectCode.UNKNOWN_FIELD: "A NodePool has an unknown field",
    ObjectCode.STATIC_NODEPOOL: "A NodePool with a fixed size cannot get the new node first",
    ObjectCode.BUILT_IN_NODEPOOL: "AWS does not support changes to a built-in NodePool",
    ObjectCode.DRIFT_OUTSIDE_WINDOWS: "Karpenter can replace drifted nodes outside the windows",
    ObjectCode.KARPENTER_REPLACES_DRIFTED: "Karpenter replaces Drifted nodes outside the windows",
    ObjectCode.DRIFTED_NODES_STAY: "A disruption budget keeps Drifted nodes running",
    ObjectCode.DISRUPTION_BUDGET_INVALID: "A NodePool disruption budget is invalid",
    ObjectCode.NODES_OPT_OUT: "The NodePool's template protects every node from rotation",
    ObjectCode.MIN_VALUES_CONFLICT: "The NodePool's minValues conflicts with the RotationPolicy",
    ObjectCode.RECREATE_UNNEEDED: "Recreate drains first in a NodePool that could surge",
    ObjectCode.SETTING_IGNORED: "A setting of the RotationPolicy has no effect",
    ObjectCode.CAPACITY_TYPE_KEPT: "On-demand nodes never return to spot",
    ObjectCode.NODEPOOL_KEPT: "Pods never return to the preferred NodePool",
    ObjectCode.NO_SUCCESSOR_NODEPOOL: "surge.successorNodePools selects no usable NodePool",
    Code.NO_WINDOWS: "The maintenance windows never open",
    Code.K_BELOW_ONE: "minRotationChances is less than 1",
    Code.A_NON_POSITIVE: "expireAfter is too short for the maintenance windows",
    Code.OVERRIDE_NON_POSITIVE: "ageThreshold is not positive",
    Code.OVERRIDE_G_BELOW_ONE: "ageThreshold leaves no complete window before a node expires",
    Code.K_BELOW_TWO: "A node is guaranteed only one maintenance window",
    Code.A_VERY_AGGRESSIVE: "Nodes are rotated very young",
    Code.TGP_UNSET: "The NodePool sets no terminationGracePeriod",
    Code.HARD_CAP_EXCEEDED: "Nodes can live longer than the maximum node lifetime",
    Code.RETRY_BACKOFF_SHORT: "surge.retryBackoff is too short",
    Code.DRAIN_ESTIMATE_ABOVE_TGP: "surge.drainEstimate exceeds terminationGracePeriod",
    Code.PROVISIONING_ESTIMATE_ABOVE_READY_TIMEOUT: "surge.provisioningEstimate exceeds the timeout",
    Code.PRE_PULL_INEFFECTIVE: "The pre-pull cannot take effect",
    Code.THROUGHPUT_BELOW_ARRIVAL: "Nodes become due faster than the windows can rotate them",
    Code.THROUGHPUT_BURST_SHORTFALL: "The windows cannot fit many nodes of the same age",
    Code.ROTATION_SPANS_NEXT_WINDOW: "A rotation can last into the next maintenance window",
    Code.TOO_FEW_WINDOWS: "Nodes have fewer windows than minRotationChances",
    Code.EXCLUSION_OUTLASTS_NODES: "Nodes will expire during an exclusion",
    Code.OVERRIDE_G_BELOW_K: "ageThreshold leaves fewer windows than minRotationChances",
    Code.ZONE_NOT_REPLICATED: "The new node can be in another zone",
    Code.NO_HEADROOM: "The NodePool's spec.limits do not allow an additional node",
    Code.EXCLUSION_SHORTENS_LEAD: "An exclusion leaves nodes fewer maintenance windows",
    Code.SHORT_LEAD: "A node's expireAfter is too short for the maintenance windows",
    Code.MAX_AGE_TOO_SHORT: "maxAge is too short for the maintenance windows",
    Code.MAX_AGE_WITHOUT_RESERVE: "maxAge leaves no reserve before expireAfter",
    ObjectCode.MAX_AGE_EXCEEDED: "Nodes become older than maxAge",
    **{reason: reason.traits.title for reason in Reason if reason.traits.title},
    SINGLE_REPLICA: "A Deployment has only one replica",
    pod_risks.GRACE_PERIOD_TOO_LONG: "A Pod needs longer to shut down than its node allows",
    DRAIN_FORCED: "Pods will block a drain until Karpenter deletes them by force",
}
"""The headings of the causes whose own description is missing, long, or differs between NodePools."""
