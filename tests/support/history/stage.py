"""An embedded cluster with two replicas that write the history, and the faults that concern the history."""

import json
from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import override

from hooks import names
from hooks.cluster import transport
from hooks.history.gaps import declared_gaps
from hooks.history.model import Gap
from hooks.protocol.history import parse_node_inventory
from noderotation.simulator.cluster.errors import HookCallError
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.verdict.node_history import (
    Happening,
    Key,
    Period,
    differences,
    happenings,
)
from tests.support.scenarios.embedded_stage import START
from tests.support.scenarios.stage import Object
from tests.support.soak.lanes.direct import Replica
from tests.support.soak.lanes.faults import FaultyStage

FORBIDDEN = (403, 'User "hooks" cannot create resource "rotationrecords"')
NO_CRD = (404, "the server could not find the requested resource")


class HistoryStage(FaultyStage):
    """Each call goes to a random replica. ``outages`` lists when something was down."""

    def __init__(self, name: str, seed: int = 0, settings: Mapping[str, str] | None = None) -> None:
        super().__init__(name, seed)
        self.settings = settings or {}
        self.outages: list[Period] = []
        self.refused: dict[str, tuple[int, str]] = {}
        """The status and message with which the API server responds to each call for a resource."""
        self.calls: list[tuple[str, str]] = []
        self.inventory_responses: list[bytes] = []
        """The body of each response that concerns a NodeInventory."""
        self._down_since: datetime | None = None
        self._uncalled_since: datetime | None = None

    def go_down(self) -> None:
        """Let no call of Metacontroller arrive."""
        self._down_since = self.now()

    def come_back(self, *, killed: bool) -> None:
        """End the outage. With ``killed``, both replicas have lost their memory."""
        assert self._down_since is not None
        self.outages.append((self._down_since, self.now()))
        self._down_since = None
        if killed:
            self.restart(gracefully=False)

    def restart(self, *, gracefully: bool) -> None:
        """Replace both replicas. A graceful restart is a rolling update."""
        # Replicas that end before their first call have observed nothing, so their time is a true gap.
        if self._uncalled_since is not None:
            self.outages.append((self._uncalled_since, self.now()))
        self._uncalled_since = self.now()
        chance, self.chance = self.chance, 0
        old, self.replicas = self.replicas, [Replica(self), Replica(self)]
        for replica in old if gracefully else ():
            replica.shut_down()
        self.chance = chance

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        if self._down_since is not None:
            raise HookCallError("connection refused")
        self._uncalled_since = None
        before = list(self.replicas)
        try:
            return super().call_hook(path, body)
        finally:
            if self.replicas != before:
                self.outages.append((self.now(), self.now()))

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        self.calls.append((request.method, request.url))
        for resource, (status, message) in self.refused.items():
            if f"/{resource}" in request.url:
                reason = "NotFound" if status == NO_CRD[0] else "Forbidden"
                body = json.dumps({"kind": "Status", "reason": reason, "message": message})
                return transport.Response(status, {}, body.encode())
        response = super().call_api(request)
        if "/nodeinventories" in request.url:
            self.inventory_responses.append(response.body)
        return response

    def records(self, pool: str = "") -> list[Object]:
        """Return the specs of the records of one NodePool or of all, in the order of their ends."""
        specs = (each["spec"] for each in self.api.find(names.RECORD_KIND))
        chosen = (spec for spec in specs if pool in {"", spec["nodePool"]})
        return sorted(chosen, key=lambda spec: spec["times"]["endedAt"])

    def inventories(self) -> dict[str, Object]:
        """Return the inventories by name."""
        found = self.api.find(names.INVENTORY_KIND)
        return {each["metadata"]["name"]: each for each in found}

    def gaps(self, pool: str, *causes: str) -> list[Gap]:
        """Return the gaps that a report would declare, or only those with these causes."""
        inventory = parse_node_inventory(self.inventories()[pool])
        found = declared_gaps(inventory, START, self.now())
        return [gap for gap in found if not causes or gap.cause in causes]

    def truth(self, pool: str) -> dict[Key, Happening]:
        """Return what the independent observer has seen."""
        return happenings(self.changes, pool, lambda change: START + timedelta(seconds=change.at))

    def differences(self, pool: str) -> list[str]:
        """Compare the records with the observer. A node that an inventory listed must have its record."""
        truth, records = self.truth(pool), self.records(pool)
        listed = {
            uid
            for change in self.changes
            if change.kind == names.INVENTORY_KIND
            for uid in change.object["spec"]["nodes"]
        }
        ended = {uid for uid, attempt in truth if not attempt}
        recorded = {
            r["node"]["uid"] for r in records if r["outcome"] not in {"Failed", "Cancelled"}
        }
        lost = [f"{uid} was listed, but has no record" for uid in (listed & ended) - recorded]
        return lost + differences(truth, records, periods(self.gaps(pool)))


def periods(gaps: list[Gap]) -> list[Period]:
    """Return the start and the end of each gap."""
    return [(gap.since, gap.until or gap.since) for gap in gaps]


def outcomes(stage: HistoryStage) -> list[str]:
    """Return the recorded outcomes, after checking them against the observer without excusing any gap."""
    assert differences(stage.truth("api"), stage.records("api"), []) == []
    return [record["outcome"] for record in stage.records("api")]
