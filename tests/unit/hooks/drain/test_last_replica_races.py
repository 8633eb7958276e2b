"""Interleaves concurrent evictions at every API call, while nodes are cordoned and Pods come and go."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from queue import SimpleQueue
from random import Random
from threading import local

import pytest

from tests.support.drain.replicas import Replicas
from tests.support.sizes import sized

pytestmark = pytest.mark.long

NODES = ("n1", "n2", "n3")
HANG = 60


class Race:
    """One seeded run. Each request has a thread, and only the thread whose turn it is runs."""

    def __init__(self, seed: int, threads: ThreadPoolExecutor) -> None:
        self.seed, self.lot, self.threads, self.own = seed, Random(seed), threads, local()
        hosts = self.lot.choices(NODES, k=self.lot.choice((2, 2, 3, 4)))
        self.app = Replicas(*hosts)
        if seed % 3 == 0:
            # An eviction that was never repeated.
            self.app.allows("a")
            self.app.wait(900)
        self.app.live.fault = lambda _verb, _name: self.own.pause()
        self.hosts = dict(zip("abcd", hosts, strict=False))
        self.ready, self.cordoned = set(self.hosts), set[str]()
        self.requests: list[Iterator[bool]] = []

    def evict(self, pod: str, refusals: float) -> Iterator[bool]:
        """Yield before each API call of the webhook, and before an allowed eviction shows."""
        turn, paused = SimpleQueue[bool](), SimpleQueue[bool]()

        def pause() -> None:
            paused.put(item=True)
            turn.get(timeout=HANG)

        def ask() -> bool:
            self.own.pause = pause
            try:
                return self.app.allows(pod)
            finally:
                paused.put(item=False)

        answer = self.threads.submit(ask)
        while paused.get(timeout=HANG):
            yield True
            turn.put(item=True)
        yield from [True] * self.lot.choice((1, 20))
        # A PDB may refuse what the webhook has allowed.
        if answer.result() and pod in self.hosts and self.lot.random() >= refusals:
            self.app.terminate(pod)
            self.ready.discard(pod)
            del self.hosts[pod]
            new = self.lot.choice("0z") + pod
            self.hosts[new] = self.lot.choice(sorted({*NODES, "spare"} - self.cordoned))
            self.app.add(new, self.hosts[new], ready=False)

    def draining(self) -> list[str]:
        return [pod for pod, node in self.hosts.items() if node in self.cordoned]

    def step(self) -> None:
        lot, draw = self.lot, self.lot.random()
        if draw < 0.1:
            self.cordoned.add(lot.choice(NODES))
            self.app.cordon(*self.cordoned)
        elif draw < 0.12:
            self.start(lot.choice(sorted(self.hosts)))
        elif draw < 0.4 and self.draining() and len(self.requests) < 4:
            self.requests.append(self.evict(lot.choice(self.draining()), refusals=0.3))
        elif self.requests:
            self.advance(lot.choice(self.requests), lot.choice((1, 3, 8)))

    def start(self, pod: str) -> None:
        if pod not in self.ready:
            self.ready.add(pod)
            self.app.set_ready(pod)

    def advance(self, request: Iterator[bool], calls: int) -> None:
        if not all(next(request, False) for _ in range(calls)):
            self.requests.remove(request)

    def play(self) -> None:
        fewest = len(self.ready)
        for _ in range(4):
            for _ in range(self.lot.choice((8, 50))):
                self.step()
                fewest = min(fewest, len(self.ready))
            while self.requests:
                self.advance(self.lot.choice(self.requests), 1)
            assert min(fewest, len(self.ready)), f"no Pod is Ready with seed {self.seed}"
            self.app.wait(self.lot.choice((1, 11, 31)))
        for _ in range(3):
            self.app.wait(10)
            for pod in self.hosts:
                self.start(pod)
            for pod in self.draining():
                list(self.evict(pod, refusals=0))
        assert self.ready, f"no Pod is Ready with seed {self.seed}"
        assert not self.draining(), f"the drain waits for the timeout with seed {self.seed}"


def test_a_pod_stays_ready_and_every_drain_ends_before_the_timeout() -> None:
    with ThreadPoolExecutor(8) as threads:
        for seed in range(sized(60, soak=3000)):
            Race(seed, threads).play()
