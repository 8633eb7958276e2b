"""Plays the scenario of a template that fails after its rotation on the embedded cluster."""

from __future__ import annotations

import pytest

from tests.scenarios.embedded_stage import EmbeddedStage
from tests.scenarios.weak_image import soak_halt_and_roll_back


@pytest.mark.slow
def test_a_weak_image_soaks_halts_and_is_rolled_back() -> None:
    with EmbeddedStage("weak") as stage:
        soak_halt_and_roll_back(stage)
