"""Tests what a verification reports about a rotation without a surge. The fixtures test the other rules."""

from dataclasses import replace

from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import DEFAULT_POLICY
from hooks.rotation.model.records import Revision, VerificationRecord, Workload
from hooks.rotation.trust.verify.rules import review_verification
from tests.support.rotation.health_objects import MINUTE, NOW, claim, pod, reader_of
from tests.support.rotation.views import view_of

STARTED = NOW - 30 * MINUTE
DB = Workload("shop", "StatefulSet", "db", 2)
RECREATED = VerificationRecord(
    "old", STARTED, (DB,), Revision("ami-good"), surge=False, completed=STARTED
)
DOWN = [pod(f"db-{n}", "", ready=False, created=STARTED) for n in (1, 0)]


def named_successor(*claims: Claim) -> tuple[str, Revision | None]:
    """Return the Node and the revision that the failure of the rotation names."""
    view = view_of(reader_of(*DOWN, wanted={"db": 2}), *claims)
    (setback,) = review_verification(view, DEFAULT_POLICY, Lane(), RECREATED).setbacks
    return setback.record.successor, setback.record.new


def test_the_first_new_node_that_is_ready_counts_as_the_successor() -> None:
    starting = claim("starting", STARTED, ready=False, revision=Revision("ami-0"))
    first = claim("first", STARTED + MINUTE, revision=Revision("ami-1"))
    later = claim("a-later-one", STARTED + 2 * MINUTE, revision=Revision("ami-2"))
    assert named_successor(claim("older"), starting, first, later) == ("first", first.revision)


def test_a_new_node_that_is_not_ready_yet_gives_only_its_revision() -> None:
    starting = claim("starting", STARTED, ready=False, revision=Revision("ami-0"))
    assert named_successor(starting) == ("", starting.revision)


def test_the_warning_about_a_long_wait_names_the_first_unready_pod() -> None:
    """The later Pods of a StatefulSet often only wait for the first one."""
    policy = replace(DEFAULT_POLICY, ready_timeout=5 * MINUTE)
    move = replace(RECREATED, completed=NOW - 10 * MINUTE)
    view = view_of(reader_of(*DOWN, wanted={"db": 2}))
    (event,) = review_verification(view, policy, Lane(), move).upkeep.events
    assert "Pod shop/db-0 is not Ready." in event.note
