"""Shows on histories written by hand that the verdict accepts a good move, and names each bad one."""

import json
from functools import partial

import pytest

from noderotation.simulator.verdict.checks import ALWAYS, complaints, judge
from noderotation.simulator.verdict.moves import kept_after_a_return
from noderotation.simulator.verdict.queries import (
    CLOSED,
    MOVE,
    POOL_LABEL,
    World,
    missing_successor,
)
from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.histories import (
    POOL,
    HistoryBuilder,
    Step,
    condition,
    history_of,
)

OWNER = {"kind": "StatefulSet", "name": "db", "controller": True}
SUPERSEDED, STANDING = True, False


def pod(name: str, node: str, history: HistoryBuilder) -> None:
    metadata = {"namespace": "default", "ownerReferences": [OWNER]}
    history.put("Pod", name, metadata=metadata, spec={"nodeName": node}, status=condition("Ready"))


def pair(history: HistoryBuilder) -> None:
    pod("db-0", "old", history)
    pod("db-1", "old", history)


def evicted(name: str, history: HistoryBuilder) -> None:
    history.gone("Pod", name)


def begun(history: HistoryBuilder) -> None:
    move = json.dumps({"successor": "new"})
    history.annotate(
        "NodeClaim", "old", state="moving", move=move, started_at="2026-01-03T01:00:00Z"
    )


def protected(history: HistoryBuilder) -> None:
    history.annotate("Pod", "db-0", do_not_disrupt="true")


def returned(history: HistoryBuilder) -> None:
    history.annotate("NodeClaim", "old", move=json.dumps({"successor": "new", "returned": "now"}))
    returns = {"moves": [{"claim": "old", "node": "old"}]}
    history.annotate("NodePool", POOL, returns=json.dumps(returns))


def with_returns(*superseded: bool) -> Step:
    moves = [{"claim": "old", "node": "old", "superseded": each} for each in superseded]
    return lambda history: history.annotate("NodePool", POOL, returns=json.dumps({"moves": moves}))


def reopened(history: HistoryBuilder) -> None:
    history.put("Node", "old", spec={})
    history.annotate("Node", "old", cordoned=None)


def unprotected(history: HistoryBuilder) -> None:
    history.annotate("Node", "old", **dict.fromkeys(histories.FROZEN))


def successor_deleted(history: HistoryBuilder) -> None:
    history.leave("NodeClaim", "new")


def ended(history: HistoryBuilder) -> None:
    history.annotate("NodeClaim", "old", state=None, move=None, started_at=None)


def with_strategy(strategy: str, history: HistoryBuilder) -> None:
    window = {"timezone": "UTC", "days": ["Sat"], "start": "00:00", "end": "04:00"}
    spec = {"nodePoolSelector": {}, "maintenanceWindows": [window], "strategy": strategy}
    history.put("RotationPolicy", "weekend", spec=spec)


def closed_for(claim: str | None, history: HistoryBuilder) -> None:
    history.put("Node", "old", metadata={"labels": {CLOSED: "true", POOL_LABEL: POOL}})
    history.annotate("Node", "old", closed_for=claim, do_not_disrupt="true")


FIRST_OUT, SECOND_OUT = partial(evicted, "db-0"), partial(evicted, "db-1")
FIRST_IN, SECOND_IN = partial(pod, "db-0", "new"), partial(pod, "db-1", "new")
FIRST_BACK = partial(pod, "db-0", "old")
SURGE = (
    histories.beginning,
    partial(with_strategy, "MoveFirst"),
    pair,
    histories.anchored,
    histories.cordoned,
    histories.placeholder_created,
    histories.host_there,
    histories.placeholder_running,
    histories.delete_decided,
)
BEGIN = (*SURGE, begun, histories.placeholder_gone)
DELETE = (histories.deleted, histories.claim_gone, histories.unfrozen, histories.cleared)
END = (successor_deleted, histories.unfrozen, ended, histories.cleared)


def test_a_good_move_passes() -> None:
    changes = history_of(*BEGIN, FIRST_OUT, FIRST_IN, SECOND_OUT, SECOND_IN, *DELETE)
    assert judge(changes, POOL).violations == ()


def test_a_good_return_passes() -> None:
    changes = history_of(*BEGIN, FIRST_OUT, returned, reopened, FIRST_BACK, *END)
    assert complaints(changes, POOL, ALWAYS) == []


@pytest.mark.parametrize(
    ("steps", "complaints_wanted"),
    [
        ((partial(with_strategy, "Surge"), unprotected, *END), 0),
        ((partial(with_strategy, "MoveFirst"), unprotected, *END), 1),
        ((partial(with_strategy, "Surge"), ended, *DELETE), 0),
        ((partial(with_strategy, "Surge"), *DELETE), 1),
        ((partial(with_strategy, "MoveFirst"), ended, *DELETE), 1),
        ((with_returns(SUPERSEDED), ended, *DELETE), 0),
        ((with_returns(SUPERSEDED), *DELETE), 1),
        ((with_returns(SUPERSEDED, STANDING), ended, *DELETE), 1),
        ((with_returns(), ended, *DELETE), 1),
        ((partial(closed_for, "another"), *END), 0),
        ((partial(closed_for, "old"), *END), 1),
        ((partial(closed_for, None), *END), 1),
    ],
)
def test_only_a_new_strategy_a_new_revision_or_another_move_may_change_a_kept_node(
    steps: tuple[Step, ...], complaints_wanted: int
) -> None:
    changes = history_of(*BEGIN, returned, reopened, *steps)
    assert len(complaints(changes, POOL, (kept_after_a_return,))) == complaints_wanted


@pytest.mark.parametrize(
    ("steps", "complaint"),
    [
        (
            (*SURGE, histories.placeholder_gone, begun),
            "successor_before_the_move: the move of old began although there is no placeholder",
        ),
        ((*SURGE, begun, FIRST_OUT), "the placeholder still occupied the successor"),
        ((*BEGIN, FIRST_OUT, SECOND_OUT), "StatefulSet db then lacked 2 of 2 Pods"),
        ((*BEGIN, protected, FIRST_OUT), "it has do-not-disrupt"),
        ((*BEGIN, FIRST_OUT, *DELETE), "old was deleted although StatefulSet db had not recovered"),
        ((*BEGIN, returned, *DELETE), "old was deleted although its move had gone back"),
        ((*BEGIN, returned, *END), "after old: cordon on Node old"),
        ((*BEGIN, returned, reopened, unprotected, *END), "no do-not-disrupt after the return"),
        ((*BEGIN, reopened, *END), "after old: do-not-disrupt on Node old"),
        ((*BEGIN, FIRST_OUT, FIRST_IN, returned, reopened, *END), "new was deleted although"),
    ],
)
def test_a_bad_move_is_named(steps: tuple[Step, ...], complaint: str) -> None:
    assert complaint in "\n".join(complaints(history_of(*steps), POOL, ALWAYS))


@pytest.mark.parametrize(
    ("surge", "is_accepted"),
    [
        ({}, False),
        ({"successorNodePools": {"matchLabels": {"team": "other"}}}, False),
        ({"successorNodePools": {"matchLabels": {"team": "shop"}}}, True),
    ],
)
def test_a_successor_may_be_only_in_a_selected_nodepool(
    surge: dict[str, object], *, is_accepted: bool
) -> None:
    host = {
        "metadata": {"name": "new", "labels": {POOL_LABEL: "spot"}},
        "status": condition("Ready"),
    }
    world: World = {
        "RotationPolicy": {("", POOL): {"spec": {"surge": surge}}},
        "NodePool": {
            ("", POOL): {"metadata": {}},
            ("", "spot"): {"metadata": {"labels": {"team": "shop"}}},
        },
        "NodeClaim": {("", "old"): {"metadata": {"annotations": {MOVE: '{"successor":"new"}'}}}},
        "Node": {("", "new"): host},
    }
    assert (missing_successor(world, POOL, "old", "old") is None) is is_accepted
