"""Shows on histories written by hand that the verdict accepts a good move, and names each bad one."""

import json
from functools import partial

import pytest

from noderotation.simulator.verdict.checks import ALWAYS, complaints, judge
from noderotation.simulator.verdict.moves import kept_after_a_return
from noderotation.simulator.verdict.other_pools import own_pool_first
from noderotation.simulator.verdict.queries import (
    CLOSED,
    HELD,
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
        ({}, True),
        ({"successorNodePools": {"matchLabels": {"team": "other"}}}, False),
        ({"successorNodePools": {"matchLabels": {"team": "shop"}}}, True),
    ],
)
def test_a_successor_may_be_only_in_a_nodepool_that_the_policy_allows(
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


def with_limit(nodes: int) -> Step:
    return lambda history: history.put("NodePool", POOL, spec={"limits": {"nodes": nodes}})


def drifted(reason: str) -> Step:
    conditions = [{"type": "Drifted", "status": "True", "reason": reason}]
    status = {"nodeName": "old", "conditions": conditions}
    return lambda history: history.put("NodeClaim", "old", status=status)


def host_in_another_pool(history: HistoryBuilder) -> None:
    labels = {POOL_LABEL: "spot"}
    history.put("Node", "new", metadata={"labels": labels}, status=condition("Ready"))


@pytest.mark.parametrize(
    ("state", "complaints_wanted"),
    [
        (with_limit(0), 0),
        (with_limit(1), 0),
        (with_limit(2), 1),
        (drifted("NodePoolDrifted"), 0),
        (drifted("ImageDrifted"), 1),
    ],
)
def test_by_default_pods_leave_only_a_nodepool_that_is_retired_full_or_changed(
    state: Step, complaints_wanted: int
) -> None:
    changes = history_of(
        histories.beginning, state, histories.anchored, host_in_another_pool, begun
    )
    assert len(complaints(changes, POOL, (own_pool_first,))) == complaints_wanted


@pytest.mark.parametrize(
    ("strategy", "reason", "is_accepted"),
    [
        ("MoveFirst", "ImagePullBackOff", True),
        ("MoveFirst", "CreateContainerError", False),
        ("Surge", "ImagePullBackOff", False),
    ],
)
def test_only_a_move_may_begin_while_the_placeholder_lacks_its_image(
    strategy: str, reason: str, *, is_accepted: bool
) -> None:
    def waits(history: HistoryBuilder) -> None:
        containers = [{"state": {"waiting": {"reason": reason}}}]
        status = {"phase": "Pending", "containerStatuses": containers}
        history.put("Pod", "noderotation-surge-old", status=status)

    changes = history_of(*SURGE, partial(with_strategy, strategy), waits, begun)
    assert (complaints(changes, POOL, ALWAYS) == []) is is_accepted


@pytest.mark.parametrize("is_drifted", [True, False])
def test_only_a_drifted_node_may_stay_held_after_an_attempt(*, is_drifted: bool) -> None:
    def held(history: HistoryBuilder) -> None:
        history.put("Node", "old", metadata={"labels": {HELD: "true", POOL_LABEL: POOL}})
        history.annotate("Node", "old", surge_for=None)

    drift = [drifted("ImageDrifted")] if is_drifted else []
    changes = history_of(*BEGIN, *drift, reopened, held, *END)
    assert (complaints(changes, POOL, ALWAYS) == []) is is_drifted
