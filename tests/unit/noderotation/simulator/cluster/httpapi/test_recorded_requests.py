"""The API server, asked what a real kube-apiserver was asked, answers the same."""

from typing import Any

import pytest
import requests

from noderotation.simulator.cluster.httpapi import ApiServer
from noderotation.simulator.cluster.store.kinds import NAMESPACES
from tests.support.simulator.cluster.httpapi.conversation import exchanges, hold
from tests.support.simulator.cluster.store.worlds import World

EXCHANGES = exchanges()
NAMES = [
    f"{number}-{exchange['ask']['method']}-{exchange['ask']['path']}"
    for number, exchange in enumerate(EXCHANGES)
]


@pytest.fixture(scope="module")
def answers() -> list[dict[str, Any]]:
    world = World()
    world.store.create(NAMESPACES, {"metadata": {"name": "default"}})
    with ApiServer(world.store) as api_server, requests.Session() as session:
        session.trust_env = False
        return hold(session, api_server.url, 0)


@pytest.mark.parametrize("number", range(len(EXCHANGES)), ids=NAMES)
def test_the_answer_is_that_of_the_real_server(answers: list[dict[str, Any]], number: int) -> None:
    assert answers[number] == EXCHANGES[number]["told"]
