"""Tests ``drift.soak``, the trial outside the windows, healing and ``--now`` on a real control plane."""

import pytest

from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.stage import HookServer, RealStage
from tests.support.scenarios.weak_image import SCENARIOS


@pytest.mark.parametrize("name", SCENARIOS)
def test_a_failing_template(
    name: str, plane: ControlPlane, history: Recorder, server: HookServer
) -> None:
    stage = RealStage(name, plane, history, server, crowded=True)
    try:
        with stage.probing():
            SCENARIOS[name](stage)
    finally:
        stage.remove_objects()
