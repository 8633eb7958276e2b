"""The servers of the demo, against an embedded cluster."""

import secrets
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import pytest
import requests

from hooks import names
from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.httpapi import ApiServer
from noderotation.simulator.cluster.store import kinds
from noderotation.simulator.cluster.store.store import ObjectStore
from noderotation.simulator.in_process import WEBHOOK_PATH
from tests.support.objects.scene import idle
from tests.support.real.e2e.processes import free_ports
from tests.support.scenarios.interposer import Interposer, Rule
from tests.support.simulator.hookserver import EvictionServer, HookServer
from tests.support.simulator.wsgiserver import WsgiServer

if TYPE_CHECKING:
    from _typeshed.wsgi import StartResponse, WSGIEnvironment

NOW = datetime(2026, 11, 29, 20, tzinfo=UTC)
"""In the window of the scenes' policy."""
TOKEN = secrets.token_urlsafe()


@pytest.fixture
def store() -> ObjectStore:
    """A store with one pool, one claim that is due, and its Node."""
    store = ObjectStore(VirtualClock(NOW).now)
    store.create(kinds.NAMESPACES, {"metadata": {"name": "default"}})
    return store


@pytest.fixture
def api_server(store: ObjectStore) -> Iterator[ApiServer]:
    api_server = ApiServer(store)
    api_server.start()
    yield api_server
    api_server.stop()


def ask(server: HookServer, token: str) -> requests.Response:
    with requests.Session() as session:
        session.trust_env = False
        return session.post(
            server.url + names.SYNC_NODEPOOL,
            json=idle().request(),
            headers={"Authorization": f"Bearer {token}"},
            timeout=30,
        )


def test_it_judges_by_the_clock_that_it_is_given(store: ObjectStore) -> None:
    asked = []
    for now in (NOW, NOW.replace(hour=3)):
        api_server = ApiServer(store)
        api_server.start()
        settings = {"NODEROTATION_HISTORY": "false"}
        with HookServer(api_server, VirtualClock(now).now, settings=settings) as server:
            api_server.calls.clear()
            assert ask(server, server.token).status_code == 200
            asked.append([call.resource for call in api_server.calls])
    assert asked == [["nodes"], []], "a candidate's Node is read only inside of the window"


def test_it_wants_its_token(api_server: ApiServer) -> None:
    with HookServer(api_server, VirtualClock(NOW).now, token=TOKEN) as server:
        assert ask(server, "another").status_code == 401


def test_killed_in_the_middle_of_a_pass_it_answers_nobody_and_asks_nothing_more(
    store: ObjectStore,
) -> None:
    api_server = ApiServer(store)
    api_server.start()
    with Interposer(api_server.url) as between:
        (port,) = free_ports(1)
        now = VirtualClock(NOW).now
        server = HookServer(api_server, now, token=TOKEN, url=between.url, port=port)
        deadly = Rule("GET", ".*", before=lambda _: server.kill(), times=9)
        with server, between.rules(deadly):
            with pytest.raises(requests.ConnectionError):
                ask(server, TOKEN)
            assert not server.running
            with pytest.raises(requests.ConnectionError):
                ask(server, TOKEN)
            # The thread of the killed call still runs, and would repeat a read that was cut off.
            time.sleep(0.3)
    assert len(deadly.hits) == 1


def test_another_one_takes_its_place_at_the_same_port(store: ObjectStore) -> None:
    (port,) = free_ports(1)
    for _ in range(2):
        with (
            ApiServer(store) as api_server,
            HookServer(api_server, VirtualClock(NOW).now, port=port) as server,
        ):
            assert ask(server, server.token).status_code == 200


def review(server: EvictionServer) -> requests.Response:
    asked = {"uid": "u", "kind": {"group": "policy", "version": "v1", "kind": "Eviction"}}
    where = {"name": "a", "namespace": "default", "operation": "CREATE", "dryRun": False}
    pods = {"resource": {"group": "", "version": "v1", "resource": "pods"}}
    about = {"subResource": "eviction", "object": {}, **pods}
    body = {
        "kind": "AdmissionReview",
        "apiVersion": "admission.k8s.io/v1",
        "request": asked | where | about,
    }
    with requests.Session() as session:
        session.trust_env = False
        return session.post(server.url + WEBHOOK_PATH, json=body, timeout=30)


def test_the_webhook_answers_as_over_tls_and_reads_what_is_there(
    store: ObjectStore, api_server: ApiServer
) -> None:
    del store
    with EvictionServer(api_server, VirtualClock(NOW).now) as server:
        answer = review(server)
    assert (answer.status_code, answer.json()["response"]["allowed"]) == (200, True)
    assert [(call.verb, call.resource, call.name) for call in api_server.calls] == [
        ("get", "pods", "a")
    ]


def test_a_webhook_that_was_killed_answers_nobody(api_server: ApiServer) -> None:
    (port,) = free_ports(1)
    with EvictionServer(api_server, VirtualClock(NOW).now, port=port) as server:
        server.kill()
        with pytest.raises(requests.ConnectionError):
            review(server)


def test_an_answer_leaves_when_all_is_done_that_belongs_to_it() -> None:
    done: list[str] = []

    class Body(list[bytes]):
        def close(self) -> None:
            time.sleep(0.2)
            done.append("after")

    def app(environ: WSGIEnvironment, start: StartResponse) -> list[bytes]:
        done.append(environ["wsgi.url_scheme"])
        start("200 OK", [("Content-Length", "4")])
        return Body([b"so", b"on"])

    server = WsgiServer(app)
    server.start()
    with requests.Session() as session:
        session.trust_env = False
        assert session.get(server.url, timeout=30).content == b"soon"
    assert done == ["http", "after"]
    server.die()
