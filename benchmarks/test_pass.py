"""A pass over a pool of 1,000 claims, measured against json.loads of the same bytes.

The request is made from a recorded one, managedFields included, and is as large as what a real
Metacontroller sends for such a pool (5.4 MB). A pass is everything between the
bytes of the request and those of the answer: parse, observe, decide, write, answer; its live reads
are answered from memory. The cases with ``rotateAhead`` and parallel rotations also count the history's work.
Processor time is compared, the median of ratios, so that a busy machine changes little.
"""

import copy
import io
import json
import operator
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from statistics import median
from time import monotonic, process_time
from typing import Any, override

import pytest
import structlog

from benchmarks.runs import median_of_runs
from hooks import names
from hooks.cluster.connection import Connection
from hooks.cluster.history import HistoryApi
from hooks.history.model import NodeInventory
from hooks.history.retention import Retention, StoredRecord
from hooks.protocol.nodepool_request import parse_sync
from hooks.settings import read_settings
from hooks.sync.history import HistoryWriter
from hooks.sync.nodepool import NodePoolSync
from hooks.telemetry.log import configure
from tests.support.api.live import CLAIM, NODE, POD, POOL, Live
from tests.support.protocol.recorded import body, exchanges, lines, syncs
from tests.support.seed_settings import surge_only

Json = dict[str, Any]

CLAIMS = 1000
ROUNDS = 15
BRIEF_ROUNDS = 7
PASS_BOUND = 1.0
"""The most that a sync may cost, as a multiple of ``json.loads`` of its request."""
NOW = datetime(2026, 11, 29, 20, tzinfo=UTC)
OLDEST = NOW - timedelta(minutes=50)


@dataclass(frozen=True)
class Scene:
    """One request of a large pool with the live objects beside it."""

    request: bytes
    live: Live
    history: HistoryWriter | None = None

    def pass_over(self, raw: bytes) -> bytes:
        """Everything between two byte strings, on a cluster that is as before each time."""
        hook = NodePoolSync(
            read_settings({"NODEROTATION_TOKEN_FILE": "/dev/null"}), self.live.within, lambda: NOW
        )
        if self.history:
            hook.on_sync = self.history.note_sync
        answer = hook(raw, deadline=monotonic() + 60)
        if self.history:
            self.history.schedule(operator.call)
        return answer


@dataclass(frozen=True)
class HistoryInMemory(HistoryApi):
    """An empty history. The embedded API server would fill the heap, and so slow json.loads down."""

    connection: Connection = field(init=False)
    """It is never set, because no method makes a call."""
    written: list[int] = field(default_factory=list)
    """The number of nodes in each inventory that was written."""

    @override
    def read_inventory(
        self, pool: str, known: NodeInventory | None, meta: Json
    ) -> tuple[NodeInventory | None, Json]:
        return None, {}

    @override
    def write_inventory(self, inventory: NodeInventory, meta: Json) -> Json:
        self.written.append(len(inventory.nodes))
        return meta

    @override
    def inventory_names(self) -> list[str]:
        return []

    @override
    def stored_records(self) -> list[StoredRecord]:
        return []


def crowd(request: Json) -> None:
    """Fill the pool up to 1,000 claims with copies of those that take no part in the rotation."""
    group = request["related"][names.NODECLAIM_GROUP]
    originals = [
        one for one in group.values() if names.STATE not in one["metadata"].get("annotations", {})
    ]
    for number in range(CLAIMS - len(group)):
        original = originals[number % len(originals)]
        old, new = original["metadata"]["name"], f"api-{number:05d}"
        twin = json.loads(json.dumps(original).replace(old, new))
        created = OLDEST + timedelta(seconds=2 * number)
        twin["metadata"] |= {
            "uid": f"00000000-0000-4000-8000-{number:012d}",
            "creationTimestamp": created.strftime("%Y-%m-%dT%H:%M:%SZ"),
        }
        group[new] = twin


def scene(step: str, age_threshold: str) -> Scene:
    """A recorded step in a crowd; ``age_threshold`` decides how many of it are due."""
    request = copy.deepcopy([one for one in syncs() if one["step"] == step][-1]["request"])
    crowd(request)
    (policy,) = request["related"][names.ROTATIONPOLICY_GROUP].values()
    policy["spec"] = surge_only(policy["spec"]) | {"ageThreshold": age_threshold}
    return Scene(body(request), Live(around(request)))


def suggested_scene(oldest: timedelta, apart: timedelta) -> Scene:
    """Return an idle NodePool with a life of 30 days, in its daily window. A sync outside costs less."""
    request = json.loads(scene("1-idle-sync", "calendar").request)
    request["object"]["spec"]["template"]["spec"]["expireAfter"] = "720h"
    for number, claim in enumerate(request["related"][names.NODECLAIM_GROUP].values()):
        # The order of the names says nothing about the ages.
        created = NOW - oldest + apart * (number * 387 % CLAIMS)
        claim["metadata"]["creationTimestamp"] = created.strftime("%Y-%m-%dT%H:%M:%SZ")
        claim["spec"]["expireAfter"] = "720h"
    (policy,) = request["related"][names.ROTATIONPOLICY_GROUP].values()
    del policy["spec"]["minRotationChances"]
    policy["spec"] |= {"rotateAhead": True, "surge": {"parallelism": 5, "maxUnavailable": 1}}
    policy["spec"]["maintenanceWindows"][0] |= {"start": "18:00", "end": "22:00"}
    return Scene(body(request), Live(around(request)))


def around(request: Json) -> dict[str, dict[str, Json]]:
    """What a pass may read live: all that is recorded, and the oldest claims with their Nodes.

    Not the whole crowd: a heap full of the benchmark's own objects slows json.loads down (by the
    garbage collector) and would flatter the hooks.
    """
    related = request["related"]
    oldest = sorted(
        related[names.NODECLAIM_GROUP].values(),
        key=lambda one: one["metadata"]["creationTimestamp"],
    )[:20]
    claims = {one["metadata"]["name"]: one for one in oldest}
    claims |= {name: one for name, one in related[names.NODECLAIM_GROUP].items() if "0" not in name}
    nodes = dict(related[names.NODE_GROUP])
    template = next(
        node
        for one in syncs()
        for node in (one["request"]["related"][names.NODE_GROUP] or {}).values()
    )
    for one in claims.values():
        name = one["status"].get("nodeName")
        if name and name not in nodes:
            nodes[name] = copy.deepcopy(template)
            nodes[name]["metadata"] |= {"name": name, "annotations": {}, "labels": {}}
    return {
        POOL: {"api": request["object"]},
        CLAIM: claims,
        NODE: nodes,
        POD: request["attachments"][names.POD_GROUP],
    }


SCENES = {
    "idle, nothing due": ("1-idle-sync", "90m", ["attachments"]),
    "idle, all due": ("1-idle-sync", "1m", ["annotations", "attachments"]),
    "waiting for the successor": ("3-surge-sync", "90m", ["attachments"]),
    "draining": ("6-draining-sync", "90m", ["attachments"]),
}
"""Recorded step, ageThreshold, and what the answer holds: a stop or an error costs little, too."""

SUGGESTED = {
    "suggested, even ages": (timedelta(days=22), timedelta(minutes=31)),
    "suggested, one age": (timedelta(days=2), timedelta(seconds=2)),
}
"""The arguments of :func:`suggested_scene`. Nodes of one age need a plan for their early rotations."""


def milliseconds(call: Callable[[bytes], object], raw: bytes) -> float:
    """Of the processor."""
    start = process_time()
    call(raw)
    return (process_time() - start) * 1000


@pytest.fixture(autouse=True)
def _log_to_memory() -> Iterator[None]:
    configure("info", io.StringIO())
    yield
    structlog.reset_defaults()


@pytest.mark.parametrize("name", SCENES)
def test_a_pass_costs_less_than_reading_the_request_with_json(name: str, *, brief: bool) -> None:
    """Prints the medians; fails above the bound."""
    step, age_threshold, members = SCENES[name]
    made = scene(step, age_threshold)
    assert sorted(json.loads(made.pass_over(made.request))) == [*members, "resyncAfterSeconds"]
    require_bound(name, made, brief=brief)


@pytest.mark.parametrize("name", SUGGESTED)
def test_so_does_a_pass_with_a_suggested_policy_and_the_history(name: str, *, brief: bool) -> None:
    """Prints the medians; fails above the bound."""
    made = suggested_scene(*SUGGESTED[name])
    api, retention = HistoryInMemory(), Retention(timedelta(days=400), CLAIMS)
    made = replace(
        made, history=HistoryWriter(lambda _: (made.live.api, api), lambda: NOW, retention)
    )
    assert sorted(json.loads(made.pass_over(made.request))) == ["attachments", "resyncAfterSeconds"]
    require_bound(name, made, brief=brief)
    assert api.written == [CLAIMS]


def require_bound(name: str, made: Scene, *, brief: bool) -> None:
    """Measure, and fail if the median of a whole sync is above its bound."""
    exchanges.cache_clear()
    lines.cache_clear()
    ratios = median_of_runs(lambda: measure(name, made, BRIEF_ROUNDS if brief else ROUNDS))
    assert ratios["sync / json.loads"] <= PASS_BOUND


def measure(name: str, made: Scene, count: int) -> dict[str, float]:
    """Measure once."""
    rounds = [
        (
            milliseconds(json.loads, made.request),
            milliseconds(parse_sync, made.request),
            milliseconds(made.pass_over, made.request),
        )
        for _ in range(count)
    ]
    parse = median(parse / loads for loads, parse, _ in rounds)
    whole = median(whole / loads for loads, _, whole in rounds)
    print(
        f"\n{name}: {len(made.request) / 1e6:.2f} MB,"
        f" json.loads {median(one for one, _, _ in rounds):.0f} ms,"
        f" parse {median(one for _, one, _ in rounds):.0f} ms ({parse:.2f} of it),"
        f" pass {median(one for _, _, one in rounds):.0f} ms ({whole:.2f} of it)"
    )
    return {"parse / json.loads": parse, "sync / json.loads": whole}
