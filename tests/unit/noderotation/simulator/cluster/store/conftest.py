"""One world for each test."""

import pytest

from tests.support.simulator.cluster.store.worlds import World


@pytest.fixture
def world() -> World:
    return World()
