"""Builds the Events that say why healing replaces a dead Pod, or why it cannot."""

from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.healing.rules import Cure
from hooks.rotation.health.recovery import quote_pod
from hooks.rotation.health.verdict import failing_since
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.healing import KeptPod, Removal
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import event_about, event_name

_REFUSALS: Final = {Removal.DELETE: " Its PodDisruptionBudget refuses an eviction."}


def dead_pod_event(view: View, cure: Cure) -> EmitEvent:
    """Return the Warning that a dead Pod is detached, evicted or deleted."""
    pod = cure.dead.pod
    since = format_timestamp(failing_since(cure.dead.verdict))
    cause = quote_pod(pod)
    refusal = _REFUSALS.get(cure.removal, "")
    note = (
        f"noderotation {cure.removal} Pod {pod.key}, because it has failed since {since} on NodeClaim"
        f" {cure.dead.claim.name}, which is Drifted. {cure.evidence}{refusal} {cause and f'{cause}.'}"
    )
    name = event_name(view.pool.uid, names.DEAD_POD_EVICTED, pod.uid)
    return event_about(view.pool, name, names.DEAD_POD_EVICTED, note.rstrip(), view.now)


def kept_pod_event(view: View, kept: KeptPod) -> EmitEvent:
    """Return the Warning about a dead Pod that only a user can remove."""
    note = f"{kept.message} Run `noderotation status {view.pool.name}` for the next step."
    name = event_name(view.pool.uid, names.DEAD_POD_KEPT, kept.claim, kept.pod)
    return event_about(view.pool, name, names.DEAD_POD_KEPT, note, view.now)
