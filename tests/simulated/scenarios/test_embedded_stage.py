"""What a scenario may rely on, on the embedded cluster as on a real one."""

from datetime import timedelta
from typing import override

import pytest

from hooks.cluster.lists import SharedLists
from hooks.cluster.verbs import ApiClient
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.holds import RunQueries
from hooks.rotation.model.observation import Observation
from hooks.sync.nodepool import NodePoolSync
from noderotation.simulator.cluster.objects import Obj
from tests.support.scenarios.catalogue.pools import idles
from tests.support.scenarios.driver import PLACEHOLDERS, RotationDriver, begin
from tests.support.scenarios.embedded_hooks import STARTING
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.interposer import Sent
from tests.support.scenarios.manifests import Shape


def surging(stage: EmbeddedStage) -> RotationDriver:
    """A pool of one node that is to be rotated."""
    driver = begin(stage, Shape(stateful=0))
    driver.govern()
    driver.ask()
    return driver


def test_a_moment_is_seen_when_all_is_done() -> None:
    with EmbeddedStage("seen") as stage:
        name = surging(stage).placeholder().name
        (told,) = stage.api.get("Pod", name, PLACEHOLDERS)["status"]["conditions"]
    assert (told["type"], told["status"]) == ("PodScheduled", "False")


def test_what_happens_within_a_call_takes_no_time() -> None:
    dead: list[Sent] = []
    with EmbeddedStage("killed") as stage:
        driver = begin(stage, Shape(stateful=0))
        driver.govern()
        before = stage.now()

        def kill(sent: Sent) -> None:
            stage.hooks.kill()
            dead.append(sent)

        with stage.intercept(driver.patch('"pending"', after=kill)):
            driver.ask()
            stage.wait_until("the hook server is dead", lambda: bool(dead))
        assert stage.now() == before


def test_programs_take_their_time_to_start() -> None:
    with EmbeddedStage("started") as stage:
        before = stage.now()
        assert stage.command("abort", "nothing").status != 0
        stage.hooks.kill()
        stage.hooks.start()
        assert stage.now() - before == timedelta(seconds=2 * STARTING)


def test_deletions_are_in_the_background_unless_told_otherwise() -> None:
    with EmbeddedStage("deleted") as stage:
        begin(stage, Shape(stateful=0))
        stage.api.delete("Deployment", "deleted", "default", foreground=True)
        stage.api.delete("DaemonSet", "deleted", "default")
        kinds = ("Deployment", "DaemonSet")
        found = [stage.api.find_one(kind, "deleted", "default") for kind in kinds]
    assert [_finalizers(one) for one in found] == [["foregroundDeletion"], None]


def _finalizers(one: Obj | None) -> object:
    return one and one["metadata"]["finalizers"]


def test_a_write_in_each_pass_is_no_idling(monkeypatch: pytest.MonkeyPatch) -> None:
    decide_and_apply = NodePoolSync.decide_and_apply

    def chatter(
        self: NodePoolSync,
        obs: Observation,
        api: ApiClient,
        request_id: str,
        shared: SharedLists,
        run_queries: RunQueries,
    ) -> Decision:
        done = decide_and_apply(self, obs, api, request_id, shared, run_queries)
        api.create_event("default", _event(f"noderotation-{request_id}"))
        return done

    with EmbeddedStage("idle") as stage:
        driver = surging(stage)
        driver.finish()
        idles(driver, 120.0)
        monkeypatch.setattr(NodePoolSync, "decide_and_apply", chatter)
        with pytest.raises(AssertionError):
            idles(driver, 120.0)


class Marking(EmbeddedStage):
    """A cluster on which, while time goes by, somebody marks each Node."""

    @override
    def pause(self, seconds: float) -> None:
        super().pause(seconds)
        marks = {"metadata": {"annotations": {"noderotation.io/surge-for": "somebody"}}}
        for node in self.api.find("Node"):
            self.api.patch("Node", node["metadata"]["name"], marks)


def test_a_mark_on_a_node_is_no_idling() -> None:
    with Marking("marked") as stage:
        driver = begin(stage, Shape(stateful=0))
        with pytest.raises(AssertionError):
            idles(driver, 1.0)


def _event(name: str) -> Obj:
    return {
        "apiVersion": "events.k8s.io/v1",
        "kind": "Event",
        "metadata": {"name": name, "namespace": "default"},
        "eventTime": "2026-11-30T02:00:00.000000Z",
        "reportingController": "noderotation.io/hooks",
        "reportingInstance": "noise",
        "action": "Noise",
        "reason": "Noise",
        "type": "Normal",
        "note": "noise",
        "regarding": {"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "name": "idle"},
    }
