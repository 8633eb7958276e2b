"""Measures the eviction webhook on the real API server, at a rate that suits the machine.

The Pods of 1,000 Deployments are evicted in three rounds. In the first round the webhook reads four objects
and patches the Deployment. In the other rounds it only reads. No controller runs, so every eviction must be
denied.

The benchmark posts reviews to the webhook as the API server does, and compares their latency with that of
the same API calls made directly, at the same rate. It also measures whole evictions through the API server.
That rate is half of the highest rate that the direct reads and patches sustain. A latency counts from the
time at which the call was due. ``--brief`` uses fewer Deployments and two rounds, with the same bounds.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import islice
from typing import Final
from uuid import uuid4

import pytest

from benchmarks.load import Latencies, Timed, highest_rate, run
from benchmarks.plane import BarePlane
from benchmarks.runs import BUILDING, require_below
from benchmarks.singletons import NAMESPACE, NODE, PODS, Singleton, create
from hooks import names
from hooks.cluster.connection import Connection
from hooks.cluster.drain import DrainApiClient
from hooks.cluster.errors import ClusterError
from tests.e2e.programs import programs
from tests.support.singleton import review
from tests.support.waiting import wait_until

DEPLOYMENTS: Final = 1000
ROUNDS: Final = 3
BRIEF_DEPLOYMENTS: Final = 200
BRIEF_ROUNDS: Final = 2
CALLERS: Final = (4, 16)
"""The numbers of concurrent callers with which the highest rate is measured."""
SATURATED_SECONDS: Final = 2.0
WARM_UP: Final = 16
"""The number of reviews, and of evictions, that open the connections before anything is measured."""
BOUNDS: Final = {
    "p50 / reads": 3.0,
    "p99 / direct, reading": 2.0,
    "p99 / direct, patching": 2.0,
    "p99 of evictions (ms)": 250.0,
}

EVICTED: Final = "evicted"
DENIED: Final = (
    "the API server is not available (429): "
    f'admission webhook "{names.WEBHOOK}" denied the request: '
)
"""How the client words a 429 of ours."""


def evict(connection: Connection, one: Singleton, **options: object) -> str:
    """Ask once for the eviction of a Pod, and return what the answer says."""
    body = {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": one.pod, "namespace": NAMESPACE},
        "deleteOptions": options,
    }
    try:
        connection.create(f"{PODS.object_path(one.pod, NAMESPACE)}/eviction", body)
    except ClusterError as error:
        return str(error)
    return EVICTED


def ask(post: Callable[[bytes], bytes], one: Singleton) -> str:
    """Ask the webhook itself about the eviction of a Pod, and return what the answer says."""
    about = {"name": one.pod, "namespace": NAMESPACE}
    asked = review(**about, uid=str(uuid4()), object__metadata=about, object__deleteOptions={})
    answer = json.loads(post(json.dumps(asked).encode()))["response"]
    return EVICTED if answer["allowed"] else DENIED + str(answer["status"]["message"])


def read(connection: Connection, one: Singleton) -> str:
    """Read what a review of this Pod reads; returns the Deployment's resourceVersion."""
    api = DrainApiClient(connection)
    assert api.get_pod(NAMESPACE, one.pod) is not None
    assert api.get_replicaset(NAMESPACE, one.replicaset) is not None
    deployment = api.get_deployment(NAMESPACE, one.deployment)
    assert deployment is not None
    assert api.get_node(NODE) is not None
    return str(deployment["metadata"]["resourceVersion"])


def read_and_patch(connection: Connection, one: Singleton) -> str:
    """Read the same, and write one annotation if the Deployment is still as it was read."""
    version = {"op": "test", "path": "/metadata/resourceVersion", "value": read(connection, one)}
    change = {"op": "add", "path": "/metadata/annotations/benchmark", "value": str(uuid4())}
    patched = DrainApiClient(connection).patch_deployment(
        NAMESPACE, one.deployment, [version, change]
    )
    return str(patched["metadata"]["resourceVersion"])


def rate_for(connection: Connection, spare: Sequence[Singleton]) -> float:
    """Return half of the highest rate at which the direct reads and patch can be made."""
    calls = [partial(read_and_patch, connection, one) for one in spare]
    highest = max(highest_rate(calls[:callers], SATURATED_SECONDS) for callers in CALLERS)
    print(f"The direct calls sustain {highest:.0f} a second, so all loads have {highest / 2:.0f}.")
    return highest / 2


def in_rounds(
    plane: BarePlane,
    rate: float,
    call: Callable[[Singleton], str],
    singletons: Sequence[Singleton],
    rounds: int,
) -> list[Timed[str]]:
    """Make the call for each Deployment, ``rounds`` times, with ``rate`` calls a second."""
    timed: list[Timed[str]] = []
    for _ in range(rounds):
        plane.collect_garbage()
        timed += run([partial(call, one) for one in singletons], rate)
    return timed


def is_ours(one: Singleton, answer: str) -> bool:
    """Whether this is a denial by our webhook, that names the Deployment."""
    return answer.startswith(DENIED) and f"{NAMESPACE}/{one.deployment}" in answer


def is_asked(plane: BarePlane, connection: Connection, one: Singleton) -> bool:
    """Whether the API server calls the webhook by now; a dry run, which leaves nothing behind."""
    return evict(connection, one, dryRun=["All"]) == EVICTED and plane.reviews()["+Inf"] > 0


@dataclass(frozen=True, slots=True)
class Measured:
    """One run: the webhook, whole evictions, and the same reads, without and with a patch, alone."""

    reviews: Sequence[Timed[str]]
    evictions: Sequence[Timed[str]]
    reads: Sequence[Timed[str]]
    patches: Sequence[Timed[str]]
    spent: Mapping[str, float]
    """Seconds of the processors that each program had during the evictions."""

    def figures(self) -> dict[str, float]:
        """Return the figures that have bounds."""
        first_round = len(self.patches)
        patching, reading = self.reviews[:first_round], self.reviews[first_round:]
        reads = Latencies.of(self.reads)
        return {
            "p50 / reads": Latencies.of(self.reviews).p50 / reads.p50,
            "p99 / direct, reading": Latencies.of(reading).p99 / reads.p99,
            "p99 / direct, patching": Latencies.of(patching).p99 / Latencies.of(self.patches).p99,
            "p99 of evictions (ms)": Latencies.of(self.evictions).p99,
        }

    def report(self) -> str:
        """A table for people."""
        of_each = ", ".join(
            f"{name} {1000 * seconds / len(self.evictions):.1f} ms"
            for name, seconds in self.spent.items()
        )
        deployments = len(self.patches)
        lines = {
            "reads": self.reads,
            "reads and patch": self.patches,
            "webhook": self.reviews,
            " that also patches": self.reviews[:deployments],
            " that only reads": self.reviews[deployments:],
            "whole evictions": self.evictions,
            " that also patch": self.evictions[:deployments],
            " that only read": self.evictions[deployments:],
        }
        table = [f"{name:20} {Latencies.of(timed)}" for name, timed in lines.items()]
        return "\n".join([*table, f"CPU time for each eviction: {of_each}"])


def measure(plane: BarePlane, deployments: int, rounds: int) -> Measured:
    """Install, fill, and run all four loads; half of the Deployments are for the reviews."""
    with (
        plane.serving(),
        plane.as_administrator() as admin,
        plane.as_eviction_server() as reader,
        plane.as_api_server() as post,
    ):
        singletons = iter(create(admin, 2 * deployments + 2 * WARM_UP + max(CALLERS)))
        evicted, reviewed, first_evicted, first_reviewed, spare = (
            [*islice(singletons, count)]
            for count in (deployments, deployments, WARM_UP, WARM_UP, max(CALLERS))
        )
        wait_until("the webhook is called", lambda: is_asked(plane, admin, evicted[0]), 30)
        print(f"\nload average before: {os.getloadavg()[0]:.1f}")
        rate = rate_for(reader, spare)
        load = partial(in_rounds, plane, rate)
        # The direct calls have just opened their connections. A burst does the same for the other loads.
        run([partial(ask, post, one) for one in first_reviewed], 2 * rate)
        run([partial(evict, admin, one) for one in first_evicted], 2 * rate)
        # The direct reads are as many as the reviews that only read, so that their p99 can be compared.
        reads = load(partial(read, reader), evicted, rounds - 1)
        reviews = load(partial(ask, post), reviewed, rounds)
        start = plane.processor_seconds()
        evictions = load(partial(evict, admin), evicted, rounds)
        end = plane.processor_seconds()
        patches = load(partial(read_and_patch, reader), evicted, 1)
    spent = {name: end[name] - start[name] for name in end}
    return Measured(reviews, evictions, reads, patches, spent)


def run_once(deployments: int, rounds: int) -> Measured:
    """One run on a plane of its own; fails for any answer that isn't ours."""
    with BarePlane(programs()) as plane:
        measured = measure(plane, deployments, rounds)
        waited = plane.reviews()
    print(measured.report())
    print(f"reviews by the API server's own histogram (seconds): {waited}")
    for first, answers in ((0, measured.evictions), (deployments, measured.reviews)):
        asked = [Singleton.numbered(first + turn % deployments) for turn in range(len(answers))]
        assert not [
            answer.answer
            for one, answer in zip(asked, answers, strict=True)
            if not is_ours(one, answer.answer)
        ]
    return measured


@pytest.mark.timeout(BUILDING)
def test_evictions_in_their_time(*, brief: bool) -> None:
    """Prints the quantiles; fails above the bounds."""
    size = (BRIEF_DEPLOYMENTS, BRIEF_ROUNDS) if brief else (DEPLOYMENTS, ROUNDS)
    require_below(BOUNDS, lambda: run_once(*size).figures())
