"""One API server on a world of its own for each test, and plain HTTP to it."""

from collections.abc import Iterator

import pytest

from noderotation.simulator.cluster.httpapi import ApiServer
from tests.support.simulator.cluster.httpapi.client import Client
from tests.support.simulator.cluster.store.worlds import World


@pytest.fixture
def world() -> World:
    return World()


@pytest.fixture
def api_server(world: World) -> Iterator[ApiServer]:
    with ApiServer(world.store) as made:
        yield made


@pytest.fixture
def client(api_server: ApiServer) -> Iterator[Client]:
    with Client(api_server.url) as made:
        yield made
