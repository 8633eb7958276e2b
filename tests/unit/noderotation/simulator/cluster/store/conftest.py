"""One world for each test."""

from __future__ import annotations

import pytest

from tests.support.simulator.cluster.store.worlds import World


@pytest.fixture
def world() -> World:
    return World()
