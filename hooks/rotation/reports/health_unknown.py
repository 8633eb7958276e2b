"""Publishes on the NodePool that the hook server waits for a workload that it cannot check.

The commands and the RotationPolicy's status work out every other reason from the cluster's objects. They
cannot see an error that only the hook server gets, such as a missing permission.
"""

from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.model.decision import Decision, Step, Upkeep
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import HealthUnknown
from hooks.rotation.state.records import to_annotation

_MIN_AGE: Final = timedelta(minutes=1)
"""How long a message stays. Each write causes a sync, so replicas that disagree would otherwise loop."""


def publish_health_unknown(obs: Observation, decision: Decision, upkeep: Upkeep) -> Upkeep:
    """Return the change that brings the NodePool's ``health-unknown`` annotation up to date."""
    is_idle = decision.step is Step.IDLE
    stored = obs.pool.health_unknown
    events = (*decision.events, *upkeep.events) if is_idle else ()
    message = next((each.note for each in events if each.reason == Reason.HEALTH_UNKNOWN), None)
    is_recent = stored is not None and abs(obs.now - stored.at) < _MIN_AGE
    if message == (stored and stored.message) or (is_idle and is_recent):
        return Upkeep()
    value = message and to_annotation(HealthUnknown(obs.now.replace(microsecond=0), message))
    return Upkeep({names.HEALTH_UNKNOWN: value})
