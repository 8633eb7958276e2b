"""When the end of a request, or of a rollout for drift, is reported."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks import names
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import ALWAYS
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.rollouts import drift_rollout_events, with_request_completed_event
from tests.support.objects.lanes import with_lane
from tests.support.rotation.observations import observed

ASKED, STAMP, HOUR = datetime(2026, 11, 2, tzinfo=UTC), "2026-11-02T00:00:00Z", timedelta(hours=1)
POOL = Pool("api", "uid", due_before=ASKED, lanes=(Lane(last_rotation_at=ASKED + HOUR),))
NEW, DRAINING = Claim("new", "1", ASKED), Claim("old", "2", ASKED - HOUR, deleting_since=ASKED)
DONE = observed(ASKED + 2 * HOUR, POOL, claims=(NEW,))
IDLE = Decision(Step.IDLE, Reason.NO_CANDIDATE)


def event(obs: Observation, decision: Decision = IDLE) -> EmitEvent:
    (write,) = with_request_completed_event(obs, decision).writes
    assert isinstance(write, EmitEvent)
    return write


def test_it_is_told_and_remembered() -> None:
    assert (event(DONE).reason, event(DONE).warning) == ("RenewalCompleted", False)
    assert with_request_completed_event(DONE, IDLE).annotations == {names.RENEWED_BEFORE: STAMP}


def test_a_lost_answer_leads_to_the_same_event_and_a_new_request_to_another() -> None:
    ending = replace(DONE, now=ASKED + HOUR, pool=with_lane(POOL, last_rotation_at=ALWAYS))
    other = replace(DONE, pool=replace(POOL, due_before=ASKED - HOUR, renewed_before=STAMP))
    first = event(ending, Decision(Step.COMPLETED, Reason.ROTATION_COMPLETED))
    assert first.name == event(DONE).name != event(other).name


SILENT = {
    "told already": replace(DONE, pool=replace(POOL, renewed_before=STAMP)),
    "no request": replace(DONE, pool=replace(POOL, due_before=ALWAYS)),
    "nothing was rotated for it": replace(
        DONE, pool=with_lane(POOL, last_rotation_at=ASKED - HOUR)
    ),
    "the last one still drains": replace(DONE, claims=(NEW, DRAINING)),
    "no claim is shown": replace(DONE, claims=()),
}


@pytest.mark.parametrize("why", SILENT)
def test_nothing_is_told(why: str) -> None:
    assert with_request_completed_event(SILENT[why], IDLE) == IDLE


@pytest.mark.parametrize(
    ("for_drift", "claims", "count"),
    [
        ("old", (NEW,), 1),
        (None, (NEW,), 0),
        ("old", (), 0),
        ("old", (replace(NEW, drifted=True),), 0),
    ],
)
def test_a_rollout_for_drift_ends_with_the_last_drifted_node(
    for_drift: str | None, claims: tuple[Claim, ...], count: int
) -> None:
    pool = Pool("api", "uid", lanes=(Lane(anchor="old", for_drift=for_drift),))
    completed = Decision(Step.COMPLETED, Reason.ROTATION_COMPLETED)
    assert len(drift_rollout_events(observed(ASKED, pool, claims=claims), completed)) == count
