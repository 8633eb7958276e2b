import re
from dataclasses import replace
from datetime import UTC, datetime
from inspect import signature
from pathlib import Path

import hooks
from hooks.protocol.nodepool_request import SyncRequest, parse_sync
from hooks.rotation.checks.may_start.candidate import PoolSituation
from hooks.rotation.model.observation import Observation, RotationSettings
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.writes import DeleteRotatedClaim
from hooks.sync.observe import observe_request
from tests.support.hook_calls.calls import settings_from
from tests.support.protocol.recorded import body, syncs

NOW = datetime(2026, 11, 29, 20, tzinfo=UTC)
NAMESPACE = "node-rotation-system"


def recorded() -> SyncRequest:
    """The recorded request that shows the most: six claims, two Nodes, one placeholder."""
    return parse_sync(
        body(max((one["request"] for one in syncs()), key=lambda one: len(str(one["related"]))))
    )


def seen(request: SyncRequest, *, suspended: bool = False) -> Observation:
    settings = replace(
        settings_from({}),
        suspend=suspended,
        namespace=NAMESPACE,
        placeholder_image="registry.example/pause:1",
    )
    return observe_request(request, NOW, settings)


def test_everything_of_the_request_and_the_settings_is_there() -> None:
    request = recorded()
    observation = seen(request, suspended=True)
    assert observation == Observation(
        now=NOW,
        pool=request.pool,
        policies=request.policies,
        claims=tuple(sorted(request.claims, key=lambda claim: claim.name)),
        nodes=tuple(sorted(request.nodes, key=lambda node: node.name)),
        placeholders=request.placeholders,
        pre_pull_pods=(),
        settings=RotationSettings(
            suspended=True, namespace=NAMESPACE, image="registry.example/pause:1"
        ),
        other_pools=(),
        lane_number=1,
        last_turn=True,
        examined={},
        emitted_events=(),
        failed_events=(),
        none_missing_at=None,
    )
    assert (len(observation.claims), len(observation.nodes), len(observation.placeholders)) == (
        6,
        2,
        1,
    )


def test_one_function_builds_all_observations_and_can_forget_no_field() -> None:
    root = Path(hooks.__file__).parents[1]
    sources = [p for each in ("hooks", "noderotation") for p in (root / each).rglob("*.py")]
    builders = [p.name for p in sources for _ in re.findall(r"\bObservation\(", p.read_text())]
    assert builders == ["observation.py"]
    for value in (Observation, DeleteRotatedClaim, PoolSituation):
        assert all(each.default is each.empty for each in signature(value).parameters.values())


def turned[T](things: tuple[T, ...], first: int, step: int) -> tuple[T, ...]:
    """The same in another order."""
    first %= len(things)
    return (things[first:] + things[:first])[::step]


def test_the_order_of_the_request_means_nothing() -> None:
    request = recorded()
    (policy,) = request.policies
    (placeholder,) = request.placeholders
    request = replace(
        request,
        policies=(policy, replace(policy, name="another"), replace(policy, name="zzz")),
        placeholders=(placeholder, replace(placeholder, name="another")),
    )
    expected = seen(request)
    for first in range(len(request.claims)):
        for step in (1, -1):
            mixed = replace(
                request,
                policies=turned(request.policies, first, step),
                claims=turned(request.claims, first, step),
                nodes=turned(request.nodes, first, step),
                placeholders=turned(request.placeholders, first, step),
            )
            assert seen(mixed) == expected


def test_a_pod_of_another_namespace_is_no_placeholder() -> None:
    request = recorded()
    stranger = Pod(name=request.placeholders[0].name, namespace="default")
    observation = seen(replace(request, placeholders=(stranger, *request.placeholders)))
    assert observation.placeholders == request.placeholders
