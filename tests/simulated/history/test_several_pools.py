"""How the histories of several NodePools affect each other over days."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import timedelta

from hooks.cluster.history import HistoryApi
from hooks.cluster.verbs import ApiClient
from hooks.history import model
from hooks.history.gaps import declared_gaps
from hooks.history.manifests import record_manifest
from hooks.history.retention import Retention
from hooks.protocol.history import parse_node_inventory
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.sync.history import HistoryWriter
from noderotation.simulator.in_process import connect_to
from tests.support.history.sightings import CLAIM, at, seen
from tests.support.history.stage import FORBIDDEN, HistoryStage

DAY = 86400


class Server:
    """A history writer with its own clock, which is told about the NodePools ``api`` and ``empty``."""

    def __init__(self, stage: HistoryStage, second: int = 0, max_records: int = 5000) -> None:
        stage.chance, self.second = 0, second
        connection = connect_to(stage.call_api)
        clients = ApiClient(connection), HistoryApi(connection)
        retention = Retention(timedelta(days=3650), max_records)
        self._writer = HistoryWriter(lambda _: clients, lambda: at(self.second), retention)

    def sync(self, seconds: Iterable[int], *claims: Claim) -> None:
        for second in seconds:
            self.second = second
            self._writer.note_sync(seen(second, *claims), ())
            self._writer.note_sync(seen(second, pool=Pool("empty", "empty-uid")), ())
            self._writer.schedule(lambda job: job())


def test_a_crash_does_not_make_the_whole_life_of_an_empty_nodepool_a_gap() -> None:
    with HistoryStage("api") as stage:
        server, crash = Server(stage), 3 * DAY + 1800
        server.sync([0], CLAIM)
        stage.calls.clear()
        server.sync(range(600, 3 * DAY, 600), CLAIM)
        assert stage.calls == []
        both = CLAIM, replace(CLAIM, name="api-b", uid="uid-b")
        server.sync(range(3 * DAY, crash, 60), *both)
        assert [method for method, _ in stage.calls] == ["PATCH", "PATCH"]
        Server(stage, crash).sync([crash], *both)
        gaps = declared_gaps(parse_node_inventory(stage.inventories()["empty"]), at(0), at(crash))
        (outage,) = (gap for gap in gaps if gap.cause == model.NOT_OBSERVED)
        assert outage.since >= at(3 * DAY)


def test_an_inventory_that_cannot_be_written_does_not_stop_the_retention_of_other_nodepools() -> (
    None
):
    with HistoryStage("api") as stage:
        Server(stage).sync([0], CLAIM)
        for name in ("a", "b", "c", "d"):
            pool, node = "empty" if name == "a" else "api", model.NodeFacts(name)
            ended = model.RotationRecord(pool, model.Outcome.DELETED, node, model.Times(at(0)))
            stage.api.apply_objects(record_manifest(ended))
        stage.refused["nodeinventories/empty"] = FORBIDDEN
        Server(stage, 60, max_records=1).sync([60], CLAIM)
        assert sorted(each["node"]["nodeClaim"] for each in stage.records()) == ["a", "d"]
        assert "prunedBefore" in stage.inventories()["api"]["spec"]
