"""What a process remembers: it bounds a denial when the annotations don't, and nothing else."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks.admission import memory as module
from hooks.admission.memory import DenialMemory
from hooks.drain.consequences import Verdict
from hooks.drain.model import DenialHistory, DrainContext, EvictionCase, ReadFailure, Review
from hooks.drain.reasons import Answer, Reason
from tests.support.drain.things import CASE, POD, decided

START = datetime(2026, 11, 29, 20, tzinfo=UTC)
TIMEOUT = timedelta(minutes=10)
SECOND = timedelta(seconds=1)
NOTHING = DenialHistory()
DENIED = Verdict(Answer.DENY, Reason.ROLLOUT_IN_PROGRESS, counts=True)
ASKED = replace(decided(CASE), counts=True)


def of(pod: str = "web-1", at: timedelta = timedelta(0)) -> EvictionCase:
    """A Pod that couldn't be read."""
    return EvictionCase(
        Review("shop", pod), DrainContext(START + at, TIMEOUT), ReadFailure("no answer")
    )


def read(at: timedelta = timedelta(0)) -> EvictionCase:
    """A Pod that could."""
    return replace(CASE, terms=DrainContext(START + at, TIMEOUT))


def test_the_first_denial_counts() -> None:
    memory = DenialMemory(TIMEOUT)
    assert memory.recall(read()) == read()
    memory.note(read(), DENIED)
    memory.note(read(SECOND), DENIED)
    later = memory.recall(read(2 * SECOND))
    assert later.remembered == DenialHistory(START)
    other = replace(read(), pod=replace(POD, uid="pod-b"))
    assert memory.recall(other).remembered == NOTHING


def test_time_begins_when_tracking_does_once() -> None:
    memory = DenialMemory(TIMEOUT)
    memory.note(read(), DENIED)
    memory.note(read(SECOND), ASKED)
    assert memory.recall(read(SECOND)).remembered == DenialHistory(START + SECOND, recorded=True)
    memory.note(read(2 * SECOND), ASKED)
    memory.note(read(3 * SECOND), DENIED)
    assert memory.recall(read(3 * SECOND)).remembered == DenialHistory(
        START + SECOND, recorded=True
    )


def test_an_answer_that_is_not_for_its_own_sake_is_not_noted() -> None:
    memory = DenialMemory(TIMEOUT)
    memory.note(read(), replace(DENIED, counts=False))
    memory.note(read(), Verdict(Answer.ALLOW, Reason.SUCCESSOR_READY))
    assert memory.recall(read()).remembered == NOTHING


def test_a_pod_that_cannot_be_read_is_known_by_its_name_until_it_can() -> None:
    memory = DenialMemory(TIMEOUT)
    memory.note(of(), DENIED)
    assert memory.recall(of()).remembered == DenialHistory(START)
    assert memory.recall(of("web-2")).remembered == NOTHING
    for found in (POD, None):
        memory.note(of(), DENIED)
        assert memory.recall(replace(of(), pod=found)).remembered == NOTHING
        assert memory.recall(of()).remembered == NOTHING


@pytest.mark.parametrize(
    ("timeout", "lasts"),
    [(4 * SECOND, timedelta(hours=1)), (timedelta(hours=1), timedelta(hours=2))],
)
def test_it_is_kept_until_nobody_has_asked_for_long(timeout: timedelta, lasts: timedelta) -> None:
    memory = DenialMemory(timeout)
    memory.note(read(), DENIED)
    assert memory.recall(read(lasts)).remembered == DenialHistory(START)
    assert memory.recall(read(2 * lasts)).remembered == DenialHistory(START)
    assert memory.recall(read(3 * lasts + SECOND)).remembered == NOTHING
    memory.note(read(3 * lasts + SECOND), DENIED)
    kept = memory.recall(read(3 * lasts + SECOND)).remembered
    assert kept == DenialHistory(START + 3 * lasts + SECOND)


def test_the_memory_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "MAX_REMEMBERED_PODS", 2)
    memory = DenialMemory(TIMEOUT)
    for pod in ("web-1", "web-2", "web-1", "web-3"):
        memory.note(of(pod), DENIED)
    kept = [memory.recall(of(pod)).remembered for pod in ("web-1", "web-2", "web-3")]
    assert kept == [DenialHistory(START), NOTHING, DenialHistory(START)]
