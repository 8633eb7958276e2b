"""Builds the Events that say why a repair evicts a Pod or replaces a node."""

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.health.recovery import quote_pod
from hooks.rotation.health.verdict import failing_since
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.verdicts import Verdict
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import event_about, event_name


def dead_pod_event(
    view: View, verdict: Verdict, claim: Claim, trial: str, *, detach: bool
) -> EmitEvent:
    """Return the Warning that a dead Pod is evicted. ``trial`` says why that is worth trying."""
    pod = verdict.pod
    since = format_timestamp(failing_since(verdict))
    cause = quote_pod(pod)
    verb = "detaches and replaces" if detach else "evicts"
    note = (
        f"noderotation {verb} Pod {pod.key}, because it has failed since {since} on NodeClaim"
        f" {claim.name}, which is Drifted. {trial} {cause and f'{cause}.'}"
    )
    name = event_name(view.pool.uid, names.DEAD_POD_EVICTED, pod.uid)
    return event_about(view.pool, name, names.DEAD_POD_EVICTED, note.rstrip(), view.now)


def repair_planned_event(view: View, claim: str, why: str) -> EmitEvent:
    """Return the Warning that the named NodeClaim is broken, for the reason ``why``."""
    is_urgent = view.pool.is_urgent(claim, view.now)
    when = "as soon as it can, without waiting for a maintenance window"
    if not is_urgent:
        when = (
            "first in the next maintenance window, because other Pods work there. To replace it"
            f" earlier, run the command that `noderotation status {view.pool.name}` prints"
        )
    note = (
        f"Pods fail on NodeClaim {claim}, whose image or template has since been changed. {why}"
        f" noderotation replaces the node {when}."
    )
    name = event_name(view.pool.uid, names.REPAIR_PLANNED, claim, str(is_urgent))
    return event_about(view.pool, name, names.REPAIR_PLANNED, note, view.now)
