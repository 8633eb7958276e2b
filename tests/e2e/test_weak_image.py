"""Tests ``drift.soak``, the watch outside the windows, and ``rotate --now`` on a real control plane."""

from __future__ import annotations

from tests.e2e.control_plane import ControlPlane
from tests.e2e.history import Recorder
from tests.e2e.stage import HookServer, RealStage
from tests.scenarios.weak_image import soak_halt_and_roll_back


def test_a_weak_image_soaks_halts_and_is_rolled_back(
    plane: ControlPlane, history: Recorder, server: HookServer
) -> None:
    stage = RealStage("weak", plane, history, server, crowded=True)
    try:
        soak_halt_and_roll_back(stage)
    finally:
        stage.remove_objects()
