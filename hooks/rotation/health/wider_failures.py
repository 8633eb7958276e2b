"""Recognizes a failure on new nodes as a part of a wider one, such as the loss of a shared dependency.

If two workloads on Drifted nodes began to fail at about the same time, they probably share a dependency. If
they were not the first to fail, they could also be the clients of a Pod on a bad node. That doubt delays
the halt by an hour, and such a halt ends when the workloads recover.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.health.controllers import workload_of
from hooks.rotation.health.verdict import LONGEST_BACKOFF, Terms, failing_since, has_worked, judge
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.healing import Eviction
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.records import Workload
from hooks.rotation.model.verdicts import Sign, Verdict
from hooks.rotation.successor.pod_requests import is_disrupted

_MAX_OLD_NODES: Final = 20
_WORKLOADS_ON_OLD_NODES: Final = 2
"""How many workloads must fail on old nodes too. Most clusters have one that is sick at any time."""
_PROBE_DELAY: Final = timedelta(minutes=2)
"""By how much the probes of two workloads can differ in noticing the same failure."""
_BENEFIT_OF_THE_DOUBT: Final = timedelta(hours=1)
"""How long a halt waits if the Pods on the old nodes may be only the clients of those on the new ones."""


@dataclass(frozen=True, slots=True)
class ControlGroup:
    """The Pods on the oldest Drifted nodes, and the dead ones that healing has evicted from such nodes."""

    verdicts: Sequence[Verdict]
    evictions: Sequence[Eviction]
    timeout: timedelta
    now: datetime

    def explains(self, failure: Verdict, *, works_on_old_node: bool) -> bool:
        """Return whether the failure on a new node is no evidence against that node for now."""
        began = failing_since(failure)
        # Only time tells a bad image that has taken its clients down from a dependency that will be back.
        is_recent = self.now - began < _BENEFIT_OF_THE_DOUBT
        # The outage of other workloads must not hide for ever that this one works on old nodes.
        if works_on_old_node and not is_recent:
            return False
        is_in_doubt = has_worked(failure) and is_recent
        return self.fails_too(failure, before=NEVER if is_in_doubt else began - _PROBE_DELAY)

    def fails_too(self, failure: Verdict, before: datetime = NEVER) -> bool:
        """Return whether several workloads began to fail at about the same time, and ``before`` that one."""
        # Nothing outside the node makes its runtime reject a Pod, or its kubelet lose one.
        if failure.sign in {Sign.START_ERROR, Sign.LOST}:
            return False
        onsets = self._onsets_around(failing_since(failure))
        workloads = {workload.identity for workload, at in onsets if workload and at < before}
        return len(workloads) >= _WORKLOADS_ON_OLD_NODES

    def _onsets_around(self, began: datetime) -> Iterator[tuple[Workload | None, datetime]]:
        """Yield the workloads that began to fail at about that time, and the latest time when each did."""
        for each in (each for each in self.verdicts if not each.pod.is_newer(began)):
            if each.is_failing and abs(failing_since(each) - began) <= self.timeout:
                yield workload_of(each.pod), failing_since(each)
            # The Pods on the old nodes may be the first to recover.
            elif each.is_healthy and each.since > max(began, self.now - LONGEST_BACKOFF):
                yield workload_of(each.pod), ALWAYS
        # An evicted Pod had failed for the whole timeout, and may have waited for another one to go first.
        for eviction in self.evictions:
            if began <= eviction.at <= began + _BENEFIT_OF_THE_DOUBT:
                yield eviction.workload, eviction.at - self.timeout


def read_control_group(
    reader: Reader, obs: Observation, old: Sequence[Claim], terms: Terms
) -> ControlGroup:
    """Return what the ``old`` nodes show, to which the failures on the new ones are compared."""
    pods = (pod for claim in old[:_MAX_OLD_NODES] for pod in reader.pods_on(claim.node_name))
    services = (pod for pod in pods if is_disrupted(pod) and not pod.runs_to_completion)
    verdicts = [judge(pod, obs.now, terms) for pod in services]
    return ControlGroup(verdicts, obs.pool.evictions, terms.timeout, obs.now)
