"""Takes back the rollout that an eviction has requested, when the old Pod stays or has to stop first.

If the request stayed, the Deployment would keep a second Pod that cannot start. The next eviction would also
count as a repeated one, and would be allowed although the old Pod is the only one that works.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from hooks import names
from hooks.drain.model import Deployment, ReplicaSet
from hooks.drain.tracking import format_stamp


@dataclass(frozen=True, slots=True)
class Undo:
    """The changes to a Deployment that take a rollout request back."""

    annotations: Mapping[str, str | None]
    restores_template: bool
    """Whether the Pod template gets the annotations of the old Pod's ReplicaSet again."""


def plan_undo(
    deployment: Deployment, replica_set: ReplicaSet, now: datetime, *, pod_stays: bool = True
) -> Undo:
    """Return the changes for a Deployment whose ``last-pod-uid`` names a running Pod of ``replica_set``."""
    annotations: dict[str, str | None] = {
        names.DRAIN_RESTARTED_AT: None,
        names.DRAIN_ROLLED_FOR: None,
    }
    # Otherwise the next eviction counts as a repeated one, which the webhook allows.
    if pod_stays:
        annotations[names.DRAIN_LAST_POD_UID] = None
        # This makes the webhook forget that it has denied the Pod's eviction.
        annotations[names.DRAIN_WITHDRAWN_AT] = format_stamp(now)
    is_own = deployment.rolled_for is not None and deployment.last_restart == deployment.rolled_for
    # A template that a user has changed since then is left alone.
    is_only_change = _without_restart(deployment.template) == _without_restart(replica_set.template)
    return Undo(annotations, restores_template=is_own and is_only_change)


def _without_restart(template: Mapping[str, Any]) -> Mapping[str, object]:
    metadata = template.get("metadata") or {}
    annotations = dict(metadata.get("annotations") or {})
    annotations.pop(names.POD_TEMPLATE_RESTARTED_AT, None)
    return {**template, "metadata": {**metadata, "annotations": annotations}}
