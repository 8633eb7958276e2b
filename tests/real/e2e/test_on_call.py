"""Holds with the real Prometheus, and notifications from two hook servers, on the real control plane."""

import json
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from itertools import cycle
from pathlib import Path

import pytest

from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing
from noderotation.simulator.cluster.objects import name_of, uid_of
from noderotation.simulator.verdict.queries import is_leaving
from tests.support.loopback import Loopback
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.progress import Say
from tests.support.real.e2e.stage import HookServer, RealStage, is_long_run
from tests.support.real.prometheus import ALERT, CRITICAL_ALERTS, real_prometheus
from tests.support.scenarios.apps import begin_apps, begin_together
from tests.support.scenarios.faults import PROBED_POD, annotate_new_nodes
from tests.support.scenarios.interposer import Interposer, Rule
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers
from tests.support.scenarios.policies import ALWAYS_OPEN, SAFETY


@contextmanager
def server_with(
    plane: ControlPlane, installation: Installation, pools: str, settings: Mapping[str, str]
) -> Iterator[HookServer]:
    installation.allow_evictions()
    installation.allow_patches()
    installation.allow_detaching()
    with HookServer(plane, installation, pools) as server:
        server.kill()
        server.start(settings)
        yield server


def test_an_alert_in_mid_move_stops_the_evictions_until_it_ends(
    plane: ControlPlane, installation: Installation, history: Recorder
) -> None:
    with ExitStack() as stack:
        prometheus = stack.enter_context(real_prometheus())
        settings = {"NODEROTATION_PROMETHEUS_URL": prometheus.url}
        server = stack.enter_context(server_with(plane, installation, "hold", settings))
        stage = RealStage("hold", plane, history, server, crowded=True)
        stack.callback(stage.remove_objects)
        driver = begin_together(stage, lodgers(stage.name, "web", "300m", 4), Shape())
        (claim,) = driver.originals
        originals = set(map(uid_of, driver.world.pods()))

        def kept_pods() -> int:
            return sum(uid_of(p) in originals and not is_leaving(p) for p in driver.world.pods())

        first_eviction = Rule(
            "POST",
            f"/api/v1/namespaces/{NAMESPACE}/pods/hold-web-.*/eviction",
            before=lambda _: prometheus.set_alert(firing=True),
        )
        holds = [{"name": "critical-alerts", "query": CRITICAL_ALERTS}]
        driver.govern(strategy="MoveFirst", safety=SAFETY | {"holdWhile": holds})
        with stage.intercept(first_eviction):
            driver.ask()
            postponed = driver.reported("RotationPostponed", claim)
        driver.cleared(after=driver.state("moving", claim).revision)
        driver.stays("no further Pod is evicted", lambda: kept_pods() == 3 and driver.unanchored())
        assert not driver.world.node_of(claim)["spec"].get("unschedulable")
        texts = (
            postponed.object["message"],
            driver.reported("OnHold", driver.pool).object["message"],
            stage.command("status", driver.pool).output,
        )
        assert [text for text in texts if "critical-alerts" not in text or ALERT not in text] == []
        assert stage.api.get("RotationPolicy", driver.pool)["status"]["heldBy"] == "holdWhile"

        prometheus.set_alert(firing=False)
        driver.finish()
        assert kept_pods() == 0
        told = stage.command("history", f"--pool={driver.pool}", "--output=json").output
        (incident,) = json.loads(told)["incidents"]
        assert "critical-alerts" in incident["message"]
        assert ALERT in incident["message"]


@pytest.mark.skipif(
    not is_long_run(), reason="tests/simulated/notify/test_nights.py plays it in seconds"
)
def test_two_servers_send_two_messages_for_ten_rotations_and_one_return(
    plane: ControlPlane, installation: Installation, history: Recorder, tmp_path: Path, say: Say
) -> None:
    with ExitStack() as stack:
        receiver = stack.enter_context(Loopback())
        (tmp_path / "urls").write_text(f"json://{receiver.address}/s3cret")
        settings = {
            "NODEROTATION_NOTIFY_URLS_FILE": str(tmp_path / "urls"),
            "NODEROTATION_CLUSTER_NAME": "prod",
        }
        servers = [
            stack.enter_context(server_with(plane, installation, "two", settings)) for _ in "ab"
        ]
        urls = cycle([server.url for server in servers])
        balancer = stack.enter_context(Interposer(lambda _: next(urls)))
        stack.enter_context(installation.front.to(balancer.url, "two"))
        stage = RealStage("two", plane, history, servers[0], crowded=True)
        stack.callback(stage.remove_objects)
        stack.enter_context(stage.probing())

        stuck = lodgers(stage.name, "stuck", "500m", 2)
        stuck["spec"]["template"]["metadata"]["annotations"] = PROBED_POD
        returning = begin_together(stage, stuck, Shape())
        annotate_new_nodes(returning.world, {MISSING_IMAGES: "work"})
        healthy = begin_apps(stage, [1] * 10, suffix="-healthy")
        pools = {"key": "pool", "operator": "In", "values": [returning.pool, healthy.pool]}
        returning.govern(
            {"parallelism": 5}, strategy="MoveFirst", nodePoolSelector={"matchExpressions": [pools]}
        )
        for claim in healthy.originals:
            healthy.ask_for(claim)
        healthy.finish()
        returning.ask()
        stage.wait_until(
            "a new Pod fails", lambda: any(map(is_pull_failing, returning.world.pods()))
        )
        returning.amend(safety={"recoveryTimeout": "1s"})
        returning.cleared(after=returning.reported("MoveReturned").revision)

        now = stage.now()
        edges = {"start": now - timedelta(hours=3), "end": now + timedelta(minutes=1)}
        returning.amend(
            maintenanceWindows=[ALWAYS_OPEN | {k: f"{at:%H:%M}" for k, at in edges.items()}]
        )
        stage.wait_until("the summary arrives", lambda: len(receiver.messages) >= 2)
        # Each change makes another server sync the policy and its NodePool.
        for count in range(4):
            returning.world.annotate_pool(nudge=str(count))
            stage.pause(3)

        went_back, summary = (each["message"] for each in receiver.messages)
        say(f"{went_back}\n\n{summary}")
        assert name_of(returning.world.node_of(returning.originals[0])) in went_back
        assert "Nodes rotated: 10. Moves that went back: 1." in summary
        logs = [server.logs[-1].read_text() for server in servers]
        assert ["rotation complete" in log and "s3cret" not in log for log in logs] == [True, True]
