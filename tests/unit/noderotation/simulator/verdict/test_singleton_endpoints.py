"""The Service of a singleton always has a ready endpoint, unless its Pod fails by itself."""

from collections.abc import Callable
from typing import Any

import pytest

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.checks import judge
from noderotation.simulator.verdict.singletons import ready_endpoint_remains
from tests.support.simulator.verdict.histories import POOL, HistoryBuilder
from tests.support.simulator.verdict.singletons import (
    UNREADY,
    endpoints,
    evicted,
    pod,
    put,
    singleton,
)

GAP = "Service shop/till had no ready endpoint: Pod till-1 was removed before its replacement was Ready"


def gaps(history: HistoryBuilder) -> list[str]:
    return ready_endpoint_remains(Case(history.changes, POOL))


def test_the_last_ready_endpoint_goes_with_its_pod() -> None:
    history = evicted(singleton())
    endpoints(history, waiting=(1,))
    assert gaps(history) == [GAP]


def test_the_gap_is_told_once() -> None:
    history = evicted(singleton())
    endpoints(history)
    history.gone("Pod", "till-1")
    pod(history, 2, UNREADY)
    endpoints(history, waiting=(2,))
    history.gone("EndpointSlice", "till-x")
    assert gaps(history) == [GAP]


def test_a_slice_that_goes_takes_its_endpoints_along() -> None:
    history = evicted(singleton())
    history.gone("EndpointSlice", "till-x")
    assert gaps(history) == [GAP]


@pytest.mark.parametrize(
    "after",
    [
        lambda history: endpoints(history, 2, waiting=(1,)),
        lambda history: endpoints(history, 1, 2),
    ],
)
def test_another_ready_endpoint_is_enough(after: Callable[[HistoryBuilder], None]) -> None:
    history = singleton()
    pod(history, 2)
    evicted(history)
    after(history)
    assert gaps(history) == []


def test_another_slice_of_the_service_is_enough() -> None:
    history = singleton()
    pod(history, 2)
    endpoints(history, 2, name="till-y")
    evicted(history)
    endpoints(history)
    assert gaps(history) == []


def test_a_pod_that_fails_by_itself_makes_no_gap_of_ours() -> None:
    history = singleton()
    pod(history, 1, UNREADY)
    endpoints(history, waiting=(1,))
    assert gaps(history) == []


def test_endpoints_of_nobody_and_slices_without_any() -> None:
    history = singleton()
    history.put("EndpointSlice", "odd", metadata={"namespace": "shop"})
    nobody: Any = [{"conditions": {}}, {}, {"targetRef": {"name": "till-9"}}]
    nothing: Any = None
    history.put("EndpointSlice", "odd", endpoints=nobody)
    history.put("EndpointSlice", "odd", endpoints=nothing)
    assert gaps(history) == []
    assert judge(history.changes, POOL).violations[0].check != "readable"


def test_an_endpoint_of_which_nothing_is_said_is_ready() -> None:
    history = singleton()
    silent: Any = [{"targetRef": {"name": "till-1"}}]
    put(history, "EndpointSlice", "till-x", endpoints=silent)
    evicted(history)
    endpoints(history)
    assert gaps(history) == [GAP]
