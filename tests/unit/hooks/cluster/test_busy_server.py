"""Lists are compressed, and only the commands wait for a busy API server."""

import gzip
import json
from dataclasses import replace

import pytest

from hooks.cluster import transport
from hooks.cluster.connection import Connection
from hooks.cluster.errors import Unavailable
from hooks.cluster.throttling import MAX_RETRIES, Retries
from tests.support.api.client_calls import ADD, NODE, NODES
from tests.support.api.standin import LONG, Reply, Seen, StandIn, status_of

GZIP = {"Content-Encoding": "gzip"}
PAGE = gzip.compress(json.dumps({"items": [{"padding": "x" * 2**21}]}).encode())


@pytest.fixture
def waits() -> list[float]:
    return []


@pytest.fixture
def command(server: StandIn, connection: Connection, waits: list[float]) -> Connection:
    server.put(NODES, *({"metadata": {"name": f"n{n}"}} for n in (1, 2, 3)))
    server.page = 1
    return replace(connection, retries=Retries(lambda _: None, waits.append))


def fail_once(server: StandIn, request: int, reply: Reply) -> None:
    server.rules.append(lambda _: reply if len(server.seen) == request else None)


def names(connection: Connection) -> list[str]:
    return [item["metadata"]["name"] for item in connection.items(NODES)]


def test_only_lists_ask_for_gzip(server: StandIn, connection: Connection) -> None:
    server.rules.append(lambda seen: Reply(200, PAGE, GZIP) if seen.query else Reply(200, {}))
    assert [len(item["padding"]) for item in connection.items(NODES)] == [2**21]
    connection.get(NODE)
    assert [seen.headers["Accept-Encoding"] for seen in server.seen] == ["gzip", "identity"]
    assert server.connections == 1


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (PAGE, "larger than 1048576 bytes"),
        (PAGE[:100], "not a JSON object"),
        (b"{}" * 9, "failed to decode"),
    ],
    ids=["too large", "cut off", "invalid"],
)
def test_bad_compressed_data_is_an_error(
    server: StandIn,
    connection: Connection,
    monkeypatch: pytest.MonkeyPatch,
    body: bytes,
    message: str,
) -> None:
    monkeypatch.setattr(transport, "MAX_BODY_SIZE", 2**20)
    server.rules.append(lambda _: Reply(200, body, GZIP))
    with pytest.raises(Unavailable, match=message):
        names(connection)


def test_a_slow_compressed_response_ends_at_the_deadline(
    server: StandIn, connection: Connection
) -> None:
    server.rules.append(lambda _: Reply(200, PAGE, GZIP, drip=0.05))
    with pytest.raises(Unavailable, match="timed out"):
        names(connection.within(connection.clock() + 0.3))


@pytest.mark.parametrize(
    ("status", "header", "seconds"),
    [(429, "7", 7), (503, "2", 2), (429, "soon", 1), (503, "Thu, 01 Jan 2015 00:00:00 GMT", 0)],
)
def test_a_command_waits_in_the_middle_of_a_list(
    server: StandIn,
    command: Connection,
    waits: list[float],
    *,
    status: int,
    header: str,
    seconds: int,
) -> None:
    fail_once(server, 2, Reply(status, {}, {"Retry-After": header}))
    assert (names(command), waits) == (["n1", "n2", "n3"], [seconds])


@pytest.mark.parametrize(("header", "retries"), [("1", MAX_RETRIES), ("3600", 0)])
def test_the_retries_are_bounded(
    server: StandIn, command: Connection, waits: list[float], header: str, retries: int
) -> None:
    server.rules.append(lambda _: Reply(429, {}, {"Retry-After": header}))
    with pytest.raises(Unavailable, match="429"):
        command.get(NODE)
    assert (len(waits), len(server.seen)) == (retries, retries + 1)


def test_a_write_is_repeated_after_429_but_not_after_503(
    server: StandIn, command: Connection
) -> None:
    fail_once(server, 1, Reply(429, {}, {"Retry-After": "1"}))
    fail_once(server, 3, Reply(503, {}, {"Retry-After": "1"}))
    command.patch(NODE, ADD)
    with pytest.raises(Unavailable, match="503"):
        command.patch(NODE, ADD)
    assert len(server.writes()) == 3


def test_no_wait_outlasts_a_deadline_and_a_server_never_waits(
    server: StandIn, connection: Connection, command: Connection, waits: list[float]
) -> None:
    server.rules.append(lambda _: Reply(429, {}, {"Retry-After": str(int(LONG))}))
    for each in (connection, command.within(command.clock() + LONG / 2)):
        with pytest.raises(Unavailable, match="429"):
            each.get(NODE)
    assert (waits, len(server.seen)) == ([], 2)


@pytest.mark.parametrize(("offers_token", "requests"), [(False, 6), (True, 4)])
def test_an_expired_list_yields_each_object_once(
    server: StandIn, command: Connection, requests: int, *, offers_token: bool
) -> None:
    def expire(seen: Seen) -> Reply | None:
        if len(server.seen) != 3:
            return None
        offered = {"continue": seen.query["continue"]} if offers_token else {}
        return Reply(410, {"reason": "Expired", "metadata": offered})

    server.rules.append(expire)
    assert (names(command), len(server.seen)) == (["n1", "n2", "n3"], requests)


def test_a_list_that_always_expires_is_an_error(server: StandIn, command: Connection) -> None:
    server.rules.append(lambda s: status_of(410, "Expired") if "continue" in s.query else None)
    with pytest.raises(Unavailable, match="410"):
        names(command)
