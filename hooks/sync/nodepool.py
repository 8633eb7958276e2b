"""The sync hook that advances the node rotations of a NodePool.

For each lane, the hook decides what to do, makes the API calls, and records Events, log lines and
metrics. The hook then builds one response for all lanes.

A failure raises an exception, which results in an HTTP error. The hook never returns a partial
response, because Metacontroller would apply it.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from threading import Lock
from typing import Final

from hooks.cluster.apply import Applier
from hooks.cluster.errors import OutOfTime, Unavailable
from hooks.cluster.events import EVENT_RETRY_SYNCS, EventCache, EventRecorder
from hooks.cluster.memory import CopyStore, ReadMemory
from hooks.cluster.reader import ApiReader, VolumeCache
from hooks.cluster.verbs import Api
from hooks.lru import LRUCache
from hooks.protocol.nodepool_request import parse_sync
from hooks.rotation.context import placeholder_of, stop
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import RefusedWrite
from hooks.rotation.reports.gauges import combine_lane_gauges
from hooks.rotation.selection.select import MEMORY
from hooks.rotation.state.annotations import merge_lane_changes
from hooks.rotation.state.lanes import lanes_to_sync, must_end_sync
from hooks.rotation.steps.refusal import is_essential, respond_to_refusals
from hooks.settings import Settings
from hooks.sync.deciding import Decider
from hooks.sync.observe import observe
from hooks.sync.superseded import SupersededRequests
from hooks.telemetry.log import LOG_CACHE_SIZE, SyncLog
from hooks.telemetry.metrics import Metrics

MAX_DELETE_DECISIONS: Final = 10
"""The most lanes that decide to delete their node in one sync, because each decision takes many reads.

The other lanes lose no time: the response causes the next sync, and a sync deletes only one node anyway.
"""


class ExaminedCache:
    """A cache that remembers for one minute why a NodeClaim was skipped when choosing a node to rotate.

    The cache only avoids repeating reads from the API server. Its entries may be out of date.
    """

    def __init__(self) -> None:
        self._entries: dict[str, tuple[datetime, NodeCheckResult]] = {}
        self._lock = Lock()

    def known(self, now: datetime) -> Mapping[str, NodeCheckResult]:
        """Return the cached reasons why NodeClaims were recently skipped for rotation, keyed by UID.

        Entries that have expired at ``now`` are removed first.
        """
        with self._lock:
            self._entries = {uid: entry for uid, entry in self._entries.items() if entry[0] > now}
            return {uid: examined for uid, (_, examined) in self._entries.items()}

    def remember(self, examined: Mapping[str, NodeCheckResult], now: datetime) -> None:
        """Remember why NodeClaims were skipped for rotation, to avoid checking them again for one minute.

        ``examined`` maps the UID of each NodeClaim to the result of checking its Node.
        """
        with self._lock:
            self._entries |= {
                uid: (
                    result.keep_until or min(now + MEMORY, result.recheck_at or now + MEMORY),
                    result,
                )
                for uid, result in examined.items()
            }


@dataclass(slots=True)
class NodePoolSync:
    """The handler for Metacontroller's NodePool sync requests."""

    settings: Settings
    # Takes a deadline on the monotonic clock, and returns an API client whose calls all end by then.
    within: Callable[[float], Api]
    # The clock is read once for each request.
    clock: Callable[[], datetime] = field(default=lambda: datetime.now(UTC))
    journal: SyncLog = field(default_factory=SyncLog)
    metrics: Metrics = field(default_factory=Metrics)
    events: EventCache = field(default_factory=lambda: EventCache(EVENT_RETRY_SYNCS))
    examined: ExaminedCache = field(default_factory=ExaminedCache)
    superseded: SupersededRequests = field(default_factory=SupersededRequests)
    volumes: VolumeCache = field(default_factory=lambda: LRUCache(LOG_CACHE_SIZE))
    copies: CopyStore = field(default_factory=CopyStore)
    # The key is the NodePool's UID and the lane number. The value is the last time that the placeholder
    # Pod either existed or was not requested.
    placeholder_not_missing_at: LRUCache[tuple[str, int], datetime] = field(
        default_factory=lambda: LRUCache(LOG_CACHE_SIZE)
    )
    """A timestamp for each rotation, used to measure how long its placeholder Pod has been missing."""
    on_sync: Callable[[Observation, Sequence[Decision]], None] = lambda _obs, _decisions: None
    """Receives each request with the decisions that were applied, even if the sync then fails."""

    def __call__(self, body: bytes, *, deadline: float, request_id: str = "") -> bytes:
        """Handle one sync request for a NodePool and return the response body for Metacontroller.

        Raise ShapeError if the request body is invalid, and ClusterError if an API call fails.
        """
        request = parse_sync(body)
        now = self.clock()
        obs = observe(request, now, self.settings, self.examined.known(now))
        api, lanes = self.within(deadline), lanes_to_sync(obs)
        decisions = list[Decision]()
        try:
            if self.superseded.is_superseded(obs.pool, api):
                return render(*(stop(lane, Reason.STATE_CHANGED) for lane in lanes))
            with self.copies.lend(obs) as memory:
                decisions = self._sync_lanes(lanes, api, request_id, Decider(memory, self.events))
        finally:
            self.on_sync(obs, decisions)
        self.superseded.remember(obs.pool, decisions)
        return render(*decisions)

    def _sync_lanes(
        self, lanes: Sequence[Observation], api: Api, request_id: str, decider: Decider
    ) -> list[Decision]:
        """Advance each rotation of a NodePool in turn, and return one decision for each."""
        decisions, all_lanes_synced = list[Decision](), True
        for lane in lanes:
            try:
                decisions.append(self._sync_lane(lane, api, request_id, decider))
            except (OutOfTime, Unavailable):
                # All lanes share one deadline. The decisions of earlier lanes must still reach
                # Metacontroller, so only fail the sync if there are none.
                if not decisions:
                    raise
                decisions.append(stop(lane, Reason.UNKNOWN_STATE))
                all_lanes_synced = False
            if not lane.last_turn and (
                must_end_sync(lane, decisions[-1]) or _has_decided_enough(decisions)
            ):
                skipped = (
                    stop(later_lane, Reason.UNKNOWN_STATE) for later_lane in lanes[len(decisions) :]
                )
                return [*decisions, *skipped]
        if all_lanes_synced:
            self.metrics.set_pool_gauges(lanes[0].pool.name, *combine_lane_gauges(decisions))
        return decisions

    def _sync_lane(
        self, lane_obs: Observation, api: Api, request_id: str, decider: Decider
    ) -> Decision:
        """Advance the rotation of one node, and cache what later syncs need, such as skipped NodeClaims."""
        lane_key = (lane_obs.pool.uid, lane_obs.lane_number)
        obs = replace(lane_obs, none_missing_at=self.placeholder_not_missing_at.get(lane_key))
        decision = self.decide_and_apply(obs, api, request_id, decider)
        self.examined.remember(decision.examined, obs.now)
        if placeholder_of(obs) is not None or decision.placeholder is None:
            self.placeholder_not_missing_at.put(lane_key, obs.now)
        return decision

    def decide_and_apply(
        self, obs: Observation, api: Api, request_id: str, decider: Decider
    ) -> Decision:
        """Decide what the rotation of one node needs next, such as deleting the old NodeClaim, and do it.

        Also record Events, logs and metrics. The result contains the NodePool annotations and the placeholder
        Pod to send to Metacontroller. Raise ClusterError if an API call fails.
        """
        pool = obs.pool.name
        self.metrics.mark_pool_seen(pool)
        reader = ApiReader(
            api, self.settings.namespace, self.volumes, self.settings.enabled_annotation
        )
        # Only the decision reuses earlier reads. The guards of the writes use `reader` itself.
        decision = decider.decide(obs, reader)
        outcome, refused = self._apply(obs, decision, reader, decider.memory, request_id)
        if not refused:
            return outcome
        # Any write of this second decision that is refused too is left to the next sync's cleanup.
        response = respond_to_refusals(obs, reader, outcome, refused)
        return self._apply(obs, response, reader, decider.memory, request_id)[0]

    def _apply(
        self,
        obs: Observation,
        decision: Decision,
        reader: ApiReader,
        memory: ReadMemory,
        request_id: str,
    ) -> tuple[Decision, list[RefusedWrite]]:
        """Send and report the writes of ``decision``. Return what to respond, and the refused writes."""
        recorder = EventRecorder(reader.api, self.events)
        applier, applied = Applier(reader.api, reader, recorder, memory), False
        try:
            refusal = applier.apply(decision.writes, partial(is_essential, decision))
            if refusal is None:
                applied = True
                recorder.record_best_effort(decision.events)
        finally:
            # Writes that succeeded before a failure are not undone, so report them too.
            self.journal.record(
                obs.pool.name, decision, recorder.counted, request_id, landed=applied
            )
            self.metrics.count(obs.pool.name, decision, recorder.counted)
        # If a safety check refused one of the writes, the response must change nothing.
        if refusal is not None:
            decision = replace(stop(obs, refusal), figures=decision.figures)
        return decision, applier.refused


def _has_decided_enough(decisions: Sequence[Decision]) -> bool:
    """Return whether so many lanes have decided to delete their nodes that the others should wait."""
    return sum(each.step is Step.DECIDE_DELETE for each in decisions) >= MAX_DELETE_DECISIONS


def to_seconds(span: timedelta) -> float | int:
    """Return the duration in seconds, as an int if it is a whole number."""
    total = span.total_seconds()
    return int(total) if total.is_integer() else total


def render(*decisions: Decision) -> bytes:
    """Return the JSON response to a NodePool sync: annotations to change, child Pods and the resync delay.

    Each argument is the decision of one lane. Equal arguments give identical bytes.
    """
    response: dict[str, object] = {}
    annotations = merge_lane_changes(decision.annotations for decision in decisions)
    if annotations:
        response["annotations"] = dict(sorted(annotations.items()))
    response["attachments"] = [
        pod
        for decision in decisions
        for pod in (decision.placeholder, decision.pre_pull_pod)
        if pod is not None
    ]
    response["resyncAfterSeconds"] = to_seconds(
        min(decision.resync_after for decision in decisions)
    )
    return json.dumps(response, separators=(",", ":"), default=_json_default).encode()


def _json_default(value: object) -> object:
    if isinstance(value, Mapping):
        return dict(value)
    message = f"A value of type {type(value).__name__} cannot be written to the JSON response."
    raise TypeError(message)
