"""Measures the eviction webhook on the real API server, at 50 evictions a second.

The Pods of 1,000 Deployments are evicted in three rounds. In the first round the webhook reads four objects
and patches the Deployment. In the other rounds it only reads. No controller runs, so every eviction must be
denied.

The benchmark posts reviews to the webhook as the API server does, and compares their latency with that of
the same API calls made directly, at the same rate. It also measures whole evictions through the API server.
A latency counts from the time at which the call was due. With ``--brief`` there are a tenth as many
Deployments at half the rate. The p99 of so few calls is chance, so its ratios are only printed.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final
from uuid import uuid4

import pytest

from benchmarks.load import Latencies, Timed, run
from benchmarks.plane import BarePlane
from benchmarks.runs import BUILDING, median_of_runs
from benchmarks.singletons import NAMESPACE, NODE, PODS, Singleton, create
from hooks import names
from hooks.cluster.connection import Connection
from hooks.cluster.drain import DrainApiClient
from hooks.cluster.errors import ClusterError
from tests.e2e.programs import programs
from tests.support.singleton import review
from tests.support.waiting import wait_until

DEPLOYMENTS: Final = 1000
BRIEFLY: Final = 100
A_SECOND: Final = 50
ROUNDS: Final = 3
P50_FACTOR: Final = 3.0
P99_FACTOR: Final = 2.0
MILLISECONDS: Final = 250.0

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
    change = {"op": "add", "path": "/metadata/annotations/benchmark", "value": "patched"}
    patched = DrainApiClient(connection).patch_deployment(
        NAMESPACE, one.deployment, [version, change]
    )
    return str(patched["metadata"]["resourceVersion"])


def in_rounds(
    plane: BarePlane, call: Callable[[Singleton], str], singletons: Sequence[Singleton], rounds: int
) -> list[Timed[str]]:
    """Make the call for each Deployment, ``rounds`` times, at the rate of the benchmark."""
    rate = A_SECOND if len(singletons) == DEPLOYMENTS else A_SECOND // 2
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


def measure(plane: BarePlane, deployments: int) -> Measured:
    """Install, fill, and run all four loads; half of the Deployments are for the reviews."""
    # The direct reads are as many as the reviews that only read, so that their p99 can be compared.
    read_rounds = ROUNDS - 1 if deployments == DEPLOYMENTS else 1
    with (
        plane.serving(),
        plane.as_administrator() as admin,
        plane.as_eviction_server() as reader,
        plane.as_api_server() as post,
    ):
        singletons = create(admin, 2 * deployments)
        evicted, reviewed = singletons[:deployments], singletons[deployments:]
        wait_until("the webhook is called", lambda: is_asked(plane, admin, evicted[0]), 30)
        print(f"\nload average before: {os.getloadavg()[0]:.1f}")
        reads = in_rounds(plane, partial(read, reader), evicted, read_rounds)
        reviews = in_rounds(plane, partial(ask, post), reviewed, ROUNDS)
        start = plane.processor_seconds()
        evictions = in_rounds(plane, partial(evict, admin), evicted, ROUNDS)
        end = plane.processor_seconds()
        patches = in_rounds(plane, partial(read_and_patch, reader), evicted, 1)
    spent = {name: end[name] - start[name] for name in end}
    return Measured(reviews, evictions, reads, patches, spent)


def run_once(deployments: int) -> Measured:
    """One run on a plane of its own; fails for any answer that isn't ours."""
    with BarePlane(programs()) as plane:
        measured = measure(plane, deployments)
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
    medians = median_of_runs(lambda: run_once(BRIEFLY if brief else DEPLOYMENTS).figures())
    assert medians["p50 / reads"] < P50_FACTOR
    assert brief or medians["p99 / direct, reading"] < P99_FACTOR
    assert brief or medians["p99 / direct, patching"] < P99_FACTOR
    assert medians["p99 of evictions (ms)"] < MILLISECONDS
