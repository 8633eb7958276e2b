"""The application that a test asks."""

from pathlib import Path

import pytest

from hooks import names
from hooks.app.routes import create_app
from hooks.settings import read_settings
from hooks.telemetry.metrics import Metrics
from tests.support.servers.application import LIMIT, Hook, World


@pytest.fixture
def world(tmp_path: Path) -> World:
    token = tmp_path / "token"
    token.write_text("s3cret\n")
    settings = read_settings(
        {
            "NODEROTATION_TOKEN_FILE": str(token),
            "NODEROTATION_BODY_LIMIT": str(LIMIT),
            "NODEROTATION_LOCAL_PORT": "8090",
        }
    )
    hook, metrics = Hook(), Metrics()
    handlers = {names.SYNC_NODEPOOL: hook, names.CUSTOMIZE_NODEPOOL: hook}
    app = create_app(
        settings,
        handlers,
        lambda: made.reason,
        metrics,
        reviews={names.ADMISSION_EVICTION: hook},
        clock=lambda: made.now,
    )
    made = World(hook, app.test_client(), token, metrics)
    return made
