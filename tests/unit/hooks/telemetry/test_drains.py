"""What is counted of graceful drains."""

from datetime import timedelta

from prometheus_client.parser import text_string_to_metric_families
from prometheus_client.registry import Collector

from hooks.drain.reasons import Answer, Outcome, Reason
from hooks.telemetry.drain_metrics import (
    ROLLOUT_BOUNDS,
    EvictionMetrics,
    RolloutMetrics,
)
from hooks.telemetry.metrics import Metrics


def series(collector: Collector, name: str) -> dict[tuple[str, ...], float]:
    metrics = Metrics()
    metrics.register(collector)
    return {
        tuple(sample.labels.values()): sample.value
        for family in text_string_to_metric_families(metrics.exposition().decode())
        for sample in family.samples
        if sample.name == name
    }


def test_each_answer_is_counted_by_its_reason_and_begins_with_zero() -> None:
    evictions = EvictionMetrics()
    before = series(evictions, "gracefuldrain_evictions_total")
    denials = {"PodNotRead", "IsSuccessor", "RolloutInProgress", "RolloutAdopted",
               "RolloutRequested", "LastReplica", "KeptPodChanging"}  # fmt: skip
    failures = {
        "OwnerNotRead",
        "ReplicasNotRead",
        "TrackingNotWritten",
        "OutOfTime",
        "InternalError",
    }
    assert before == {
        # A failure denies an eviction whose delay has begun.
        **{("deny", reason): 0 for reason in failures},
        # Those of a Pod that can't be read are let through after a while.
        ("allow", "PodNotRead"): 0,
        **{("deny" if reason in denials else "allow", reason.value): 0 for reason in Reason},
    }
    evictions.count_response(Answer.DENY, Reason.ROLLOUT_REQUESTED)
    evictions.count_response(Answer.DENY, Reason.ROLLOUT_IN_PROGRESS)
    evictions.count_response(Answer.DENY, Reason.ROLLOUT_IN_PROGRESS)
    # After a while of failing reads it is allowed.
    evictions.count_response(Answer.ALLOW, Reason.POD_NOT_READ)
    after = series(evictions, "gracefuldrain_evictions_total")
    assert {labels: value for labels, value in after.items() if value} == {
        ("deny", "RolloutRequested"): 1,
        ("deny", "RolloutInProgress"): 2,
        ("allow", "PodNotRead"): 1,
    }


def test_each_end_is_counted_and_begins_with_zero() -> None:
    rollouts = RolloutMetrics()
    assert series(rollouts, "gracefuldrain_rollouts_total") == {(one.value,): 0 for one in Outcome}
    rollouts.count_outcome(Outcome.COMPLETED, timedelta(seconds=20))
    rollouts.count_outcome(Outcome.TIMEOUT, timedelta(minutes=10))
    rollouts.count_outcome(Outcome.SCALED, None)
    shown = series(rollouts, "gracefuldrain_rollouts_total")
    assert {labels for labels, value in shown.items() if value} == {
        ("completed",),
        ("timeout",),
        ("scaled",),
    }


def test_only_what_was_completed_has_a_duration() -> None:
    rollouts = RolloutMetrics()
    name = "gracefuldrain_rollout_duration_seconds"
    assert series(rollouts, f"{name}_count") == {(): 0}
    rollouts.count_outcome(Outcome.COMPLETED, timedelta(seconds=20))
    rollouts.count_outcome(Outcome.COMPLETED, None)
    rollouts.count_outcome(Outcome.TIMEOUT, timedelta(minutes=10))
    assert series(rollouts, f"{name}_count") == {(): 1}
    assert series(rollouts, f"{name}_sum") == {(): 20}
    buckets = series(rollouts, f"{name}_bucket")
    assert buckets["10.0",] == 0
    assert buckets["20.0",] == buckets["+Inf",] == 1
    assert (ROLLOUT_BOUNDS[0], ROLLOUT_BOUNDS[-1]) == (5, 2560)
