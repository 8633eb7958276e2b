"""Plays the scenarios of templates that fail on the embedded cluster."""

import pytest

from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.weak_image import SCENARIOS


@pytest.mark.slow
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_failing_template(name: str) -> None:
    with EmbeddedStage("weak") as stage, stage.probing():
        SCENARIOS[name](stage)
