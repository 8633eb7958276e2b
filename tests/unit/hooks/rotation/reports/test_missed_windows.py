"""A window that closes on a due node is reported once, with the reason and the windows that are left."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.rotation.model.decision import SHORT_RESYNC_DELAY, Decision
from hooks.rotation.reconcile import decide
from hooks.telemetry.metrics import Metrics
from noderotation.forecast.model.engine.fleet import Fleet
from tests.support.forecast.dumps import KEPT, Object, at, budget, node, ours, pod, policy, pool
from tests.support.rotation.decisions import refuse
from tests.support.rotation.early_rotations import observe, sync

A = node("a", "40h")


def notes(decision: Decision) -> list[str]:
    return [event.note for event in decision.events if event.reason == "WindowMissed"]


@pytest.mark.parametrize(
    ("world", "reason"),
    [
        ((pool(marks=ours(freeze=at("3h"))), A), "Frozen"),
        ((pool(), A, pod("db", "a"), budget("db")), "DisruptionNotAllowed"),
        ((pool(), node("a", "40h", marks=KEPT)), "optedOut"),
        ((pool(), node("a", "40h", ready=False)), "notReady"),
        (
            (pool(), node("a", "40h", marks=ours(state="failed", failed_at=at("2h15m")))),
            "RotationFailed",
        ),
        ((pool(marks=ours(last_rotation_at=at("2h58m"))), A), "Queued"),
        ((pool(marks=ours(active_rotation="b")), A, node("b", "30h")), "Queued"),
        ((pool(), A), "Unknown"),
    ],
)
def test_the_reason_is_that_of_the_last_second(world: tuple[Object, ...], reason: str) -> None:
    (note,) = notes(sync("3h", policy(), *world))
    assert f"has 1 usable window(s) left, and expires at {at('40h')}. Reason: {reason}. " in note


def test_nothing_is_reported_without_a_lost_window() -> None:
    new = policy()
    new["metadata"]["creationTimestamp"] = at("3h1m")
    for after, *world in (
        ("2h59m", policy(suspend=True), pool(), A),
        ("3h31m", policy(), pool(), A),
        ("3h", policy(dryRun=True), pool(), A),
        ("3h2m", new, pool(), A),
        ("3h", policy(ageThreshold="calendar", maxAge="336h"), pool(), node("a", "60h")),
        ("3h", policy(exclusions=[{"start": at("0s"), "end": at("4h")}]), pool(), A),
        ("3h30s", policy(), pool(marks=ours(due_before=at("3h20s"))), node("a", "300h")),
        ("3h5m", policy(), pool(marks=ours(due_before=at("3h4m"))), node("a", "300h")),
    ):
        assert notes(sync(after, *world)) == []


def test_a_window_that_still_saves_the_node_counts_even_after_the_last_start() -> None:
    (note,) = notes(sync("3h", policy(), pool(), node("a", "40h", grace="24h")))
    assert "has 1 usable window(s) left" in note


def test_a_requested_node_is_reported_too() -> None:
    requested = node("a", "300h")
    requested["items"][0]["spec"]["expireAfter"] = "Never"
    (note,) = notes(sync("3h", policy(), pool(marks=ours(due_before=at("0s"))), requested))
    assert "The node never expires." in note


def test_each_node_is_read_and_counted_once(monkeypatch: pytest.MonkeyPatch) -> None:
    obs, fleet = observe("3h", policy(), pool(), A, *(node(f"n{n}", "20h") for n in range(10)))
    first = decide(obs, fleet)
    assert (len(notes(first)), first.resync_after) == (10, SHORT_RESYNC_DELAY)
    monkeypatch.setattr(Fleet, "node", refuse)
    metrics, emitted = Metrics(), {event.name for event in first.events}
    second = decide(replace(obs, now=obs.now + first.resync_after, emitted_events=emitted), fleet)
    (last,) = notes(second)
    assert "(error: forbidden)" in last
    metrics.count("api", first, emitted)
    metrics.count("api", second, {event.name for event in second.events} - emitted)
    text = metrics.exposition().decode()
    assert 'noderotation_windows_missed_total{last="true",nodepool="api"} 10.0' in text
    assert 'noderotation_windows_missed_total{last="false",nodepool="api"} 1.0' in text


def test_the_event_of_a_drifted_node_is_sent_again_after_a_failure() -> None:
    obs, fleet = observe("3h1s", policy(rotateDrifted=True), pool(), node("d", "300h"))
    obs = replace(obs, claims=(replace(obs.claims[0], drifted=True),))
    first = decide(obs, fleet)
    later = replace(obs, now=obs.now + timedelta(minutes=10))
    failed = replace(later, failed_events={event.name for event in first.events})
    assert notes(decide(later, fleet)) == []
    assert notes(decide(failed, fleet)) == notes(first) != []


@pytest.mark.parametrize(("limit", "is_named"), [(1, True), (2, False)])
def test_the_limit_on_closed_nodes_is_named_if_it_lets_jobs_keep_coming(
    limit: int, *, is_named: bool
) -> None:
    closed = node("b", "300h")
    closed["items"][1]["metadata"] = closed["items"][1]["metadata"] | {
        "labels": {"karpenter.sh/nodepool": "api", "noderotation.io/closed": "true"},
        "annotations": ours(closed_at=at("0s")),
    }
    job = pod("runner", "a", restartPolicy="Never")
    (note,) = notes(sync("3h", policy(jobs={"maxClosedNodes": limit}), pool(), A, closed, job))
    assert ("jobs.maxClosedNodes" in note) is is_named
