"""A failed move keeps its way back beside the real Karpenter's consolidation, and when a user stops it.

The nights run at the same time, each in its own NodePool.
"""

from collections.abc import Iterator

import pytest

from noderotation.simulator.cluster.controllers.kubelets import REJECTED_IMAGES
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing
from tests.support.real.e2e.bad_night import IMAGE, BadNight
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.nights import Night, playing_nights
from tests.support.real.e2e.plays import Plays
from tests.support.real.e2e.stage import HookServer
from tests.support.real.e2e.stages import DIES_AFTER


def neighbour_without_registry(night: BadNight) -> None:
    """Karpenter moves no neighbour to the failing successor, although no disruption budget stops it."""
    night.create_pool()
    _add_two_nodes(night)
    night.registry.is_down = True
    _only_the_scout_stops(night)
    night.await_recovery()


def neighbour_and_bad_image(night: BadNight) -> None:
    """With the defaults, the neighbour stays if new nodes can run no container."""
    night.create_pool(pauses_consolidation=True)
    _add_two_nodes(night)
    night.release_image({REJECTED_IMAGES: IMAGE})
    _only_the_scout_stops(night)
    night.await_recovery()


def neighbour_and_slow_scout(night: BadNight) -> None:
    """With the defaults, the neighbour stays while the successor waits for the scout."""
    night.create_pool(pauses_consolidation=True)
    _add_two_nodes(night, stop_slowly=True)
    night.registry.is_down = True
    _only_the_scout_stops(night)
    night.await_recovery()


def databases_await_the_scout(night: BadNight) -> None:
    """No single Pod with a volume is evicted, although the successor's template is tested."""
    night.create_pool()
    workloads = [night.database(f"db-{letter}", "500m") for letter in "abc"]
    workloads.append(night.deployment("web", "500m", replicas=3))
    for workload in workloads:
        # An evicted Pod could not even start on the old node.
        workload["spec"]["template"]["spec"]["containers"][0]["imagePullPolicy"] = "Always"
    night.add_node(*workloads)
    night.registry.is_down = True
    _only_the_scout_stops(night)


def pause_in_an_outage(night: BadNight) -> None:
    """After a pause, the empty old node stays, and the Pod goes back after ``recoveryTimeout``."""
    node = _take_a_database_down(night)
    night.command("pause", "--for=2h")
    night.wait_until("the old node is uncordoned", lambda: not night.is_cordoned(node))
    night.let_karpenter_act()
    assert node not in [pod["spec"]["nodeName"] for pod in night.world.pods()]
    night.end_recovery_timeout()
    _all_pods_are_back(night, node)


def abort_in_an_outage(night: BadNight) -> None:
    """After an abort, the Pod goes back without waiting for the 15 minutes of ``recoveryTimeout``."""
    node = _take_a_database_down(night)
    night.command("abort")
    _all_pods_are_back(night, node)


def pause_without_registry(night: BadNight) -> None:
    """After a pause, the Pod that has its image stays, and the other goes back after ``recoveryTimeout``."""
    node = _move_a_replica_without_registry(night)
    night.command("pause", "--for=2h")
    night.wait_until("the old node is uncordoned", lambda: not night.is_cordoned(node))
    night.let_karpenter_act()
    assert sum(map(is_pull_failing, night.world.pods())) == 1
    night.end_recovery_timeout()
    _all_pods_are_back(night, node)
    assert night.stopped() == ["web"]


def abort_without_registry(night: BadNight) -> None:
    """After an abort, the Pod goes back at once to the only node that has its image."""
    node = _move_a_replica_without_registry(night)
    night.command("abort")
    _all_pods_are_back(night, node)
    assert night.stopped() == ["web"]


def _add_two_nodes(night: BadNight, *, stop_slowly: bool = False) -> None:
    """Add nodes that are 77 % and 69 % full. The second one's Pods would fit beside the scout."""
    web = night.deployment("web", "600m", replicas=5)
    if stop_slowly:
        # Unlike a Deployment, a StatefulSet replaces a Pod only after that Pod has stopped.
        web["kind"] = "StatefulSet"
        web["spec"]["podManagementPolicy"] = "Parallel"
        web["spec"]["template"]["metadata"]["annotations"][DIES_AFTER] = "45s"
        web["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 60
    night.add_node(web)
    neighbour = night.add_node(night.deployment("shop", "1350m"), night.database("db", "1350m"))
    # The scout also fits on the neighbour. There it would meet no fault, and fill the node.
    taint = {"key": "noderotation-e2e/neighbour", "effect": "PreferNoSchedule"}
    night.stage.api.patch("Node", neighbour, {"spec": {"taints": [taint]}})


def _only_the_scout_stops(night: BadNight) -> None:
    night.move_until_a_pod_fails()
    night.let_karpenter_act()
    assert night.stopped() == ["web"]
    night.end_recovery_timeout()
    night.await_the_end()
    assert night.stopped() == ["web"]


def _take_a_database_down(night: BadNight) -> str:
    """Move a node's only Pod to a node that rejects it, and return the name of the empty node.

    After a failed pull, the Pod would go back at once, before any command.
    """
    night.create_pool()
    node = night.add_node(night.database("db", "2500m"))
    night.release_image({REJECTED_IMAGES: IMAGE})
    night.move_until_a_pod_fails()
    assert night.stopped() == ["db"]
    return node


def _move_a_replica_without_registry(night: BadNight) -> str:
    """Move one of two replicas to a node that cannot pull its image, and return the old node's name.

    The workload keeps a Ready Pod, so the failing Pod stays for ``recoveryTimeout``, and no command is late.
    """
    night.create_pool()
    node = night.add_node(night.deployment("web", "1500m", replicas=2))
    night.registry.is_down = True
    night.move_until_a_pod_fails()
    assert night.stopped() == ["web"]
    return node


def _all_pods_are_back(night: BadNight, node: str) -> None:
    night.await_recovery()
    night.await_the_end()
    night.await_recovery()
    nodes = [pod["spec"]["nodeName"] for pod in night.world.pods()]
    assert nodes == [node] * night.replicas
    assert not night.is_cordoned(node)


NIGHTS: dict[str, Night] = {
    night.__name__.replace("_", "-"): night
    for night in (
        neighbour_without_registry,
        neighbour_and_bad_image,
        neighbour_and_slow_scout,
        databases_await_the_scout,
        pause_in_an_outage,
        abort_in_an_outage,
        pause_without_registry,
        abort_without_registry,
    )
}


@pytest.fixture(scope="module")
def nights(
    request: pytest.FixtureRequest,
    plane: ControlPlane,
    installation: Installation,
    history: Recorder,
    server: HookServer,
) -> Iterator[Plays]:
    """Start the selected nights, with the graceful drain."""

    tests = {item.name for item in request.session.items}
    selected = {k: v for k, v in NIGHTS.items() if f"{test_the_way_back.__name__}[{k}]" in tests}
    with playing_nights(selected, plane, installation, history, server) as plays:
        yield plays


@pytest.mark.parametrize("night", NIGHTS)
def test_the_way_back(night: str, nights: Plays) -> None:
    nights.outcome(night)
