"""Where the searches about detached Pods start. The Deployment has one Pod, or two that its PDB requires."""

from functools import cache

from tests.support.api.live import Json
from tests.support.search.apps import is_detached, node_of, unready
from tests.support.search.around import Rules, rules
from tests.support.search.clock import in_next_phase
from tests.support.search.deployments import store, store_pods
from tests.support.search.explore import Beginning
from tests.support.search.move_beginnings import (
    SAFETY,
    is_decided,
    move_rules,
    successor_is_up,
    until,
)
from tests.support.search.rest import whole_pass
from tests.support.search.state import State


def _decided(policies: Rules, *pods: Json) -> State:
    state = successor_is_up(policies, *pods)._replace(deployment=store(2), min_available=2)
    return until(state, is_decided)


def _with_only_pod(policies: Rules) -> State:
    state = successor_is_up(policies, *store_pods("old", 1), has_new_image=True)
    return until(state._replace(deployment=store(1)), is_decided)


def _is_extra_pod_starting(state: State) -> bool:
    return any(node_of(pod) for pod in unready(state))


def _is_second_pod_starting(state: State) -> bool:
    return sum(node_of(pod) == "node-new" for pod in state.apps) == 2


def _late(state: State) -> State:
    """Return the state in which the starting Pod has had its time, even beside a healthy one."""
    assert any(map(is_detached, state.apps))
    return in_next_phase(in_next_phase(whole_pass(state)))._replace(has_bad_image=True)


@cache
def detach_beginnings() -> tuple[Beginning, ...]:
    """Return all beginnings about detached Pods."""
    safety = SAFETY | {"detachPods": True}
    harsh = move_rules("MoveFirst", safety)
    only = _with_only_pod(harsh)
    policies = rules(safety=safety, cooldownAfter="0s", strategy="MoveFirst")
    one = _decided(policies, *store_pods("old", 1), *store_pods("far", 1))
    both = _decided(policies, *store_pods("old", 2))
    return (
        Beginning("a PDB keeps one Pod", one, policies),
        Beginning("a PDB keeps both Pods", both, policies),
        Beginning("an extra Pod is late", _late(until(one, _is_extra_pod_starting)), policies),
        Beginning("the second Pod is late", _late(until(both, _is_second_pod_starting)), policies),
        Beginning("an only Pod is to be detached", only, harsh),
        Beginning(
            "an only Pod's replacement is late", _late(until(only, _is_extra_pod_starting)), harsh
        ),
    )
