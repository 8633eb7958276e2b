"""Finds settings in a RotationPolicy manifest that are valid, but have no effect.

The parsed policy does not show them, because it cannot tell a default from what the user has written.
"""

from collections.abc import Iterator
from functools import partial

from hooks.protocol.ownership import dict_at
from hooks.protocol.policy_formats import NO_DEADLINE
from hooks.rotation.model.codes import Finding, ObjectCode, warning
from noderotation.inputs.documents import Json


def ignored_settings(policy: Json) -> Iterator[Finding]:
    """Yield a warning for each section of the policy's ``spec`` that has no effect as it is written."""
    ignored = partial(warning, ObjectCode.SETTING_IGNORED)
    spec = dict_at(policy, "spec")
    if spec.get("jobs", {}) is None:
        yield ignored(
            "spec.jobs has no value (null). The API server drops the field, so no node is closed "
            "ahead of its window. To close nodes an hour ahead, write `jobs: {}`. To turn off the wait "
            "for Jobs, write `jobs: {enabled: false}`.",
            "spec.jobs",
        )
    if dict_at(spec, "surge").get("successorNodePools", {}) is None:
        yield ignored(
            "spec.surge.successorNodePools has no value (null). The API server drops the field, so "
            "each node's own NodePool is asked first. To let Karpenter choose among all NodePools, write "
            "`successorNodePools: {}`.",
            "spec.surge.successorNodePools",
        )
    drift = dict_at(spec, "drift")
    is_off = (
        drift.items()
        <= {"soak": "0s", "deadline": NO_DEADLINE, "repairOutsideWindows": False}.items()
    )
    if spec.get("rotateDrifted") is False and not is_off:
        yield ignored(
            "spec.drift has no effect, because noderotation does not rotate Drifted nodes under this "
            "policy. Remove rotateDrifted: false, or remove spec.drift.",
            "spec.drift",
        )
    safety = dict_at(spec, "safety")
    if safety.get("detachPods") is True and spec.get("strategy") in ("Surge", "Recreate"):
        yield ignored(
            "spec.safety.detachPods unblocks no node, because only the default strategy, MoveFirst, detaches"
            " a healthy Pod. Remove strategy, or remove the field.",
            "spec.safety.detachPods",
        )
    if safety.get("workloadChecks") == "Warn":
        yield ignored(
            "spec.safety.workloadChecks: Warn has no effect, because the workload checks are always"
            " enforced. Remove the field.",
            "spec.safety.workloadChecks",
        )
    pre_pull = dict_at(spec, "prePull")
    fields = [key for key in ("timeout", "failurePolicy", "imagePullSecrets") if key in pre_pull]
    if fields and pre_pull.get("enabled") is None:
        yield ignored(
            f"spec.prePull sets {' and '.join(fields)}, but not enabled, so no image is pulled. "
            "Add `enabled: true` to spec.prePull, or `enabled: false` to keep the pre-pull off.",
            "spec.prePull.enabled",
        )
