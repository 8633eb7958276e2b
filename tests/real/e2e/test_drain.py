"""The graceful drain on the real control plane: eviction server, hook server, Deployments, evictors.

Owns the order: all scenes of the catalogue at the same time, each a test that waits until its own is
over; then one by one those that stop a server; then what all of them together asked of the API server.
"""

import os
import signal
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from hooks import names
from noderotation.simulator.verdict.history import write
from tests.support.real.e2e.api import GROUPS, Object
from tests.support.real.e2e.audit import HOOKS, asked, excesses, granted, idle
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.catalogue import SCENES, WITHOUT, Play, name_of
from tests.support.real.e2e.drain.flowschema import dispatched
from tests.support.real.e2e.drain.scene import (
    ADMITTED,
    DENIED,
    LONGEST,
    OPEN,
    PROTECTED,
    Scene,
    node_of,
    uid,
)
from tests.support.real.e2e.drain.scenes import replicas
from tests.support.real.e2e.drain.scenes.drains import one_graceful_rollout
from tests.support.real.e2e.drain.scenes.untouched import untouched
from tests.support.real.e2e.drain.server import GracefulDrain
from tests.support.real.e2e.drain.told import Told
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.played import FOLDER
from tests.support.real.e2e.plays import Plays
from tests.support.real.e2e.processes import Child
from tests.support.real.e2e.progress import Say
from tests.support.real.e2e.stage import is_long_run
from tests.support.waiting import wait_until

KINDS = (*GROUPS, "Deployment", "ReplicaSet", "EndpointSlice")
HERE = "tests/real/e2e/test_drain.py"
PROTECT = "NODEROTATION_PROTECT_LAST_REPLICA"
OPT_IN = "example.com/graceful"
OPT_OUT = "example.com/no-graceful-drain"
"""The label of the namespace that the webhook skips. The hook server must read Namespaces to see it."""


class Stages:
    """Makes the place of each scene, and clears it."""

    def __init__(self, plane: ControlPlane, history: Recorder, say: Say) -> None:
        """The namespaces are there already."""
        self._plane = plane
        self._history = history
        self._say = say

    def make(self, name: str, namespace: str = PROTECTED) -> Scene:
        """The place for one scene."""
        return Scene(name, self._plane, self._history, self._say, namespace)

    def singletons(self, *of: str) -> list[tuple[Scene, Object]]:
        """A place for each name, with two nodes and a singleton, and the Pod of that."""
        scenes = [self.make(one) for one in of]
        for scene in scenes:
            scene.nodes(2)
        return [(scene, scene.singleton()) for scene in scenes]

    def play(self, play: Play) -> None:
        """Play one; its line goes into ``scenes.log``, and its history where it is wanted."""
        name = name_of(play)
        scene = self.make(name, OPEN if play in WITHOUT else PROTECTED)
        begun, outcome = time.monotonic(), "passed"
        try:
            play(scene)
        except BaseException as error:
            outcome = f"failed ({error!r})"
            self._plane.keep_logs()
            raise
        finally:
            with (self._plane.logs / "scenes.log").open("a") as log:
                log.write(f"{name} {outcome} after {time.monotonic() - begun:.0f} s\n")
            folder = os.environ.get(FOLDER) or (self._plane.logs if outcome != "passed" else None)
            if folder:
                write(self._history.of(name), Path(folder) / f"{name}.jsonl")


@pytest.fixture(scope="module")
def drain(plane: ControlPlane, installation: Installation) -> Iterator[GracefulDrain]:
    """The graceful drain, installed; no server runs yet."""
    installed = GracefulDrain(plane, installation, OPT_OUT)
    installed.install()
    yield installed
    installed.remove()


@pytest.fixture(scope="module")
def drained(plane: ControlPlane) -> Iterator[Recorder]:
    """The history of all scenes."""
    with Recorder(plane.api, KINDS) as recorder:
        yield recorder


@pytest.fixture(scope="module")
def stages(plane: ControlPlane, drained: Recorder, say: Say) -> Iterator[Stages]:
    """Where scenes play; afterwards all of it is asked to go, and nothing waits for that."""
    api = plane.api
    for name, labels in ((PROTECTED, {}), (OPEN, {OPT_OUT: "true"})):
        metadata = {"name": name, "labels": labels}
        api.apply_objects({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata})
        # Without it no Pod may be created there.
        wait_until("there is an account", partial(_has_account, plane, name), LONGEST)
    yield Stages(plane, drained, say)
    for name in (PROTECTED, OPEN):
        api.delete("Namespace", name)
    # The next module runs `kubectl annotate --all`, which fails if one of these is deleted meanwhile.
    for kind in ("Deployment", "ReplicaSet"):
        for metadata in (one["metadata"] for one in api.find(kind)):
            if metadata["namespace"] in {PROTECTED, OPEN}:
                api.delete(kind, metadata["name"], metadata["namespace"])
    for node in api.find("Node", labelSelector="scene"):
        api.delete("Node", node["metadata"]["name"])
    for play in SCENES:
        for kind in ("NodePool", "RotationPolicy"):
            api.delete(kind, name_of(play))


@pytest.fixture(scope="class")
def hooks(installation: Installation) -> Iterator[Child]:
    """The hook server, which may also evict Pods."""
    installation.allow_evictions()
    with installation.hooks() as running:
        yield running


@pytest.fixture(scope="class")
def plays(
    request: pytest.FixtureRequest, drain: GracefulDrain, stages: Stages, hooks: Child
) -> Iterator[Plays]:
    """All scenes, with one eviction server that asks the API server for its certificate."""
    wanted = sorted(chosen(request), key=SCENES.index)
    with drain.serving() as server:
        begun = Plays({name_of(one): partial(stages.play, one) for one in wanted}, len(wanted))
        yield begun
        begun.close()
        server.require_running()
    hooks.require_running()


class TestAllAtOnce:
    """They share the servers, which are gone afterwards."""

    @pytest.mark.parametrize("play", SCENES, ids=name_of)
    @pytest.mark.replayed_with(f"{HERE}::test_the_rights_suffice")
    def test_beside_others(self, play: Play, plays: Plays) -> None:
        plays.outcome(name_of(play))


@pytest.mark.usefixtures("hooks")
class TestOneAfterTheOther:
    """Each with an eviction server of its own, which may die."""

    def test_a_server_that_is_away_holds_nobody(self, drain: GracefulDrain, stages: Stages) -> None:
        """Whether it hangs or is dead: the eviction is admitted."""
        (hung, held), (dead, left) = stages.singletons("the-server-hangs", "the-server-is-dead")
        with drain.serving(ask_for_a_certificate=False) as server:
            os.killpg(server.pid, signal.SIGSTOP)
            assert hung.evict(held).status == ADMITTED
            server.kill()
            assert dead.evict(left).status == ADMITTED
            # Ends when the Pod is gone.
            dead.drain(node_of(left))
        for scene, pod in ((hung, held), (dead, left)):
            assert uid(scene.only_pod()) != uid(pod)
            untouched(scene.told())

    def test_only_who_asked_for_it_is_protected(self, drain: GracefulDrain, stages: Stages) -> None:
        (inside, kept), (outside, left) = stages.singletons("opted-in", "not-opted-in")
        inside.change({"metadata": {"annotations": {OPT_IN: "true"}}})
        with drain.serving(settings={"NODEROTATION_ENABLED_ANNOTATION": OPT_IN}):
            assert inside.evict(kept).status == DENIED
            assert outside.evict(left).status == ADMITTED
            one_graceful_rollout(inside.cleared(), uid(kept))
        untouched(outside.told())
        assert dispatched(inside.api) > 0


def test_both_servers_may_die_in_the_middle(
    drain: GracefulDrain, installation: Installation, stages: Stages
) -> None:
    """All that they need to go on is on the Deployment; and nobody waits for ever."""
    (scene, pod), (late, other) = stages.singletons("both-servers-die", "nobody-rolls")
    late.change({"metadata": {"annotations": {names.DRAIN_ROLLOUT_TIMEOUT: "3s"}}})
    with drain.serving(ask_for_a_certificate=False) as server:
        assert late.evict(other).status == DENIED
        late.wait_for("its Event is there", lambda told: told.reports() != [])
        assert scene.evict(pod).status == DENIED
        # Whoever rolls out tells of an Event that may be lost here.
        server.kill()
    with drain.serving():
        assert scene.evict(pod).status == DENIED
        # The hook server is away, so nobody has ended the tracking.
        assert late.insist(other)[-1].status == ADMITTED
        assert len(late.told().tracked()) == 1
    with installation.hooks() as hooks:
        scene.touch()
        scene.restarted()
        # The hook server creates the Event after its patch, and no later sync repeats it.
        scene.wait_for("its Event is there", lambda told: told.reports() != [])
        hooks.kill()
    with installation.hooks():
        scene.touch()
        late.touch()
        one_graceful_rollout(scene.cleared(), uid(pod))
        told = late.cleared()
    assert (told.templates(), told.last_pods()) == (0, [uid(other)])
    assert told.reports() == [names.DRAIN_TRIGGERED, names.DRAIN_TIMEOUT]


def test_a_request_that_was_withdrawn_is_made_anew(
    drain: GracefulDrain, installation: Installation, stages: Stages
) -> None:
    """Paused before the hook server has rolled: the same webhook protects the same Pod again."""
    ((scene, pod),) = stages.singletons("withdrawn")
    with drain.serving():
        assert scene.evict(pod).status == DENIED
        scene.change({"spec": {"paused": True}})
        with installation.hooks():
            scene.touch()
            assert scene.cleared().marks().keys() == {"withdrawn-at"}
            scene.change({"spec": {"paused": False}})
            scene.await_status()
            scene.drain(node_of(pod))
            told = scene.cleared(times=2)
    assert (told.gaps(), len(told.restarts())) == ([], 1)


def test_one_of_several_replicas_is_kept(drain: GracefulDrain, stages: Stages) -> None:
    scene = stages.make("one-is-kept")
    scene.nodes(1)
    scene.deploy(scene.name, replicas=3)
    pods = replicas.await_ready(scene, scene.name, 3)
    scene.api.patch("Node", node_of(pods[0]), {"spec": {"unschedulable": True}})
    with drain.serving(settings={PROTECT: "true"}), ThreadPoolExecutor() as threads:
        answers = sorted(answer.status for answer in threads.map(scene.evict, pods))
    assert answers == [ADMITTED, ADMITTED, DENIED]


@pytest.mark.skipif(not is_long_run(), reason="takes minutes; run `make e2e-long`")
@pytest.mark.timeout(900)
@pytest.mark.parametrize("protect", ["true", "false"])
@pytest.mark.parametrize("evictor", [replicas.kubectl, replicas.karpenter])
def test_twenty_drains_of_replicas_on_one_node(
    evictor: Callable[[Scene], list[Told]], protect: str, drain: GracefulDrain, stages: Stages
) -> None:
    """Each drained node has all Pods of a Deployment with two replicas, and of one with three."""
    scenes = [stages.make(f"{evictor.__name__}-{protect}-{number}") for number in range(20)]
    with drain.serving_twice({PROTECT: protect}) as metrics, ThreadPoolExecutor(5) as threads:
        histories = [told for both in threads.map(evictor, scenes) for told in both]
        answered = [replicas.evictions_at(url) for url in metrics]
    down = sum(map(replicas.reached_zero, histories))
    scenes[0].say(
        f"{evictor.__name__}, protectLastReplica {protect}: {down} of {len(histories)} Deployments"
        f" reached zero Ready Pods; the webhook's replicas answered {answered} evictions"
    )
    assert all(answered)
    assert not any(told.templates() or names.DRAIN_TIMEOUT in told.reports() for told in histories)
    assert (down == 0) is (protect == "true")


@pytest.mark.parametrize("account", [HOOKS, names.EVICTION_SERVER])
@pytest.mark.once
def test_the_rights_suffice(
    account: str, plane: ControlPlane, drain: GracefulDrain, installation: Installation
) -> None:
    """Nothing was refused, and nothing asked that isn't granted."""
    assert drain is not None
    made = asked(plane.audit_log, account)
    assert excesses(made, granted(installation.manifests(), account)) == []


@pytest.mark.parametrize("account", [HOOKS, names.EVICTION_SERVER])
@pytest.mark.replayed_with(HERE)
def test_no_right_is_idle(
    account: str, plane: ControlPlane, drain: GracefulDrain, request: pytest.FixtureRequest
) -> None:
    """All scenes together use each right that the overlay grants."""
    unused = idle(asked(plane.audit_log, account), granted(drain.manifests(), account))
    # Only all of them need all.
    assert unused == set() or chosen(request) != set(SCENES)


def chosen(request: pytest.FixtureRequest) -> set[Play]:
    """The scenes that are tests of this run."""
    given = (getattr(item, "callspec", None) for item in request.session.items)
    played = (one.params.get("play") for one in given if one is not None)
    return {one for one in played if one in SCENES}


def _has_account(plane: ControlPlane, namespace: str) -> bool:
    return plane.api.find_one("ServiceAccount", "default", namespace) is not None
