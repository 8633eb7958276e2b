"""Which lost placeholder is Kubernetes' own mistake, and what is compared then."""

from tests.support.scenarios.comparison import Compared, compare, differences, timelines
from tests.support.scenarios.evicted import TAINT_MANAGER, evicted, never_evicted
from tests.support.simulator.verdict.histories import (
    GOOD,
    POOL,
    HistoryBuilder,
    also,
    delete_decided,
    deleted,
    history_of,
    placeholder_created,
    placeholder_gone,
    placeholder_running,
)

PLACEHOLDER = "noderotation-surge-old"


def told_to_go(history: HistoryBuilder) -> None:
    why = {"type": "DisruptionTarget", "status": "True", "reason": TAINT_MANAGER}
    history.put("Pod", PLACEHOLDER, status={"phase": "Running", "conditions": [why]})


def by_mistake(history: HistoryBuilder) -> None:
    told_to_go(history)
    placeholder_gone(history)
    placeholder_created(history)
    placeholder_running(history)


def by_its_taint(history: HistoryBuilder) -> None:
    """The host is tainted indeed."""
    history.put("Node", "new", spec={"taints": [{"key": "any", "effect": "NoExecute"}]})
    by_mistake(history)


def by_somebody(history: HistoryBuilder) -> None:
    placeholder_gone(history)
    placeholder_created(history)
    placeholder_running(history)


def late(history: HistoryBuilder) -> None:
    """The rotation has gone on, and has to go back."""
    by_mistake(history)
    history.annotate("NodePool", POOL, active_rotation_state=None)
    delete_decided(history)


def test_it_is_as_if_the_first_one_had_been_bound_later() -> None:
    real = history_of(*also(by_mistake, before=delete_decided))
    assert [len(each) for each in evicted(real, POOL).values()] == [1]
    assert timelines(never_evicted(real, POOL), POOL) == timelines(history_of(*GOOD), POOL)
    assert compare("any", real, history_of(*GOOD)) == Compared((), in_full=True)


def test_it_may_happen_twice() -> None:
    before = GOOD[: GOOD.index(delete_decided)]
    real = history_of(*before, by_mistake, by_mistake, *GOOD[len(before) :])
    assert [len(each) for each in evicted(real, POOL).values()] == [2]
    assert compare("any", real, history_of(*GOOD)) == Compared((), in_full=True)


def test_what_had_gone_on_is_cut_before_its_anchor() -> None:
    real = history_of(*also(late, before=deleted))
    assert compare("any", real, history_of(*GOOD)) == Compared((), in_full=False)


def test_a_taint_that_is_there_is_no_mistake() -> None:
    real = history_of(*also(by_its_taint, before=delete_decided))
    assert evicted(real, POOL) == {}
    assert never_evicted(real, POOL) == real
    assert differences("any", real, history_of(*GOOD)) != []


def test_who_else_deletes_it_makes_a_difference() -> None:
    assert (
        differences("any", history_of(*also(by_somebody, before=delete_decided)), history_of(*GOOD))
        != []
    )


def test_one_that_isn_t_created_again_is_a_difference() -> None:
    steps = (*GOOD[: GOOD.index(delete_decided)], told_to_go, placeholder_gone)
    assert differences("any", history_of(*steps), history_of(*GOOD)) != []
