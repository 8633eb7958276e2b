"""A history's file has all that a verdict needs, also what operators marked."""

from dataclasses import replace
from pathlib import Path

from noderotation.simulator.verdict.case import DO_NOT_DISRUPT, OperatorMark
from noderotation.simulator.verdict.checks import judge
from noderotation.simulator.verdict.history import Change, read, write
from noderotation.simulator.verdict.record import read_record, write_record
from tests.support.simulator.verdict.histories import GOOD, POOL, HistoryBuilder, history_of


def kept(history: HistoryBuilder) -> None:
    history.put("Node", "new", metadata={"annotations": {"karpenter.sh/do-not-disrupt": "true"}})


def history() -> list[Change]:
    """A good rotation after which an operator protects the new node, as an API server tells it."""
    changes = history_of(*GOOD, kept)
    for change in changes:
        change.object["metadata"]["resourceVersion"] = str(change.revision)
    return changes


MARK = OperatorMark("new", DO_NOT_DISRUPT, 25)


def test_a_record_is_read_as_it_was_written(tmp_path: Path) -> None:
    file, changes = tmp_path / "history.jsonl", history()
    ended = OperatorMark("old", "cordon", 3, until=4)
    write_record(changes, [MARK, ended], file)
    assert read_record(file) == (tuple(changes), (MARK, ended))
    assert read(file) == tuple(changes)
    first = file.read_text().splitlines()[0]
    assert first == (
        '{"operator": {"node": "new", "what": "do-not-disrupt", "since": 25, "until": null}}'
    )


def test_a_history_without_marks_has_none(tmp_path: Path) -> None:
    file = tmp_path / "history.jsonl"
    write(history(), file)
    assert read_record(file) == (tuple(history()), ())


def test_karpenters_planning_time_is_saved(tmp_path: Path) -> None:
    file, changes = tmp_path / "history.jsonl", history()
    changes[0] = replace(changes[0], planning=2.5)
    write(changes, file)
    assert read(file) == tuple(changes)


def test_the_verdict_needs_the_marks(tmp_path: Path) -> None:
    file = tmp_path / "history.jsonl"
    write_record(history(), [MARK], file)
    changes, marks = read_record(file)
    assert judge(changes, POOL, marks).is_pass
    write_record(history(), [], file)
    changes, marks = read_record(file)
    assert {one.check for one in judge(changes, POOL, marks).violations} == {"nothing_left"}
