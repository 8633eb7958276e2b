"""A bad image on the embedded cluster: the metrics and the policy's status show the halt and its end."""

from unittest.mock import ANY

import pytest

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from tests.support.scenarios.driver import begin
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.signals import normalized
from tests.support.scenarios.signals.embedded import EmbeddedListeningStage
from tests.support.scenarios.stage import Object

pytestmark = pytest.mark.long


def test_a_halt_shows_in_the_metrics_and_the_status_until_the_user_resumes() -> None:
    with EmbeddedListeningStage("halt") as stage:
        driver = begin(stage, Shape(stateful=0))
        pool = driver.pool

        def gauges() -> dict[str, str | float]:
            return normalized.gauges(stage.metrics(), pool)

        def status() -> Object:
            found: Object = stage.api.get("RotationPolicy", pool)["status"]
            return found

        def details() -> list[str]:
            return [name for name in stage.metrics() if name.startswith("noderotation_halt_info")]

        bad_image = {"metadata": {"annotations": {READY_AFTER: "never"}}}
        stage.api.patch("NodePool", pool, {"spec": {"template": bad_image}})
        driver.govern()
        driver.amend(safety={"recoveryTimeout": "1m"})
        driver.ask()

        stage.wait_until("the rotation is being verified", lambda: "verifying" in gauges())
        stage.pause(3)
        assert (status()["pools"][0]["verifying"], gauges()["canary_active"]) == (1, 1)
        assert status()["pools"][0]["canary"] == driver.originals[0]

        stage.wait_until("the NodePool is halted", lambda: "halted" in gauges())
        stage.pause(3)
        halted = status()
        assert gauges() == {"halted": 1, "window_active": 1, "reason": "Halted"}
        assert [each["type"] for each in halted["conditions"]] == ["Ready", "Halted"]
        assert (halted["heldBy"], halted["pools"][0]["halted"]) == ("halted", True)
        (series,) = details()
        assert 'workloads="Deployment ' in series
        assert 'first_deadline="20' in series

        stage.pause(120)
        assert status() == halted | {"lastSyncAt": ANY}
        counts = normalized.counts(stage.metrics(), pool)
        assert (counts["verification_failed_total"], counts["completed_total success"]) == (1, 1)
        assert "completed_total failure" not in counts

        stage.command("resume", pool)
        stage.wait_until("the halt has ended", lambda: "halted" not in gauges())
        stage.pause(3)
        assert [each["type"] for each in status()["conditions"]] == ["Ready"]
        assert (details(), status().get("heldBy")) == ([], None)
