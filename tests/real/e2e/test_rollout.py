"""One command rolls a new image out to three NodePools, and ``report --image`` shows when it is done."""

import json
from contextlib import ExitStack

import pytest

from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.progress import Say
from tests.support.real.e2e.stage import HookServer, RealStage, is_long_run
from tests.support.scenarios.driver import begin
from tests.support.scenarios.manifests import Shape

OLD, NEW, KEEP = "image-with-cve", "image-patched", "karpenter.sh/do-not-disrupt"


@pytest.mark.skipif(not is_long_run(), reason="runs only in make e2e-long")
def test_an_image_is_rolled_out_around_a_blocked_node(
    plane: ControlPlane, installation: Installation, history: Recorder, say: Say
) -> None:
    with ExitStack() as cleanup, HookServer(plane, installation, "patch") as server:
        stage = RealStage("patch", plane, history, server, crowded=True)
        cleanup.callback(stage.remove_objects)
        sizes = {"-a": 2, "-b": 1, "-c": 1}
        drivers = [begin(stage, Shape(stateful=0, stateless=n), name) for name, n in sizes.items()]
        world, blocked = drivers[0].world, drivers[0].originals[0]
        old = {claim for driver in drivers for claim in driver.originals}

        def claims() -> set[str]:
            return {claim for driver in drivers for claim in driver.world.claims()}

        def report() -> int:
            # Karpenter's KWOK provider reports no image, so the test does.
            for claim in claims():
                patch = json.dumps({"status": {"imageID": OLD if claim in old else NEW}})
                plane.api.kubectl(
                    "patch", "nodeclaim", claim, "--subresource=status", "--type=merge", "-p", patch
                )
            ran = stage.command("report", "--image", OLD, *(f"--pool={d.pool}" for d in drivers))
            say(ran.output)
            assert (KEEP in ran.output) == (ran.status == 1), "the report names the blocker"
            return ran.status

        node = world.node_of(blocked)["metadata"]["name"]
        world.annotate_node(node, {KEEP: "true"})
        for driver in drivers:
            driver.govern()
        assert report() == 1

        ran = stage.command("rotate", "--all-pools", "--image", OLD, "--by", "3h")
        say(ran.output)
        assert ran.status == 0, ran.output
        assert "No: 1 of 4 nodes will miss the deadline" in ran.output
        assert f"{blocked} will be late. The Node has the annotation {KEEP}" in " ".join(
            ran.output.split()
        )
        for driver in drivers:
            driver.finish([claim for claim in driver.originals if claim != blocked])
        assert (claims() & old, report()) == ({blocked}, 1)
        status = stage.command("status", world.name).output
        say(status)
        assert "1 node left (0 in progress, 1 blocked)" in status

        paused = stage.command("pause", "--all-pools", "--for", "2h")
        cleanup.callback(stage.command, "pause", "--all-pools", "--cancel")
        assert (paused.status, "No node will expire" in paused.output) == (0, True), paused.output
        world.annotate_node(node, {KEEP: None})
        before = claims()
        stage.pause(45)
        assert claims() == before
        assert "Ended the pause" in stage.command("pause", "--all-pools", "--cancel").output
        drivers[0].finish()
        assert report() == 0
        completed = [
            what for d in drivers for why, what in d.reports() if why == "RotationCompleted"
        ]
        assert sorted(completed) == sorted(old)
