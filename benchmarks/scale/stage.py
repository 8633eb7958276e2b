"""The real hook server process on an embedded cluster that is filled up to a given size."""

import json
import sys
import tempfile
import time
from collections import Counter
from functools import partial
from itertools import chain, cycle
from pathlib import Path
from typing import Final, NamedTuple, Self, override

from benchmarks.plane import PROC, TICKS
from benchmarks.scale.crowd import Crowd, Size
from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.eviction import evict
from noderotation.simulator.cluster.embedded import EmbeddedCluster
from noderotation.simulator.cluster.httpapi import ApiServer
from noderotation.simulator.cluster.httpapi.httpserver import Answer, Request, Stream
from noderotation.simulator.cluster.httpapi.subresources import evictions
from noderotation.simulator.cluster.metacontroller.webhook import HttpTransport, Reply
from noderotation.simulator.cluster.objects import name_of
from tests.support.real.e2e.installation import python_path
from tests.support.real.e2e.processes import Child, answers, free_ports
from tests.support.scenarios.embedded_hooks import TOKEN
from tests.support.scenarios.embedded_stage import EmbeddedStage, _kubeconfig

_KINDS: Final = {
    "nodes": "Node",
    "nodeclaims": "NodeClaim",
    "pods": "Pod",
    "poddisruptionbudgets": "PodDisruptionBudget",
}
_CLAIMS: Final = b'"NodeClaim.karpenter.sh/v1":{'


_EVEN_PACE: Final = Pace(spread=0)


class Sync(NamedTuple):
    """The seconds that one NodePool sync took, on the clock and of the hook server's CPU."""

    wall: float
    cpu: float


class CountingApiServer(ApiServer):
    """Serves the crowd too, and counts the uncompressed bytes of its responses by verb and resource."""

    def __init__(self, cluster: EmbeddedCluster) -> None:
        eviction = evictions(partial(evict, cluster.store, cluster.clock))
        super().__init__(cluster.store, subresources={("pods", "eviction"): eviction})
        self._reader = self.crowd = Crowd(cluster.store)
        self.sent: Counter[str] = Counter()

    @override
    def respond(self, request: Request) -> Answer | Stream:
        response = super().respond(request)
        assert isinstance(response, Answer)
        self.sent[f"{self.calls[-1].verb} {self.calls[-1].resource}"] += len(response.body)
        return response


class LargeStage(EmbeddedStage):
    """A stage whose hook server is gunicorn. All NodeClaims of the crowd belong to the rotated NodePool.

    With several ``replicas``, each call of a hook goes to the next replica.
    """

    def __init__(self, name: str, replicas: int = 1, pace: Pace = _EVEN_PACE) -> None:
        super().__init__(name, pace=pace)
        with self._api_server:
            pass  # This closes the socket of the API server that is replaced.
        self._api_server = self.api_server = CountingApiServer(self.cluster)
        self.syncs: list[Sync] = []
        self.more_claims = b""
        self.ports = [self.hooks.port, *free_ports(replicas - 1)]
        self._servers: list[Child] = []
        self._processes: list[list[Path]] = []
        """For each replica, the folders of its processes in /proc."""
        self._folder = tempfile.TemporaryDirectory()
        self.clock_file = Path(self._folder.name) / "clock"

    @override
    def __enter__(self) -> Self:
        self.api_server.start()
        self._install_before_hooks()
        return self

    def grow_and_install(self, size: Size) -> None:
        """Fill the cluster up, and start the hook server, whose first sweep then sees the whole cluster."""
        crowd = self.api_server.crowd
        crowd.fill(size, {plural: self.api.find(kind) for plural, kind in _KINDS.items()})
        claims = {name_of(claim): claim for claim in crowd.objects["nodeclaims"].values()}
        self.more_claims = json.dumps(claims, separators=(",", ":")).encode()[1:-1] + b","
        self.install()

    def install(self) -> None:
        """Start the hook server, and let Metacontroller call it."""
        folder = Path(self._folder.name)
        self.write_clock()
        (folder / "token").write_text(TOKEN)
        (folder / "kubeconfig").write_text(_kubeconfig(self.api_server.url))
        for port in self.ports:
            self._start_replica(port)
        self.cluster.metacontroller.dial = lambda url, timeout, token: _Timed(
            self, url, timeout, token
        )
        self._install_controllers()

    def _start_replica(self, port: int) -> None:
        folder = Path(self._folder.name)
        environment = {
            # The Dockerfile sets this too.
            "MALLOC_ARENA_MAX": "1",
            "CLOCK_FILE": str(self.clock_file),
            "KUBECONFIG": str(folder / "kubeconfig"),
            "NODEROTATION_BIND": f"127.0.0.1:{port}",
            "NODEROTATION_TOKEN_FILE": str(folder / "token"),
            "NODEROTATION_NAMESPACE": names.NAMESPACE,
            **python_path(),
        }
        command = (sys.executable, "-P", str(Path(__file__).with_name("serve.py")), "serve")
        server = Child(f"hooks-{port}", command, folder, environment)
        self._servers.append(server)
        server.await_healthy(answers(f"http://127.0.0.1:{port}/readyz"))
        workers = (PROC / f"{server.pid}/task/{server.pid}/children").read_text().split()
        self._processes.append([PROC / each for each in (str(server.pid), *workers)])

    @override
    def __exit__(self, *_: object) -> None:
        for server in self._servers:
            server.stop()
        super().__exit__()
        self._folder.cleanup()

    def write_clock(self) -> None:
        """Replace the clock's file in one step, because the server's background thread may be reading it."""
        draft = self.clock_file.with_suffix(".new")
        draft.write_text(self.now().isoformat())
        draft.replace(self.clock_file)

    def cpu_seconds(self) -> float:
        """Return the CPU time that the processes of all replicas have used so far."""
        ticks = 0
        for process in chain.from_iterable(self._processes):
            fields = (process / "stat").read_text().rpartition(")")[2].split()
            ticks += int(fields[11]) + int(fields[12])
        return ticks / TICKS

    def peak_megabytes(self) -> float:
        """Return the sum of the peak resident memory of gunicorn's processes, in the largest replica."""
        return max(sum(map(_peak_megabytes, replica)) for replica in self._processes)


def _peak_megabytes(process: Path) -> float:
    kibibytes = (process / "status").read_text().partition("VmHWM:")[2].split()[0]
    return int(kibibytes) * 1024 / 1e6


class _Timed(HttpTransport):
    def __init__(self, stage: LargeStage, url: str, timeout: float, authorization: str) -> None:
        super().__init__(url, timeout, authorization)
        self._stage, self._is_sync = stage, url.endswith(names.SYNC_NODEPOOL)
        self._urls = cycle(
            [url.replace(f":{stage.ports[0]}/", f":{port}/") for port in stage.ports]
        )

    @override
    def post(self, body: bytes) -> Reply:
        stage = self._stage
        stage.write_clock()
        self._url = next(self._urls)
        if not self._is_sync:
            return super().post(body)
        assert body.count(_CLAIMS) == 1
        body = body.replace(_CLAIMS, _CLAIMS + stage.more_claims)
        begun, used = time.monotonic(), stage.cpu_seconds()
        reply = super().post(body)
        stage.syncs.append(Sync(time.monotonic() - begun, stage.cpu_seconds() - used))
        assert reply.status == 200, reply.body
        return reply
