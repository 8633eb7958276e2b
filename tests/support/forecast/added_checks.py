"""Start checks that the product does not have. ``test_start_checks.py`` adds them to a copy of the code.

Each check applies only to the NodePool that is named after its kind.
"""

from datetime import datetime, timedelta

from hooks import names
from hooks.rotation.checks.may_start.candidate import Candidate, PoolSituation, Situation
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reasons import Reason

MINUTE = timedelta(minutes=1)
ZONES = ("test-zone-a", "test-zone-b")


def a_request_waits_five_minutes(situation: PoolSituation) -> StartBlocker | None:
    asked = situation.pool.due_before
    if situation.pool.name != "pool" or not isinstance(asked, datetime):
        return None
    until = asked + 5 * MINUTE
    return StartBlocker(Reason.FROZEN, until) if situation.now < until else None


def a_node_lives_five_minutes(situation: Situation, claim: Claim) -> StartBlocker | None:
    until = claim.created + 5 * MINUTE
    is_young = situation.pool.name == "claim" and situation.now < until
    return StartBlocker(Reason.BACKING_OFF, until) if is_young else None


def the_second_zone_is_left_alone(candidate: Candidate) -> StartBlocker | None:
    zone = candidate.node.labels[names.ZONE_LABEL]
    is_spared = candidate.situation.pool.name == "node" and zone == ZONES[1]
    return StartBlocker(Reason.OPTED_OUT) if is_spared else None


def never_two_zones_at_once(candidate: Candidate) -> StartBlocker | None:
    zones = {other.claim.zone for other in candidate.situation.running} - {candidate.claim.zone}
    must_wait = candidate.situation.pool.name == "workload" and zones
    return StartBlocker(Reason.WORKLOAD_BUSY) if must_wait else None


def the_first_app_stays(candidate: Candidate) -> StartBlocker | None:
    is_spared = any(pod.labels.get("app") == "health-first" for pod in candidate.pods)
    return StartBlocker(Reason.POD_PROTECTED) if is_spared else None


def one_new_node_at_a_time(candidate: Candidate) -> StartBlocker | None:
    waiting = any(other.awaits_successor for other in candidate.situation.running)
    must_wait = candidate.situation.pool.name == "capacity" and waiting
    return StartBlocker(Reason.OTHER_SURGES_FIRST) if must_wait else None
