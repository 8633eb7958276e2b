"""Counts the requests that fail while a real node is replaced. ``make e2e-requests`` runs this file.

``tests/real/node/README.md`` describes the method.
"""

import itertools
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, closing, nullcontext

import pytest

from noderotation.simulator.verdict.queries import is_ready
from tests.support.checkout import ROOT
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.shapes import node
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.stage import run_command
from tests.support.real.node import layout
from tests.support.real.node.pool import PATIENCE
from tests.support.real.node.registry import Registry
from tests.support.real.node.traffic import results, servers, timers
from tests.support.real.node.traffic.client import RATE, Request, send_requests
from tests.support.real.node.traffic.faults import ServersRegistry, crashing_on_new_nodes
from tests.support.real.node.traffic.night import Night
from tests.support.real.node.traffic.results import (
    Arm,
    Result,
    Situation,
    cell_name,
    protected_cell_name,
)
from tests.support.real.shipped.shell import output
from tests.support.waiting import wait_until

CELLS: list[tuple[str, Arm, Situation, Sequence[servers.Workload]]] = [
    (cell_name(arm, situation), arm, situation, servers.MOVED)
    # MoveFirst comes first, because only its losses fail the run.
    for arm in (Arm.MOVEFIRST, Arm.DRIFT, Arm.EXPIRY, Arm.SURGE)
    for situation in Situation
    # Karpenter has no command that stops a drain.
    if arm.is_noderotation or situation is not Situation.PAUSE
]
CELLS += [
    (protected_cell_name(Arm.MOVEFIRST, situation), Arm.MOVEFIRST, situation, (servers.PROTECTED,))
    for situation in (Situation.HEALTHY, Situation.REGISTRY)
]


@pytest.fixture(scope="session")
def chart_values() -> Sequence[str]:
    return (
        "drain.replicas=1",
        f"drain.rolloutTimeout={timers.ROLLOUT_TIMEOUT}s",
        f"drain.enabledAnnotation={servers.GRACEFUL_DRAIN}",
    )


@pytest.fixture(scope="session")
def servers_registry(registry: Registry) -> Iterator[ServersRegistry]:
    registry.push_program("server", layout.folder() / layout.SERVER)
    with closing(ServersRegistry()) as running:
        yield running


@pytest.fixture(scope="session")
def _other_nodes(plane: ControlPlane) -> None:
    """Add the nodes for two of the three spread replicas, and wait until they accept Pods."""
    names = ("other-1", "other-2")
    for name in names:
        other = node(name, name)
        other["metadata"]["labels"]["pool"] = servers.OTHER_NODES
        plane.api.apply_objects(other)

    def accept_pods() -> bool:
        nodes = [plane.api.get("Node", name) for name in names]
        return all(is_ready(one) and not one["spec"].get("taints") for one in nodes)

    wait_until("the other nodes accept Pods", accept_pods, PATIENCE)


@pytest.fixture
def night(
    plane: ControlPlane, history: Recorder, _other_nodes: None, cell: str, arm: Arm
) -> Iterator[Night]:
    made = Night(plane.api, history, cell, arm)
    yield made
    made.remove()


@pytest.mark.parametrize(
    ("cell", "arm", "situation", "moved"), CELLS, ids=[each[0] for each in CELLS]
)
def test_a_night(
    plane: ControlPlane,
    night: Night,
    servers_registry: ServersRegistry,
    *,
    cell: str,
    arm: Arm,
    situation: Situation,
    moved: Sequence[servers.Workload],
) -> None:
    commit = output("git", "-C", ROOT, "describe", "--always", "--dirty")
    night.create(f"{servers_registry.address}/server:1", moved)
    addresses = night.addresses()
    _check_routing(night)

    with ThreadPoolExecutor(1) as client:
        with _fault(situation, servers_registry):
            # In the other situations, a new template would give noderotation a reason to be careful.
            night.begin(has_new_image=situation is Situation.CRASH)
            began = time.monotonic()
            sending = client.submit(send_requests, addresses, timers.NIGHT)
            if situation is Situation.PAUSE:
                wait_until("a Pod fails", night.has_met_fault, timers.FAULT, every=1)
                paused = run_command(plane, "pause", cell, "--for=2h")
                assert paused.status == 0, paused.output
            time.sleep(max(0.0, began + timers.FAULT - time.monotonic()))
        night.restart_failing_pods()
        requests = sending.result()

    result = Result(
        commit=commit,
        sent=timers.NIGHT * RATE,
        failed={name: len(_failed(requests, name)) for name in addresses},
        is_replaced=not night.has_old_node(),
        outages=[outage for name in addresses for outage in _outages(requests, name)],
        events=night.events(began),
    )
    print(f"\nFailed requests of {result.sent}: {result.failed}", *result.outages, sep="\n")

    # An arm that did nothing would lose no request, and an unfinished outage would be counted in part.
    events = "\n".join(result.events)
    if situation is Situation.HEALTHY:
        assert result.is_replaced, f"The old node was not replaced.\n{events}"
    else:
        assert night.has_met_fault(), f"No Pod met the fault.\n{events}"
    assert night.has_all_replicas(), f"The workloads have not recovered.\n{events}"
    results.save(cell, result)

    if arm is Arm.MOVEFIRST:
        losers = {name for name, count in result.failed.items() if count}
        if situation is Situation.HEALTHY:
            # A StatefulSet's only Pod must stop before its replacement can start.
            losers.discard(servers.STATEFUL.name)
        assert not losers, "\n".join([*result.outages, events])


def _check_routing(night: Night) -> None:
    """Verify that every Pod gets requests, and that none fails while no node is being replaced."""
    addresses = night.addresses()
    wait_until(
        "kube-proxy routes to each Service",
        lambda: not any(request.error for request in send_requests(addresses, 1)),
        PATIENCE,
    )
    # After this time, noderotation also counts the old node's template as tested.
    requests = send_requests(addresses, timers.CANARY_SOAK)
    assert [request for request in requests if request.error] == []
    pods = {pod["metadata"]["name"] for pod in night.pods()}
    assert {request.pod for request in requests} == pods


def _fault(situation: Situation, registry: ServersRegistry) -> AbstractContextManager[None]:
    if situation in (Situation.REGISTRY, Situation.PAUSE):
        return registry.down()
    if situation is Situation.CRASH:
        return crashing_on_new_nodes()
    return nullcontext()


def _failed(requests: Sequence[Request], service: str) -> list[Request]:
    return [request for request in requests if request.service == service and request.error]


def _outages(requests: Sequence[Request], service: str) -> Iterator[str]:
    """Describe each unbroken series of failed requests to a Service."""
    to_service = [request for request in requests if request.service == service]
    for has_failed, group in itertools.groupby(to_service, lambda request: bool(request.error)):
        if has_failed:
            series = list(group)
            errors = ", ".join(sorted({request.error for request in series}))
            yield f"{service}: from second {series[0].second} to {series[-1].second} ({errors})"
