"""A change to one node transfers only that change, and a replica that cannot follow reads everything."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from hooks import names
from hooks.cluster.connection import Connection, connect
from hooks.cluster.credentials import unauthenticated_access
from hooks.cluster.history import HistoryApi
from hooks.cluster.inventory_changes import KEPT_CHANGES
from hooks.cluster.resources import NODEINVENTORIES
from simulator.cluster.httpapi import ApiServer
from tests.history import transfers
from tests.history.transfers import inventory_of
from tests.simulator.cluster.store.worlds import World

FIRST = inventory_of("api", range(2))


@pytest.fixture
def connection() -> Iterator[Connection]:
    with ApiServer(World().store) as server:
        made = connect(unauthenticated_access(server.url))
        yield made
        made.close()


def test_a_change_among_a_thousand_nodes_is_small_in_both_directions(
    connection: Connection,
) -> None:
    transfers.check_that_only_changes_are_transferred(connection)


def test_the_embedded_api_server_responds_with_only_metadata(connection: Connection) -> None:
    transfers.check_responses_with_only_metadata(connection)


@pytest.mark.parametrize("annotation", [None, "{", "[]", '{"nodes":1}', '{"nodes":{"a":{}}}'])
def test_a_change_without_a_valid_annotation_is_read(
    connection: Connection, annotation: str | None
) -> None:
    api = HistoryApi(connection)
    # A write that changes nothing must not describe the generation that another writer then starts.
    meta = api.write_inventory(FIRST, api.write_inventory(None, {}, FIRST), FIRST)
    annotations = {f"{names.INVENTORY_CHANGE}2": annotation} if annotation else {}
    patch = {"metadata": {"annotations": annotations}, "spec": {"nodes": {"uid-1": None}}}
    connection.merge(NODEINVENTORIES.object_path("api"), patch)
    assert api.read_inventory("api", FIRST, meta)[0] == inventory_of("api", range(1))


@pytest.mark.parametrize(("changes", "nodes"), [(KEPT_CHANGES, 1), (KEPT_CHANGES + 1, 1), (1, 500)])
def test_a_replica_catches_up_with_many_or_large_changes(
    connection: Connection, changes: int, nodes: int
) -> None:
    api, old = HistoryApi(connection), FIRST
    first = meta = api.write_inventory(None, {}, old)
    for _ in range(changes):
        new = inventory_of("api", range(len(old.nodes) + nodes))
        old, meta = new, api.write_inventory(old, meta, new)
    assert api.read_inventory("api", FIRST, first) == (old, meta)
    assert len(str(meta)) < 3000


def test_a_recreated_inventory_is_not_taken_for_the_known_one(connection: Connection) -> None:
    api, other = HistoryApi(connection), inventory_of("api", range(5))
    meta = api.write_inventory(None, {}, FIRST)
    api.delete_inventory("api", meta)
    assert api.read_inventory("api", FIRST, meta) == (None, {})
    api.write_inventory(None, {}, other)
    assert api.read_inventory("api", FIRST, meta)[0] == other
