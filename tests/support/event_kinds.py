"""The kinds of object that each rotation Event can be about."""

from __future__ import annotations

from hooks import names
from hooks.rotation.model.reason_traits import On
from hooks.rotation.model.reasons import Reason

_KINDS = {
    names.NODEPOOL_KIND: On.POOL | On.BLOCKED_POOL,
    names.NODECLAIM_KIND: On.CLAIM | On.SKIPPED_CLAIM | On.SLOW_SURGE,
}
EVENTS_OF_REASONS = {
    reason.value: tuple(kind for kind, on in _KINDS.items() if on & event.on)
    for reason in Reason
    if (event := reason.traits.event)
}
EVENT_KINDS = {**names.EVENTS, **EVENTS_OF_REASONS}
