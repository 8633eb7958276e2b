"""Measures the eviction webhook on the real API server, at a rate that suits the machine.

The Pods of 1,000 Deployments are evicted in three rounds. In the first round the webhook reads four objects
and patches the Deployment. In the other rounds it only reads. No controller runs, so every eviction must be
denied.

The benchmark posts reviews to the webhook as the API server does, and compares their latency with that of
the same API calls made directly, at the same rate. It also measures whole evictions through the API server.
That rate is half of the highest rate that the direct reads and patches sustain. A latency counts from the
time at which the call was due. ``--brief`` uses fewer Deployments and two rounds, with the same bounds.

The speed of a virtual machine can change by a factor of two within a minute. The loads therefore take turns
every few Deployments, and the rate is measured again throughout the run. If the machine has slowed down
during a turn, its loads had more than half of the highest rate, and all of them are repeated.
"""

import json
import math
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import chain, islice
from typing import Final
from uuid import uuid4

import pytest

from benchmarks.load import Latencies, Timed, highest_rate, run
from benchmarks.plane import BarePlane
from benchmarks.runs import BUILDING, require_below
from benchmarks.singletons import NAMESPACE, NODE, PODS, Singleton, supply
from hooks import names
from hooks.cluster.connection import Connection
from hooks.cluster.drain import DrainApiClient
from hooks.cluster.errors import ClusterError
from tests.support.objects.singleton import review
from tests.support.real.e2e.programs import programs
from tests.support.waiting import wait_until

DEPLOYMENTS: Final = 1000
ROUNDS: Final = 3
BRIEF_DEPLOYMENTS: Final = 200
BRIEF_ROUNDS: Final = 2
TURN: Final = 25
"""The number of Deployments that get all loads before the next ones do."""
CALLERS: Final = 16
"""The number of concurrent callers in a probe, which measures the highest rate for one second."""
FIRST_PROBES: Final = 5
"""The number of probes before the first turn. Each turn is followed by one more."""
SLOWED: Final = 0.9
"""A turn is repeated if the probe after it lowers the rate below this share. No latency has a say in that."""
BOUNDS: Final = {"p50 / reads": 3.0, "p99 of evictions (ms)": 250.0}
"""The ratios of the 99th percentiles are only printed, because they depend mostly on the machine."""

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


def review_of(one: Singleton) -> bytes:
    """Return the review that the API server sends for the eviction of a Pod."""
    about = {"name": one.pod, "namespace": NAMESPACE}
    asked = review(**about, uid=str(uuid4()), object__metadata=about, object__deleteOptions={})
    return json.dumps(asked).encode()


def ask(post: Callable[[bytes], bytes], reviews: Mapping[str, bytes], one: Singleton) -> str:
    """Send the Pod's review to the webhook itself, and return what the answer says."""
    answer = json.loads(post(reviews[one.pod]))["response"]
    return EVICTED if answer["allowed"] else DENIED + str(answer["status"]["message"])


def asking(
    post: Callable[[bytes], bytes], singletons: Sequence[Singleton]
) -> Callable[[Singleton], str]:
    """Return :func:`ask` for these Pods. Building their reviews must not count as the webhook's time."""
    return partial(ask, post, {one.pod: review_of(one) for one in singletons})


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


def rates(connection: Connection, spare: Sequence[Singleton]) -> Iterator[float]:
    """Probe again for each value, and yield half of the rate that the direct calls reached in all probes."""
    probe = partial(highest_rate, [partial(read_and_patch, connection, one) for one in spare], 1.0)
    reached = [probe() for _ in range(FIRST_PROBES - 1)]
    while True:
        reached.append(probe())
        yield min(reached) / 2


def load(
    call: Callable[[Singleton], str], singletons: Sequence[Singleton], rate: float
) -> list[Timed[str]]:
    """Make the call for each Deployment, with ``rate`` calls a second."""
    return run([partial(call, one) for one in singletons], rate)


def is_ours(one: Singleton, answer: str) -> bool:
    """Whether this is a denial by our webhook, that names the Deployment."""
    return answer.startswith(DENIED) and f"{NAMESPACE}/{one.deployment}" in answer


def is_asked(plane: BarePlane, connection: Connection, one: Singleton) -> bool:
    """Whether the API server calls the webhook by now; a dry run, which leaves nothing behind."""
    return evict(connection, one, dryRun=["All"]) == EVICTED and plane.reviews()["+Inf"] > 0


@dataclass(slots=True)
class Arm:
    """The calls of one kind: those of the first round, which patch, and those that only read."""

    patching: list[Timed[str]] = field(default_factory=list)
    reading: list[Timed[str]] = field(default_factory=list)

    @property
    def all(self) -> list[Timed[str]]:
        """The calls of all rounds."""
        return self.patching + self.reading

    def add(self, turn: Arm) -> None:
        """Add the calls of one turn."""
        self.patching += turn.patching
        self.reading += turn.reading


@dataclass(slots=True)
class Measured:
    """One run: the direct calls, the reviews, and the whole evictions."""

    direct: Arm = field(default_factory=Arm)
    reviews: Arm = field(default_factory=Arm)
    evictions: Arm = field(default_factory=Arm)
    rates: list[float] = field(default_factory=list)

    def figures(self) -> dict[str, float]:
        """Return the figures whose medians are printed, including those that have bounds."""
        of, direct, reviews = Latencies.of, self.direct, self.reviews
        return {
            "p50 / reads": of(reviews.all).p50 / of(direct.reading).p50,
            "p99 / direct, reading": of(reviews.reading).p99 / of(direct.reading).p99,
            "p99 / direct, patching": of(reviews.patching).p99 / of(direct.patching).p99,
            "p99 of evictions (ms)": of(self.evictions.all).p99,
        }

    def report(self) -> str:
        """Return a table for people."""
        lines = [f"All loads had {min(self.rates):.0f} to {max(self.rates):.0f} calls a second."]
        for name, arm in (
            ("direct", self.direct),
            ("reviews", self.reviews),
            ("evictions", self.evictions),
        ):
            lines.append(f"{name:9} patching  {Latencies.of(arm.patching)}")
            lines.append(f"{name:9} reading   {Latencies.of(arm.reading)}")
        return "\n".join(lines)


def denials(
    call: Callable[[Singleton], str], singletons: Sequence[Singleton], rate: float
) -> list[Timed[str]]:
    """Run a load, and fail unless the webhook denies each of its evictions."""
    timed = load(call, singletons, rate)
    answers = zip(singletons, (each.answer for each in timed), strict=True)
    assert not [answer for one, answer in answers if not is_ours(one, answer)]
    return timed


def measure(plane: BarePlane, deployments: int, rounds: int) -> Measured:
    """Install the webhook and run all loads. The reviews and the evictions have separate Deployments."""
    with (
        plane.serving(),
        plane.as_administrator() as admin,
        plane.as_eviction_server() as reader,
        plane.as_api_server() as post,
    ):
        more = supply(admin, 2 * TURN)
        singletons = chain([*islice(more, 2 * deployments + 3 * CALLERS)], more)
        spare, measured = [*islice(singletons, CALLERS)], Measured()
        wait_until("the webhook is called", lambda: is_asked(plane, admin, spare[0]), 30)
        print(f"\nload average before: {os.getloadavg()[0]:.1f}")
        evicting, probes = partial(evict, admin), rates(reader, spare)
        # The probes open the connections of the direct calls. A burst opens as many for the other loads.
        rate, warming = next(probes), [*islice(singletons, CALLERS)]
        load(asking(post, warming), warming, math.inf)
        load(evicting, [*islice(singletons, CALLERS)], math.inf)
        plane.collect_garbage()
        while len(measured.rates) < deployments // TURN:
            evicted, asked = [*islice(singletons, TURN)], [*islice(singletons, TURN)]
            # The evictions come first, so that no ratio includes what the server does after its pause.
            evictions, reviews = (
                Arm(denials(call, some, rate), denials(call, some * (rounds - 1), rate))
                for call, some in ((evicting, evicted), (asking(post, asked), asked))
            )
            with plane.webhook_paused():
                direct = Arm(
                    load(partial(read_and_patch, reader), asked, rate),
                    load(partial(read, reader), asked * (rounds - 1), rate),
                )
                plane.collect_garbage()
                used, rate = rate, next(probes)
            if rate < SLOWED * used:
                print(f"Repeating a turn, because the rate fell from {used:.0f} to {rate:.0f}.")
                continue
            measured.rates.append(used)
            measured.direct.add(direct)
            measured.reviews.add(reviews)
            measured.evictions.add(evictions)
    return measured


def run_once(deployments: int, rounds: int) -> Measured:
    """Measure on a new control plane, and print the result."""
    with BarePlane(programs()) as plane:
        measured = measure(plane, deployments, rounds)
        waited = plane.reviews()
    print(measured.report())
    print(f"reviews by the API server's own histogram (seconds): {waited}")
    return measured


@pytest.mark.timeout(BUILDING)
def test_evictions_in_their_time(*, brief: bool) -> None:
    """Prints the quantiles; fails above the bounds."""
    size = (BRIEF_DEPLOYMENTS, BRIEF_ROUNDS) if brief else (DEPLOYMENTS, ROUNDS)
    require_below(BOUNDS, lambda: run_once(*size).figures())
