"""Counts the syncs and the API calls for which a rotation has to wait.

The real hook server rotates a NodePool of the embedded cluster. That cluster does one thing at a time, and
its clock stands still during a sync, so the counts are the same on every machine and under any load. On a
real control plane they are not, because there a slow sync also handles the changes that arrive meanwhile.
"""

from dataclasses import replace
from typing import NamedTuple, override

from structlog.testing import capture_logs

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.verdict.rotations import Interval, own_intervals
from tests.support.scenarios.driver import begin
from tests.support.scenarios.embedded_machines import PACE
from tests.support.scenarios.manifests import Shape
from tests.support.soak.lanes.direct import DirectStage


class Count(NamedTuple):
    """The work of the hook server in one interval of one rotation."""

    syncs: int
    calls: int


class _CountingStage(DirectStage):
    """Notes the cluster's revision at the start of each NodePool sync and of each API call.

    The history is off in this stage. A hook server writes it after responding, so no rotation waits for it.
    """

    def __init__(self) -> None:
        super().__init__("measured", pace=replace(PACE, spread=0))
        self._syncs: list[int] = []
        self._calls: list[int] = []

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        if path == names.SYNC_NODEPOOL:
            self._syncs.append(self.cluster.store.revision)
        return super().call_hook(path, body)

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        self._calls.append(self.cluster.store.revision)
        return super().call_api(request)

    def count(self, interval: Interval) -> Count:
        """Count what began after the interval's first change, including the call that makes its last one."""
        first, last = interval
        assert first is not None
        assert last is not None
        during = range(first.revision, last.revision)
        return Count(*(sum(at in during for at in noted) for noted in (self._syncs, self._calls)))


def count_critical_path() -> dict[str, list[Count]]:
    """Rotate the node of a StatefulSet and two nodes of a Deployment. Return the counts of each interval."""
    with capture_logs(), _CountingStage() as stage:
        driver = begin(stage, Shape(stateful=1, stateless=2))
        driver.govern()
        driver.ask()
        driver.finish()
        intervals = own_intervals(driver.rotations())
        return {name: [*map(stage.count, each)] for name, each in intervals.items()}
