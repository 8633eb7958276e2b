"""The sync hook of NodePools: observe -> decide -> apply -> record, lane by lane -> answer.

Any failure on the way raises, and the app answers with something else than 200: never a partial
answer, which Metacontroller would apply.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from threading import Lock

from hooks.cluster.apply import Applier
from hooks.cluster.errors import OutOfTime, Unavailable
from hooks.cluster.events import PAUSE, EventCache, EventRecorder
from hooks.cluster.reader import LiveReader, VolumeCache
from hooks.cluster.verbs import Api
from hooks.lru import LRUCache
from hooks.protocol.nodepool_request import parse_sync
from hooks.rotation.context import placeholder_of, stop
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.objects import Examined, Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reconcile import decide
from hooks.rotation.reports.gauges import of_the_pass
from hooks.rotation.selection.select import MEMORY
from hooks.rotation.state.annotations import merged
from hooks.rotation.state.lanes import ends_the_pass, turns
from hooks.settings import Settings
from hooks.sync.observe import observe
from hooks.telemetry.log import LONGEST_MEMORY, Journal
from hooks.telemetry.metrics import Metrics


class ExaminedCache:
    """What was read within the last minute of claims that were passed over: never the truth."""

    def __init__(self) -> None:
        self._kept: dict[str, tuple[datetime, Examined]] = {}
        self._lock = Lock()

    def known(self, now: datetime) -> Mapping[str, Examined]:
        """What need not be read again yet, by UID."""
        with self._lock:
            self._kept = {uid: kept for uid, kept in self._kept.items() if kept[0] > now}
            return {uid: examined for uid, (_, examined) in self._kept.items()}

    def remember(self, examined: Mapping[str, Examined], now: datetime) -> None:
        """Keep these for a minute."""
        with self._lock:
            self._kept |= {uid: (now + MEMORY, each) for uid, each in examined.items()}


@dataclass(slots=True)
class NodePoolSync:
    """The hook with what it needs: the API, the settings, the clock, and its small memories.

    ``within`` gives a view of the API none of whose calls outlives a deadline (on the monotonic
    clock). ``clock`` is read once for each request.
    """

    settings: Settings
    within: Callable[[float], Api]
    clock: Callable[[], datetime] = field(default=lambda: datetime.now(UTC))
    journal: Journal = field(default_factory=Journal)
    metrics: Metrics = field(default_factory=Metrics)
    events: EventCache = field(default_factory=lambda: EventCache(PAUSE))
    examined: ExaminedCache = field(default_factory=ExaminedCache)
    volumes: VolumeCache = field(default_factory=lambda: LRUCache(LONGEST_MEMORY))
    none_missing: LRUCache[tuple[str, int], datetime] = field(
        default_factory=lambda: LRUCache(LONGEST_MEMORY)
    )
    """When a lane, by pool UID and number, last had a placeholder, or was answered without one."""

    def __call__(self, body: bytes, *, deadline: float, request_id: str = "") -> bytes:
        """Answer one sync request.

        Errors: ShapeError for a body of the wrong shape, ClusterError for API trouble.
        """
        request = parse_sync(body)
        now = self.clock()
        obs = observe(
            request,
            now,
            suspended=self.settings.suspend,
            namespace=self.settings.namespace,
            image=self.settings.placeholder_image,
            examined=self.examined.known(now),
        )
        api, decisions, answered = self.within(deadline), list[Decision](), True
        lanes = turns(obs)
        for turn in lanes:
            try:
                decisions.append(self._take(turn, api, request_id))
            except (OutOfTime, Unavailable):
                # All lanes share the time of one pass: what the earlier ones did must be answered.
                if not decisions:
                    raise
                decisions.append(stop(turn, Reason.UNKNOWN_STATE))
                answered = False
            if not turn.last_turn and ends_the_pass(turn, decisions[-1]):
                later = (stop(each, Reason.UNKNOWN_STATE) for each in lanes[len(decisions) :])
                return render(*decisions, *later)
        if answered:
            self.metrics.show(obs.pool.name, *of_the_pass(decisions))
        return render(*decisions)

    def _take(self, turn: Observation, api: Api, request_id: str) -> Decision:
        lane = (turn.pool.uid, turn.pool.lane)
        obs = replace(turn, none_missing_at=self.none_missing.get(lane))
        decision = self.carry_out(obs, api, request_id)
        self.examined.remember(decision.examined, obs.now)
        if placeholder_of(obs) is not None or decision.placeholder is None:
            self.none_missing.put(lane, obs.now)
        return decision

    def carry_out(self, obs: Observation, api: Api, request_id: str) -> Decision:
        """Decide for one lane, apply it, and tell of what landed; returns what to answer.

        That is the decision, or to stop, where a guard refused one of its writes.
        Errors: ClusterError for API trouble; what had landed before stays, and is told.
        """
        pool = obs.pool.name
        self.metrics.heard(pool)
        reader = LiveReader(
            api, self.settings.namespace, self.volumes, self.settings.enabled_annotation
        )
        decision = decide(obs, reader)
        recorder = EventRecorder(api, self.events)
        landed = False
        try:
            refusal = Applier(api, reader, recorder).apply(decision.writes)
            if refusal is None:
                landed = True
                recorder.record_if_in_time(decision.announcements)
        finally:
            self.journal.record(pool, decision, recorder.counted, request_id, landed=landed)
            self.metrics.count(pool, decision, recorder.counted)
        return (
            decision if refusal is None else replace(stop(obs, refusal), figures=decision.figures)
        )


def seconds(span: timedelta) -> float | int:
    """A span in seconds, whole ones as integers."""
    total = span.total_seconds()
    return int(total) if total.is_integer() else total


def render(*decisions: Decision) -> bytes:
    """The answer's bytes, for all lanes: the same decisions give the same bytes."""
    answer: dict[str, object] = {}
    annotations = merged(each.annotations for each in decisions)
    if annotations:
        answer["annotations"] = dict(sorted(annotations.items()))
    answer["attachments"] = [each.placeholder for each in decisions if each.placeholder is not None]
    answer["resyncAfterSeconds"] = seconds(min(each.look_again for each in decisions))
    return json.dumps(answer, separators=(",", ":"), default=_plain).encode()


def _plain(value: object) -> object:
    if isinstance(value, Mapping):
        return dict(value)
    message = f"{type(value).__name__} has no place in an answer"
    raise TypeError(message)
