"""Tests when a trial begins and ends, and what its record keeps."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from hooks import names
from hooks.protocol.karpenter import parse_nodepool
from hooks.rotation.context import View
from hooks.rotation.health.versions import version_hash, workload_hash
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ReadFailure, ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Broken, Revision, Workload
from hooks.rotation.model.trial import Trial
from hooks.rotation.state.records import to_annotation
from hooks.rotation.trust.setbacks import record_setbacks
from hooks.rotation.trust.trial import TrialReview, review_trial
from hooks.rotation.trust.verify.review import Review
from tests.support.rotation.health_objects import MINUTE, NOW, claim
from tests.support.rotation.moved import (
    GOOD,
    NEW,
    STARTED,
    VERSIONS,
    crashed,
    moved,
    rotation,
    stuck,
    trial,
)
from tests.support.rotation.repair_objects import HOUR, POLICY, POOL, healthy, view_of

DB = Workload("shop", "StatefulSet", "db", 2)
OLD = claim("old", revision=GOOD, drifted=True, drifted_at=STARTED - HOUR)
ROLLOUT = STARTED - HOUR - 10 * MINUTE
"""The start of the trial, which allows for the time that Karpenter takes to notice a new image."""
FIRST = claim("new", STARTED, revision=NEW)
MANY = [claim(str(n), STARTED + n * MINUTE, revision=NEW) for n in range(9)]
IDLE = Decision(Step.IDLE, Reason.OUTSIDE_WINDOW)


def reviewed(
    stored: Trial | None,
    *pods: Pod,
    claims: Sequence[Claim] = (OLD, FIRST),
    review: Review | None = None,
    broken: Sequence[Broken] = (),
    **world: Any,
) -> TrialReview:
    view = view_of(pods, replace(POOL, trial=stored), claims=claims, **world)
    return review_trial(view, POLICY, IDLE, review or Review(), broken)


def record_after(stored: Trial | None, *pods: Pod, **world: Any) -> Trial:
    record = reviewed(stored, *pods, **world).trial
    assert record is not None
    return record


# --- The beginning and the end. ---


def test_a_drift_begins_a_trial_before_any_new_node_exists() -> None:
    assert record_after(None, claims=[OLD]) == Trial(ROLLOUT, GOOD)
    assert record_after(None) == Trial(ROLLOUT, GOOD, NEW, ("new",))


def test_a_return_to_the_revision_of_older_nodes_begins_no_trial() -> None:
    pinned = [
        replace(OLD, drifted=False, drifted_at=NEVER),
        replace(FIRST, drifted=True, drifted_at=NOW),
    ]
    assert reviewed(None, claims=pinned).trial is None


@pytest.mark.parametrize(
    ("old", "expected"), [(GOOD, Trial(STARTED, GOOD, NEW, ("new",))), (NEW, None)]
)
def test_a_rotation_without_a_drift_begins_a_trial_only_if_it_changes_the_revision(
    old: Revision, expected: Trial | None
) -> None:
    review = Review(judged=(rotation(old=old, workloads=(DB,)),))
    assert reviewed(None, claims=[FIRST], review=review).trial == expected


@pytest.mark.parametrize("suspect", [True, False])
def test_an_unchanged_revision_is_on_trial_if_a_broken_workload_is_a_suspect(suspect: bool) -> None:
    broken = [Broken(DB, "earlier", STARTED, suspect=suspect)]
    found = reviewed(None, stuck("db-0"), claims=[FIRST], broken=broken)
    assert found.trial == (Trial(STARTED, NEW, NEW, ("new",)) if suspect else None)


@pytest.mark.parametrize(
    ("old", "age", "is_kept"),
    [
        ([OLD], timedelta(days=9), True),
        ([replace(OLD, revision=NEW)], timedelta(days=9), True),
        ([], timedelta(hours=24), True),
        ([], timedelta(hours=25), False),
    ],
)
def test_a_trial_lasts_until_no_drifted_node_is_left_and_for_at_least_a_day(
    old: list[Claim], age: timedelta, is_kept: bool
) -> None:
    stored = trial(since=NOW - age)
    found = reviewed(stored, claims=[*old, replace(FIRST, created=NOW - age)])
    assert found.trial == (stored if is_kept else None)


def test_a_trial_outlasts_its_nodes() -> None:
    assert record_after(trial(), claims=[OLD]) == replace(trial(), nodes=())


def test_another_revision_begins_the_trial_again_with_the_known_versions() -> None:
    newer = replace(FIRST, revision=Revision("ami-newer"))
    record = record_after(trial(loaded=STARTED), claims=[OLD, newer])
    assert record == Trial(ROLLOUT, GOOD, newer.revision, ("new",), VERSIONS)


# --- What the record keeps. ---


def test_the_first_two_and_the_last_three_nodes_are_listed_and_so_is_a_failing_one() -> None:
    stored = trial(*"012345678")
    assert record_after(stored, claims=[OLD, *MANY]).nodes == tuple("01678")
    failing = stuck("db-0", node="4")
    assert record_after(stored, failing, claims=[OLD, *MANY]).nodes == tuple("014678")


def test_a_success_elsewhere_does_not_push_a_failing_node_out() -> None:
    review = Review(judged=(rotation("8", workloads=(DB,)),))
    record = record_after(
        trial(*"01567"), stuck("db-0", node="5"), claims=[OLD, *MANY], review=review
    )
    assert record.nodes == tuple("015678")


def test_only_the_versions_that_are_steady_on_old_nodes_are_added() -> None:
    steady = healthy("cache-0", "old")
    others = (crashed("queue-0", "old"), stuck("mail-0", node="old"), moved("release-0"))
    added = sorted((version_hash(steady), workload_hash(Workload("shop", "StatefulSet", "cache"))))
    assert record_after(trial(), steady, *others).versions == ",".join((VERSIONS, *added))


def test_a_pod_that_keeps_crashing_on_an_old_node_is_forgotten_even_while_it_is_ready() -> None:
    known = record_after(
        trial(versions=""), replace(healthy("db-0", "old"), labels=moved("db-0").labels)
    )
    assert known.versions
    assert not record_after(known, crashed("db-0", "old")).versions


def test_the_first_service_sets_the_start_of_the_soak_once() -> None:
    assert record_after(trial()).loaded is None
    loaded = record_after(trial(), moved("db-0"))
    assert loaded.loaded == STARTED
    assert record_after(loaded, healthy("db-0", "new", MINUTE)).loaded == STARTED


# --- Failed reads. ---


def test_a_failed_read_keeps_the_successor_on_trial_and_is_reported() -> None:
    review = Review(judged=(rotation(workloads=(DB,)),))
    found = reviewed(None, crashed("db-0"), review=review, error=ReadFailure("403 Forbidden"))
    assert found.trial == Trial(ROLLOUT, GOOD, NEW, ("new",))
    assert [each.reason for each in found.upkeep.events] == [Reason.HEALTH_UNKNOWN]


def test_a_sync_without_time_keeps_the_trial() -> None:
    assert reviewed(trial(), crashed("db-0"), error=ReadTimeoutError()) == TrialReview(trial())


def test_no_workload_is_read_without_a_trial_or_without_a_failing_pod() -> None:
    assert reviewed(None, crashed("db-0"), claims=[FIRST], error=ReadFailure()) == TrialReview(None)
    assert reviewed(trial(), moved("db-0"), error=ReadFailure()).upkeep.events == ()


# --- The annotations. ---


def view_with(annotations: dict[str, str], *pods: Pod) -> View:
    pool = parse_nodepool({"metadata": {"name": "api", "annotations": annotations}})
    return view_of(pods, pool, claims=[OLD, FIRST])


def test_the_first_sync_replaces_the_annotation_of_an_earlier_release() -> None:
    view = view_with({names.LAST_VERIFIED: to_annotation(rotation())})
    changes = record_setbacks(view, IDLE, Review()).annotations
    assert changes == {names.LAST_VERIFIED: None, names.TRIAL: to_annotation(trial())}


def test_a_damaged_record_is_not_overwritten() -> None:
    assert names.TRIAL in record_setbacks(view_with({}), IDLE, Review()).annotations
    assert record_setbacks(view_with({names.TRIAL: "{"}), IDLE, Review()).annotations == {}


def test_a_halt_uses_its_evidence_up_so_that_a_resume_lasts() -> None:
    pods = (stuck("db-0"), stuck("web-0"))
    view = view_with({names.TRIAL: to_annotation(trial())}, *pods)
    changes = record_setbacks(view, IDLE, Review()).annotations
    assert changes[names.VERIFICATION_FAILED] is not None
    resumed = view_with({names.TRIAL: str(changes[names.TRIAL])}, *pods)
    assert names.VERIFICATION_FAILED not in record_setbacks(resumed, IDLE, Review()).annotations
