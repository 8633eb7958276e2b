"""Upgrades from the previous release while nodes are being rotated and a NodePool is halted.

The policies follow the changelog's steps for keeping the old behaviour. The previous release comes from git.
Its CRDs and permissions need a control plane of their own, so only ``make e2e-upgrade`` collects this file.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from typing import Final

import pytest
import requests

from hooks.protocol.disruption import parse_disruption
from hooks.protocol.karpenter import parse_nodepool
from hooks.rotation.model.disruption import Disruption
from noderotation.doctor.report import EXIT_INCOMPLETE
from noderotation.simulator.verdict.lifecycle import all_replaced
from noderotation.simulator.verdict.queries import anchors, has_condition
from tests.support.checkout import PREVIOUS_RELEASE, ROOT
from tests.support.compatibility.upgrade_note import AFTER_THE_UPGRADE, BEFORE_THE_UPGRADE
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation, command, python_path
from tests.support.real.e2e.stage import HookServer, RealStage
from tests.support.real.e2e.visible import visibly_running
from tests.support.real.e2e.world import World
from tests.support.real.shipped.following import NOON, zone_at
from tests.support.scenarios.apps import RACES, begin_apps
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.faults import PROBED_POD, set_image
from tests.support.scenarios.managed_budgets import DEFAULT
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import SAFETY, policy
from tests.support.scenarios.stage import Object
from tests.support.seed_settings import surge_only

SUGGESTED: Final = "suggested-pool"


@pytest.fixture(scope="session")
def installation(
    plane: ControlPlane, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Installation]:
    """Install the previous release, with the versions of the Python packages that it was released with."""
    folder = tmp_path_factory.mktemp("release")
    archive = subprocess.check_output(["git", "archive", PREVIOUS_RELEASE], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=folder, check=True)
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--no-compile", "--target", "."]
    requirements = ["--no-deps", "--require-hashes", "-r", "requirements/runtime.txt"]
    subprocess.run([*pip, *requirements], cwd=folder, check=True)
    installed = Installation(plane)
    installed.release = folder
    installed.install()
    with installed.controller():
        yield installed


def test_rotations_continue_and_a_halt_stays(
    plane: ControlPlane, installation: Installation, history: Recorder
) -> None:
    installation.allow_evictions()
    installation.allow_patches()
    installation.allow_detaching()
    with HookServer(plane, installation) as server, visibly_running(plane):
        _apply_suggestion_of_release(plane, installation)
        stages = [
            RealStage(name, plane, history, server, crowded=True)
            for name in ("halted", "draining", "surging")
        ]
        with stages[0].probing():
            halted, draining, surging = _halt(stages[0]), _drain(stages[1]), _surge(stages[2])
            # The archive has no bytecode, so only a server that imported its code can have written any.
            assert installation.release is not None
            assert (installation.release / "hooks/sync/__pycache__").is_dir(), (
                "the previous release has run so far"
            )
            with pytest.raises(requests.HTTPError, match="422"):
                halted.amend(**AFTER_THE_UPGRADE)
            server.kill()
            assert [len(anchors(one.world.pool())) for one in (draining, surging)] == [1, 2]

            installation.release = None
            # The API server ends the watches of a kind whose CRD changes.
            history.expect_a_gap()
            plane.api.apply_objects(*installation.manifests())
            server.start()
            for driver in (halted, draining, surging):
                driver.amend(**AFTER_THE_UPGRADE)

            draining.world.require_available(draining.world.size - 1)
            surging.world.register_after("0s")
            surging.thaw()
            for driver in (draining, surging):
                _assert_each_node_is_rotated_once(driver)

            assert len(halted.rotations()) == 1
            assert plane.api.get("RotationPolicy", halted.pool)["status"]["pools"][0]["halted"]
            assert halted.complaints(without=[all_replaced]) == []
            (broken,) = halted.brought()
            set_image(halted.world, "0s")
            halted.reported("RotationResumed", halted.pool)
            halted.finish()
            first, repaired, last = (one.claim for one in halted.rotations())
            assert (repaired, sorted([first, last])) == (broken, halted.originals)

        _assert_drift_has_stayed_blocked(plane, history)


def _disruption(plane: ControlPlane) -> Disruption:
    return parse_disruption(plane.api.get("NodePool", SUGGESTED))


def _suggest(plane: ControlPlane, installation: Installation) -> None:
    """Run ``suggest --apply`` of the installed release, and verify that its policy is in place."""
    flags = [f"--pool={SUGGESTED}", "--apply", "--yes", f"--kubeconfig={plane.kubeconfig}"]
    hours = ["--start=02:00", "--end=06:00", f"--timezone={zone_at(NOON)}"]
    done = subprocess.run(
        [command()[0], "suggest", *flags, *hours],
        env={**os.environ, **python_path(installation.release)},
        capture_output=True,
        text=True,
        check=False,
    )
    output = done.stdout + done.stderr
    # The last step is doctor, which reaches no Pod here, and may find no other evidence of a sync yet.
    assert done.returncode in {0, EXIT_INCOMPLETE}, output
    policies = plane.api.find("RotationPolicy")
    assert [has_condition(each, "Ready") for each in policies] == [True], output


def _purposes(plane: ControlPlane) -> list[str]:
    return [each.purpose for each in _disruption(plane).own]


def _apply_suggestion_of_release(plane: ControlPlane, installation: Installation) -> None:
    """Create a NodePool with a Drifted node, whose budgets the previous release keeps."""
    pool = node_pool(SUGGESTED, Shape(lifetime="720h"))
    del pool["spec"]["disruption"]
    plane.api.apply_objects(node_class(SUGGESTED), pool, lodgers(SUGGESTED, "web", "1"))
    World(plane.api, SUGGESTED).await_lodgers("web")
    _suggest(plane, installation)
    assert _purposes(plane) == ["drift"]
    plane.api.patch(
        "NodePool", SUGGESTED, {"spec": {"template": {"metadata": {"labels": {"a": "b"}}}}}
    )


def _assert_drift_has_stayed_blocked(plane: ControlPlane, history: Recorder) -> None:
    world = World(plane.api, SUGGESTED)
    (claim,) = world.claims()
    assert has_condition(world.claim(claim), "Drifted")
    assert _disruption(plane).of_user == (DEFAULT,)
    # The other NodePools have rotated nodes within the last hour.
    assert _purposes(plane) == ["drift", "pause"]
    history.catch_up("NodePool", fields=f"metadata.name={SUGGESTED}")
    versions = (e.object for e in history.changes if e.kind == "NodePool" and e.name == SUGGESTED)
    held = [parse_nodepool(each).drift_is_held for each in versions]
    assert all(held[held.index(True) :]), "drift was never unblocked"


def _govern(driver: RotationDriver, surge: Object | None = None, **spec: object) -> None:
    """Apply a policy as the previous release stores it, and take the first step of the upgrade note."""
    manifest = policy(driver.pool, name="", surge=surge, **spec)
    del manifest["spec"]["drift"]
    manifest["spec"] = surge_only(manifest["spec"], BEFORE_THE_UPGRADE)
    driver.stage.api.apply_objects(manifest)


def _halt(stage: RealStage) -> RotationDriver:
    """Return a NodePool that a bad image has halted after one rotation."""
    driver = begin_apps(stage, (1, 1), Shape(grace="2m", pod_annotations=PROBED_POD))
    set_image(driver.world, "never")
    _govern(driver, safety=SAFETY | {"recoveryTimeout": "20s"})
    driver.ask()
    first = driver.anchor()
    driver.reported("RotationHalted", driver.pool)
    driver.cleared(after=driver.gone(first).revision)
    return driver


def _drain(stage: RealStage) -> RotationDriver:
    """Return a NodePool whose first drain waits for a PodDisruptionBudget."""
    driver = begin(stage)
    _govern(driver)
    with stage.intercept(driver.deletion(before=lambda _: driver.world.block_drains())):
        driver.ask()
        driver.deleted()
    stage.wait_until("the placeholder is gone", driver.no_placeholder)
    return driver


def _surge(stage: RealStage) -> RotationDriver:
    """Return a NodePool in which two lanes wait for their new nodes, and a third node waits for a lane."""
    driver = begin_apps(stage, (1, 1, 1))
    driver.world.register_after("15s")
    _govern(driver, {"parallelism": 2})
    driver.ask()
    stage.wait_until("two nodes are launched", lambda: len(driver.world.claims()) == 5)
    driver.freeze()
    return driver


def _assert_each_node_is_rotated_once(driver: RotationDriver) -> None:
    driver.finish()
    assert sorted(one.claim for one in driver.rotations()) == driver.originals
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]
    assert driver.complaints(without=RACES) == []

    def recorded() -> list[tuple[str, str]]:
        specs = (record["spec"] for record in driver.stage.api.find("RotationRecord"))
        return sorted(
            (s["node"]["nodeClaim"], s["outcome"]) for s in specs if s["nodePool"] == driver.pool
        )

    driver.stage.wait_until(
        "each node has a record", lambda: len(recorded()) >= len(driver.originals)
    )
    assert recorded() == [(claim, "Rotated") for claim in driver.originals]
