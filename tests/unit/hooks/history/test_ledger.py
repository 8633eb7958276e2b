"""The cases that the embedded cluster does not produce: limits, hangs, node repair and old state."""

import threading
import tracemalloc
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.cluster.history import HistoryApi
from hooks.cluster.verbs import ApiClient
from hooks.history import ledger as ledger_module
from hooks.history import model
from hooks.history.blockers import Blockers
from hooks.history.coverage import MAX_INTERVALS, Coverage
from hooks.history.endings import cause_in_events, cause_of
from hooks.history.gaps import MAX_GAPS
from hooks.history.ledger import Ledger
from hooks.history.model import Gap, Interval, NodeInventory, Outcome
from hooks.history.retention import Retention, StoredRecord
from hooks.rotation.model.blockers import NodeCheckResult, StartBlocker
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.healing import Eviction, Healing
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import (
    Broken,
    Unrecovered,
    Workload,
)
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.model.writes import EvictDeadPod
from hooks.rotation.reports.events import event_about
from hooks.sync.history import HistoryWriter
from noderotation.forecast.history.incidents import PoolIncident, summarize_incidents
from tests.support.history.sightings import CLAIM, POLICY, POOL, at, seen
from tests.support.objects.lanes import with_lane


def store(ledger: Ledger) -> NodeInventory:
    inventory = ledger.changed_inventory()
    assert inventory is not None
    ledger.mark_stored(inventory)
    return inventory


@pytest.mark.parametrize(
    ("claim", "cause"),
    [
        (replace(CLAIM, disruption="Drifted"), (Outcome.DRIFTED, "Drifted")),
        (replace(CLAIM, drifted=True, deleting_since=at(0)), (Outcome.DELETED, "")),
        (replace(CLAIM, disruption="Empty", deleting_since=at(9e6)), (Outcome.EXPIRED, "")),
        (
            replace(CLAIM, deleting_since=at(1), terminates_at=at(0)),
            (Outcome.INTERRUPTED, "NodeRepair"),
        ),
        (replace(CLAIM, deleting_since=at(1), terminates_at=at(61)), (Outcome.DELETED, "")),
        (
            replace(CLAIM, disruption="Unhealthy", deleting_since=at(1), terminates_at=at(61)),
            (Outcome.INTERRUPTED, "NodeRepair"),
        ),
        (
            replace(CLAIM, disruption="Drifted", deleting_since=at(1), terminates_at=at(1)),
            (Outcome.INTERRUPTED, "NodeRepair"),
        ),
        (replace(CLAIM, disruption="Unheard", deleting_since=at(1)), (Outcome.DELETED, "")),
    ],
)
def test_the_cause_is_read_from_the_nodeclaim(claim: Claim, cause: tuple[Outcome, str]) -> None:
    assert cause_of(claim) == cause


def test_the_cause_is_read_from_karpenters_event() -> None:
    event = ("DisruptionTerminating", "Disrupting NodeClaim: Underutilized")
    assert cause_in_events([event]) == (Outcome.CONSOLIDATED, "Underutilized")


@pytest.mark.parametrize(
    "notice",
    [
        "SpotInterrupted",
        "CapacityReservationInstanceInterrupted",
        "InstanceUnhealthy",
        "InstanceStopping",
        "InstanceTerminating",
    ],
)
def test_a_notice_from_aws_counts_only_if_it_caused_the_deletion(notice: str) -> None:
    events = [("InstanceTerminating", "Instance is terminating"), (notice, "")]
    consolidation = ("DisruptionTerminating", "Disrupting NodeClaim: Empty/Delete")
    interruption = ("TerminatingOnInterruption", "")
    assert cause_in_events(events) == (None, "")
    assert cause_in_events([*events, consolidation]) == (Outcome.CONSOLIDATED, "Empty")
    assert cause_in_events([*events, interruption]) == (Outcome.INTERRUPTED, notice)


@pytest.mark.parametrize(
    "event", [("DisruptionTerminating", "Disrupting NodeClaim: Unhealthy"), ("RebootFailed", "")]
)
def test_a_repair_is_read_from_karpenters_event(event: tuple[str, str]) -> None:
    assert cause_in_events([event]) == (Outcome.INTERRUPTED, "NodeRepair")


@pytest.mark.parametrize("reason", ["Empty", "Unhealthy"])
def test_a_disruption_that_is_called_off_is_forgotten(reason: str) -> None:
    ledger = Ledger("api", at(0))
    ledger.observe(seen(0, replace(CLAIM, disruption=reason)), ())
    ledger.observe(seen(1, CLAIM), ())
    assert store(ledger).nodes["uid-a"].cause is None


def test_a_stale_request_ends_neither_a_node_nor_an_attempt() -> None:
    running = replace(CLAIM, state=ClaimState.PENDING, started_at=at(0))
    pool = with_lane(POOL, anchor="api-a", anchor_uid="uid-a")
    ledger = Ledger("api", at(0))
    ledger.observe(seen(0, running, pool=pool), ())
    store(ledger)
    for stale in (seen(1), seen(2, CLAIM)):
        ledger.observe(stale, ())
        assert ledger.unconfirmed() == [("uid-a", "api-a")]
        ledger.confirm("uid-a", running, pool, at(3))
        assert (list(ledger.records()), ledger.changed_inventory()) == ([], None)


def test_a_withdrawn_fallback_is_recorded_only_when_the_response_has_been_applied() -> None:
    pool = with_lane(
        POOL, anchor="api-a", anchor_uid="uid-a", mode=Mode.FALLBACK, draining_at=at(0)
    )
    ends: dict[str, str | None] = {"noderotation.io/active-rotation": None}
    withdraw = Decision(Step.WITHDRAW_FALLBACK, Reason.FALLBACK_WITHDRAWN, "", "api-a", (), ends)
    ledger = Ledger("api", at(0))
    ledger.observe(seen(1, CLAIM, pool=pool), [withdraw])
    assert (ledger.unconfirmed(), list(ledger.records())) == ([], [])
    ledger.observe(seen(2, CLAIM), ())
    ledger.confirm("uid-a", CLAIM, POOL, at(2))
    ((_, record),) = ledger.records()
    assert (record.outcome, record.mode, record.times.ended_at) == ("Cancelled", "Fallback", at(1))
    assert "FallbackWithdrawn" in record.message


def test_a_long_message_is_cut_to_what_the_inventorys_schema_allows() -> None:
    pool = with_lane(
        POOL, anchor="api-a", anchor_uid="uid-a", mode=Mode.FALLBACK, draining_at=at(0)
    )
    ends: dict[str, str | None] = {"noderotation.io/active-rotation": None}
    why = "x" * 2000
    withdraw = Decision(Step.WITHDRAW_FALLBACK, Reason.FALLBACK_WITHDRAWN, why, "api-a", (), ends)
    ledger = Ledger("api", at(0))
    ledger.observe(seen(1, CLAIM, pool=pool), [withdraw])
    assert len(store(ledger).nodes["uid-a"].attempts[0].message) == 1024


def test_a_failure_that_a_killed_process_left_behind_is_recorded_by_the_next() -> None:
    pool = with_lane(POOL, anchor="api-a", anchor_uid="uid-a")
    killed, ledger = Ledger("api", at(0)), Ledger("api", at(100))
    killed.observe(seen(0, replace(CLAIM, started_at=at(0)), pool=pool), ())
    failed = replace(CLAIM, state=ClaimState.FAILED, failed_at=at(50), retry_count=1)
    ledger.observe(seen(100, failed), ())
    ledger.adopt(store(killed), at(100))
    assert ledger.unconfirmed() == [("uid-a", "api-a")]
    ledger.confirm("uid-a", failed, POOL, at(100))
    ((_, record),) = ledger.records()
    assert (record.outcome, record.attempt, record.times.ended_at) == ("Failed", 1, at(50))


def test_a_full_inventory_declares_a_gap(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ledger_module, "MAX_NODES", 1)
    ledger = Ledger("api", at(0))
    ledger.observe(seen(0, CLAIM, replace(CLAIM, name="api-b", uid="uid-b")), ())
    inventory = store(ledger)
    assert (list(inventory.nodes), inventory.gaps) == (["uid-a"], (Gap(at(0), None, "NotWritten"),))
    ledger.observe(seen(9, CLAIM), ())
    assert store(ledger).gaps == (Gap(at(0), at(9), "NotWritten"),)


def test_a_gap_that_a_dead_replica_left_open_is_closed() -> None:
    dead, ledger = Ledger("api", at(0)), Ledger("api", at(0))
    for each in (dead, ledger):
        each.observe(seen(0, CLAIM), ())
    dead.observe(replace(seen(10, CLAIM), policies=()), ())
    ledger.observe(seen(50, CLAIM), ())
    ledger.adopt(store(dead), at(50))
    assert store(ledger).gaps == (Gap(at(10), at(50), model.NOT_GOVERNED),)


def test_the_gaps_and_attempts_are_bounded_and_still_cover_every_loss() -> None:
    pool = with_lane(POOL, anchor="api-a", anchor_uid="uid-a")
    ledger = Ledger("api", at(0))
    for second in range(0, 1200, 10):
        ledger.observe(seen(second, replace(CLAIM, started_at=at(second)), pool=pool), ())
        ledger.observe(replace(seen(second + 1, CLAIM), policies=()), ())
    inventory = store(ledger)
    kept = inventory.nodes["uid-a"].attempts
    assert (len(kept), len(inventory.gaps)) == (ledger_module.MAX_ATTEMPTS, MAX_GAPS)
    assert Gap(at(0), kept[0].started_at, model.NOT_WRITTEN) in inventory.gaps
    ungoverned = [gap for gap in inventory.gaps if gap.cause == model.NOT_GOVERNED]
    for second in range(5, 1200, 10):
        assert any(gap.since <= at(second) <= (gap.until or at(second)) for gap in ungoverned)


def test_too_many_periods_only_widen_the_gaps() -> None:
    stored = [Interval(at(n * 1000), at(n * 1000 + n)) for n in range(300)]
    kept = Coverage(at(1e6)).added_to(stored, None)
    assert kept == tuple(stored[-MAX_INTERVALS:])


def test_the_reason_of_a_skipped_node_outlasts_the_closed_window() -> None:
    due, other = replace(CLAIM, due_requested=True), replace(CLAIM, uid="b", due_requested=True)
    skipped = {"uid-a": NodeCheckResult(StartBlocker(Reason.DRAIN_CANNOT_END, detail="PDB x"))}
    blockers = Blockers()
    for second, decision in enumerate(
        (
            Decision(Step.IDLE, Reason.DRAIN_CANNOT_END, examined=skipped),
            Decision(Step.START, Reason.ROTATION_STARTED),
            Decision(Step.IDLE, Reason.OUTSIDE_WINDOW),
        )
    ):
        blockers.note(seen(second * 1000), [decision], {"uid-a", "b"})
    found = [blockers.why_not_rotated(seen(9000), POLICY, claim) for claim in (due, other)]
    assert [each and each.reason for each in found] == ["DrainCannotEnd", "Queued"]
    assert blockers.why_not_rotated(seen(9000), POLICY, replace(CLAIM, uid="young")) is None


def test_the_records_are_listed_again_only_when_one_may_have_to_be_deleted() -> None:
    retention = Retention(timedelta(days=1), 10)
    old, young = (StoredRecord(at(second), str(second), "", "api") for second in (0, 50_000))
    assert retention.must_list(at(0))
    assert retention.choose([young, old], at(90_000)) == [old]
    assert not retention.must_list(at(136_399))
    assert retention.must_list(at(136_400))
    retention.note_create()
    retention.note_create()
    assert retention.must_list(at(90_001))


def test_a_sync_does_not_wait_for_history_work_that_hangs() -> None:
    hanging, released = threading.Event(), threading.Event()

    def connect(_seconds: float) -> tuple[ApiClient, HistoryApi]:
        hanging.set()
        released.wait()
        raise SystemExit

    def run_until_released(job: Callable[[], None]) -> None:
        with pytest.raises(SystemExit):
            job()

    writer = HistoryWriter(connect, lambda: at(0), Retention(timedelta(days=1), 10))
    thread = threading.Thread(target=writer.schedule, args=(run_until_released,))
    thread.start()
    hanging.wait()
    queued: list[Callable[[], None]] = []
    for _ in range(3):
        writer.note_sync(seen(0, CLAIM), ())
        writer.schedule(queued.append)
    released.set()
    thread.join()
    assert len(queued) == 1


def test_a_backlog_of_syncs_keeps_few_copies_of_the_unchanged_nodeclaims() -> None:
    retention, used = Retention(timedelta(days=1), 10), []
    writer = HistoryWriter(lambda _: pytest.fail("no round is scheduled"), lambda: at(0), retention)
    tracemalloc.start()
    try:
        for second in range(30):
            claims = (replace(CLAIM, uid=f"uid-{n}", resource_version="7") for n in range(100))
            writer.note_sync(seen(second, *claims), ())
            used.append(tracemalloc.get_traced_memory()[0])
    finally:
        tracemalloc.stop()
    assert used[-1] < 5 * used[0]


def test_a_stale_request_neither_ends_a_halt_nor_repeats_it() -> None:
    halted = replace(POOL, halt=Halt(1, at(5), Trial(at(0)), claim="api-z"))
    ledger = Ledger("api", at(0))
    ledger.observe(seen(10, pool=halted), ())
    store(ledger)
    ledger.observe(seen(20), ())
    ledger.confirm_resume(halted, at(20))
    assert ledger.changed_inventory() is None
    ledger.confirm_resume(POOL, at(30))
    assert [each.resumed_at for each in store(ledger).incidents] == [None, at(30)]
    ledger.observe(seen(40, pool=halted), ())
    assert ledger.changed_inventory() is None


def test_evictions_of_dead_pods_are_one_incident_once_they_happen() -> None:
    evictions = tuple(Eviction(name, Workload("shop", "Deployment", "web"), at(5)) for name in "ab")
    pool = replace(POOL, repair=Healing(evictions))
    event = event_about(pool, "name", "DeadPodEvicted", "note", at(10))
    write = EvictDeadPod("api", evictions, "a", "shop", "web-1", "uid", at(10), ZERO, event)
    ledger = Ledger("api", at(0))
    ledger.observe(seen(10, pool=pool), ())
    assert store(ledger).incidents == ()
    for second in (20, 30):
        evicting = Decision(Step.IDLE, Reason.OUTSIDE_WINDOW, writes=(write,))
        ledger.observe(seen(second, pool=pool), (evicting,))
    (incident,) = store(ledger).incidents
    assert (incident.type, incident.workloads) == ("DeadPodsEvicted", ("Deployment shop/web",))
    assert incident.message.endswith("were evicted from the Drifted NodeClaim a, b.")
    assert list(summarize_incidents([PoolIncident("api", incident)])) == [
        "The period has 1 repair."
    ]


def test_a_broken_workload_is_a_failed_verification_without_a_halt() -> None:
    broken = Broken(Workload("shop", "Deployment", "web"), "api-z", at(0), "ImagePullBackOff")
    ledger = Ledger("api", at(0))
    ledger.observe(seen(10, pool=replace(POOL, unrecovered=Unrecovered((broken,)))), ())
    (incident,) = store(ledger).incidents
    assert (incident.type, incident.workloads) == ("VerificationFailed", ("Deployment shop/web",))
    assert broken.cause in incident.message
