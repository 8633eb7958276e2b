"""Removes the request of ``rotate --now`` when it is over, and reports the nodes that are left."""

from hooks import names
from hooks.rotation.model.decision import Upkeep
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.urgent import OVERTIME
from hooks.rotation.reports.events import event_about, event_name


def review_urgent_request(obs: Observation) -> Upkeep:
    """Return the removal of a request that is complete, has expired or is implausible."""
    request = obs.pool.urgent
    if request is None:
        return Upkeep()
    left = [claim.name for claim in obs.claims if claim.name in request.claims]
    removal = {names.ROTATE_NOW: None}
    if not left:
        return Upkeep(removal)
    is_rotating = any(lane.anchor in request.claims for lane in obs.pool.lanes)
    if request.is_open(obs.now) or (is_rotating and request.is_open(obs.now, OVERTIME)):
        return Upkeep()
    until = format_timestamp(request.until)
    what = f"expired at {until}"
    if not request.is_plausible(obs.now):
        what = f"is ignored, because it begins in the future or lasts for more than a day, until {until}"
    note = (
        f"The request to rotate nodes outside the maintenance windows {what}. These NodeClaims wait for"
        f" a window: {format_name_list(left, 5)}. To replace them earlier, run `noderotation rotate` with"
        " --now again."
    )
    name = event_name(obs.pool.uid, names.ROTATE_NOW_ENDED, until)
    event = event_about(obs.pool, name, names.ROTATE_NOW_ENDED, note, obs.now)
    return Upkeep(removal, events=(event,))
