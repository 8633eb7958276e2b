"""Turns the objects of a request into the input of the hook's decisions."""

from datetime import datetime

from hooks.rotation.model.observation import Observation, RotationSettings, observe
from tests.support.search.clock import now_of
from tests.support.search.state import Groups, State


def observation(state: State, request: Groups) -> Observation:
    """What a request of these groups says."""
    assert request.pool is not None
    return observe(
        datetime.fromisoformat(now_of(state)),
        request.pool.value,
        policies=(state.policy.value,) if state.policy is not None else (),
        claims=(claim.value for claim in request.claims),
        nodes=(node.value for node in request.nodes),
        pods=(pod.value for pod in request.pods),
        settings=RotationSettings(),
    )
