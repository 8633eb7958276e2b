"""Rotations beside a descheduler that evicts from tainted and cordoned nodes, on a real control plane.

If the variable ``DESCHEDULER`` names the descheduler's binary, the nights run it. Otherwise they play it.
"""

import json
import os
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from functools import partial

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import name_of, namespace_of, uid_of
from noderotation.simulator.cluster.scheduling.taints import UNSCHEDULABLE
from noderotation.simulator.verdict.queries import annotation, is_leaving, is_ready, label
from tests.support.moves.descheduler import pods_to_evict
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.bad_night import BadNight
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.nights import playing_nights
from tests.support.real.e2e.plays import Plays
from tests.support.real.e2e.processes import Child
from tests.support.real.e2e.stage import HookServer
from tests.support.scenarios.manifests import job

_PLUGIN = "RemovePodsViolatingNodeTaints"
_PERIOD = 3
"""The seconds between two runs of the descheduler."""
_RECOVERY_TIMEOUT = "30s"


def _descheduling(
    plane: ControlPlane, pool: str, excluded: Sequence[str] = ()
) -> AbstractContextManager[None]:
    """Run a descheduler for the NodePool's nodes until the end of ``with``."""
    if binary := os.environ.get("DESCHEDULER"):
        return _real_descheduler(binary, plane, pool, excluded)
    return _played_descheduler(plane, pool, excluded)


@contextmanager
def _real_descheduler(
    binary: str, plane: ControlPlane, pool: str, excluded: Sequence[str]
) -> Iterator[None]:
    profile = {
        "name": "default",
        "pluginConfig": [{"name": _PLUGIN, "args": {"excludedTaints": list(excluded)}}],
        "plugins": {"deschedule": {"enabled": [_PLUGIN]}},
    }
    policy = {
        "apiVersion": "descheduler/v1alpha2",
        "kind": "DeschedulerPolicy",
        "nodeSelector": f"{names.NODEPOOL_LABEL}={pool}",
        "profiles": [profile],
    }
    path = plane.logs / f"descheduler-{pool}.json"
    path.write_text(json.dumps(policy))
    command = [
        binary,
        f"--client-connection-kubeconfig={plane.kubeconfig}",
        f"--policy-config-file={path}",
        f"--descheduling-interval={_PERIOD}s",
        "--secure-port=0",
    ]
    child = Child(f"descheduler-{pool}", command, plane.logs)
    try:
        yield
    finally:
        try:
            child.require_running()
        finally:
            child.stop()


@contextmanager
def _played_descheduler(plane: ControlPlane, pool: str, excluded: Sequence[str]) -> Iterator[None]:
    ending = threading.Event()

    def run() -> None:
        while not ending.wait(_PERIOD):
            nodes = plane.api.find("Node", labelSelector=f"{names.NODEPOOL_LABEL}={pool}")
            pods = plane.api.find("Pod", labelSelector=f"pool={pool}")
            for pod in pods_to_evict(nodes, pods, excluded):
                precondition = {"preconditions": {"uid": uid_of(pod)}}
                plane.api.evict(name_of(pod), namespace_of(pod), precondition)

    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(run)
        try:
            yield
        finally:
            ending.set()
            running.result()


def evicted_pod_goes_back(plane: ControlPlane, night: BadNight) -> None:
    """The descheduler evicts a database before its successor exists. It fails there, and goes back."""
    node = _add_two_nodes(night)
    _release_bad_image(night)
    with _descheduling(plane, night.stage.name):
        night.request_rotation(_RECOVERY_TIMEOUT)
        night.wait_until("the descheduler evicts the database", lambda: night.stopped() == ["db"])
        assert not annotation(night.world.pool(), names.MOVES_FIRST)
        night.wait_until(
            "the move goes back", lambda: bool(annotation(night.world.pool(), names.RETURNS))
        )
        night.await_recovery()
        assert _pod_of(night, "db")["spec"]["nodeName"] == node
        assert night.stopped() == ["db"]


def halt_launches_no_series(plane: ControlPlane, night: BadNight) -> None:
    """After a surge onto a bad image, the descheduler empties the halt's closed node, and no later one."""
    _add_two_nodes(night)
    _release_bad_image(night)
    stage = night.stage
    claims: set[str] = set()

    def note_claims(condition: Callable[[], bool]) -> bool:
        claims.update(night.world.claims())
        return condition()

    def is_halted() -> bool:
        return bool(annotation(night.world.pool(), names.VERIFICATION_FAILED))

    with _descheduling(plane, stage.name):
        night.request_rotation(_RECOVERY_TIMEOUT, strategy="Surge")
        stage.wait_until("the NodePool is halted", partial(note_claims, is_halted))
        at_the_halt = len(claims)
        # That is time for two more failures, each of which would close a node and launch the next.
        end = time.monotonic() + 120
        stage.wait_until("time has passed", partial(note_claims, lambda: time.monotonic() > end))
    assert len(claims) <= at_the_halt + 1
    assert is_ready(_pod_of(night, "other"))


def excluded_taints_spare_a_job(plane: ControlPlane, night: BadNight) -> None:
    """With the arguments from the guide, a protected Job keeps running on its closed node."""
    node = _add_two_nodes(night)
    night.stage.api.apply_objects(job(night.stage.name, "1", {names.DO_NOT_DISRUPT: "true"}))
    night.wait_until("the Job runs", lambda: sum(map(is_ready, night.world.pods())) == 3)
    running = _pod_of(night, "job")
    with _descheduling(plane, night.stage.name, (names.CLOSED, UNSCHEDULABLE)):
        night.request_rotation()
        night.wait_until(
            "the node is closed",
            lambda: bool(label(night.stage.api.get("Node", node), names.CLOSED)),
        )
        night.let_karpenter_act()
    assert uid_of(_pod_of(night, "job")) == uid_of(running)
    assert night.stopped() == []


def _add_two_nodes(night: BadNight) -> str:
    """Return the name of a database's node. The descheduler needs a second one, which is never rotated."""
    night.create_pool(pauses_consolidation=True)
    # The descheduler's chart spares Pods that have a PersistentVolumeClaim.
    node = night.add_node(night.deployment("db", "2500m") | {"kind": "StatefulSet"})
    other = night.add_node(night.deployment("other", "3500m"))
    night.world.annotate_node(other, {names.DO_NOT_DISRUPT: "true"})
    return node


def _release_bad_image(night: BadNight) -> None:
    """Let new nodes join late enough for the descheduler to act first, and let no Pod work there."""
    night.world.register_after("20s")
    night.release_image({READY_AFTER: "never"})


def _pod_of(night: BadNight, app: str) -> Object:
    pods = (pod for pod in night.world.pods() if not is_leaving(pod))
    (pod,) = (pod for pod in pods if label(pod, "app") == f"{night.stage.name}-{app}")
    return pod


NIGHTS = {
    night.__name__.replace("_", "-"): night
    for night in (evicted_pod_goes_back, halt_launches_no_series, excluded_taints_spare_a_job)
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
    selected = {
        name: partial(night, plane)
        for name, night in NIGHTS.items()
        if f"{test_beside_a_descheduler.__name__}[{name}]" in tests
    }
    with playing_nights(selected, plane, installation, history, server) as plays:
        yield plays


@pytest.mark.parametrize("night", NIGHTS)
def test_beside_a_descheduler(night: str, nights: Plays) -> None:
    nights.outcome(night)
