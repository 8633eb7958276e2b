"""Finds settings in a RotationPolicy manifest that are valid, but do not turn on the feature that they name.

The API server removes the traces of these mistakes when it stores the policy, so only a file shows them.
"""

from collections.abc import Iterator

from hooks.rotation.model.codes import Finding, ObjectCode, warning
from noderotation.inputs.documents import Json, mapping_at


def ignored_settings(policy: Json) -> Iterator[Finding]:
    """Yield a warning for each section of the policy's ``spec`` that has no effect as it is written."""
    spec = mapping_at(policy, "spec")
    if spec.get("jobs", {}) is None:
        yield warning(
            ObjectCode.SETTING_IGNORED,
            "spec.jobs has no value (null). The API server drops the field, so no node is closed "
            "ahead of its window. To close nodes an hour ahead, write `jobs: {}`. To turn off the wait "
            "for Jobs, write `jobs: {enabled: false}`.",
            "spec.jobs",
        )
    if mapping_at(spec, "surge").get("successorNodePools", {}) is None:
        yield warning(
            ObjectCode.SETTING_IGNORED,
            "spec.surge.successorNodePools has no value (null). The API server drops the field, so each "
            "node is replaced in its own NodePool. To select all NodePools, write "
            "`successorNodePools: {}`.",
            "spec.surge.successorNodePools",
        )
    pre_pull = mapping_at(spec, "prePull")
    fields = [key for key in ("timeout", "failurePolicy", "imagePullSecrets") if key in pre_pull]
    if fields and pre_pull.get("enabled") is None:
        yield warning(
            ObjectCode.SETTING_IGNORED,
            f"spec.prePull sets {' and '.join(fields)}, but not enabled, so no image is pulled. "
            "Add `enabled: true` to spec.prePull, or `enabled: false` to keep the pre-pull off.",
            "spec.prePull.enabled",
        )
