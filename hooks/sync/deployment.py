"""The sync hook of tracked Deployments: see -> step -> the one patch -> tell -> answer.

Owns that order. The one patch, and the end that is told, rest on what is live, not on the request,
whose cache may be behind: the marker that goes with the patch says that it was sent, and it never
lands twice. Tracking is cleared by
answering null. Any failure on the way raises: never a partial answer. Leaves every decision to
:mod:`hooks.drain`.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

from hooks import names
from hooks.cluster.drain import DrainApi, event_body, send
from hooks.cluster.errors import Conflict, NotFound, OutOfTime
from hooks.cluster.events import LONGEST_MEMORY, PAUSE, EventCache, EventRecorder
from hooks.cluster.parsing import parse_live
from hooks.drain.model import Deployment, Survivor, Terms
from hooks.drain.progress import SOON, Ending, Step, confirm, next_step
from hooks.drain.reasons import Stage
from hooks.drain.writes import PatchDeployment
from hooks.lru import LRUCache
from hooks.protocol.apps import parse_deployment, parse_node, parse_pod
from hooks.protocol.deployment_request import parse_deployment_sync
from hooks.settings import Settings
from hooks.sync.nodepool import seconds
from hooks.telemetry.drainlog import DrainLog
from hooks.telemetry.drains import Rollouts


@dataclass(slots=True)
class DeploymentSync:
    """The hook with what it needs: the API, the settings, the clock, and its small memories.

    ``within`` gives a view of the API none of whose calls outlives a deadline (on the monotonic
    clock). ``clock`` is read once for each request.
    """

    settings: Settings
    within: Callable[[float], DrainApi]
    clock: Callable[[], datetime] = field(default=lambda: datetime.now(UTC))
    counts: Rollouts = field(default_factory=Rollouts)
    log: DrainLog = field(default_factory=DrainLog)
    events: EventCache = field(default_factory=lambda: EventCache(PAUSE))
    begun: LRUCache[str, str] = field(default_factory=lambda: LRUCache(LONGEST_MEMORY))
    """The tracking values that this process began a rollout for, should the marker be taken away."""
    ended: LRUCache[str, str] = field(default_factory=lambda: LRUCache(LONGEST_MEMORY))
    """Those that it has seen complete or time out, and the Event of that: ``kubectl rollout undo``
    brings them back."""

    def __call__(self, body: bytes, *, deadline: float, request_id: str = "") -> bytes:
        """Answer one sync request.

        Errors: ShapeError for a body of the wrong shape, ClusterError for API trouble.
        """
        deployment = parse_deployment_sync(body)
        settings = self.settings
        terms = Terms(self.clock(), settings.rollout_timeout, settings.enabled_annotation)
        step = next_step(deployment, terms, begun=self.begun.get(_tracked(deployment)) is not None)
        self.log.found(_name(deployment), step.findings, request_id)
        if step.patch is not None or step.ending is not None:
            step = self._act(deployment, terms, self.within(deadline), request_id)
        return render(step)

    def _act(self, deployment: Deployment, terms: Terms, api: DrainApi, request_id: str) -> Step:
        """Do what the live Deployment asks for, if anything."""
        namespace, name = deployment.namespace, deployment.name
        found = api.get_deployment(namespace, name)
        live = None if found is None else parse_live(parse_deployment, f"Deployment {name}", found)
        if found is None or live is None or live.uid != deployment.uid:
            return confirm(None, terms)
        step = confirm(live, terms, begun=self.begun.get(_tracked(live)) is not None)
        if step.stage is Stage.COMPLETED:
            step = next_step(live, terms, begun=True, survivor=_survivor(live, api))
        if step.ending is not None and self._is_first(_tracked(live), step.ending):
            self._end(_name(live), step, step.ending, api, request_id)
        if step.patch is None:
            return step
        try:
            send(api, step.patch, found)
        except (Conflict, NotFound):
            # Lost: looked at again soon.
            return replace(step, patch=None, announcements=(), look_again=SOON)
        self.begun.put(_tracked(live), _tracked(live))
        self._tell_start(step, step.patch, api, request_id)
        return step

    def _tell_start(
        self, step: Step, landed: PatchDeployment, api: DrainApi, request_id: str
    ) -> None:
        since = dict(landed.annotations)[names.DRAIN_ROLLED_FOR] or ""
        self.log.rolled(f"{landed.namespace}/{landed.name}", step.stage, since, request_id)
        recorder = EventRecorder(api, self.events)
        # The patch has landed, and the webhook has told of it before.
        with suppress(OutOfTime):
            for one in step.announcements:
                recorder.create(event_body(one))

    def _is_first(self, tracked: str, ending: Ending) -> bool:
        """Whether no other end of this tracking value was told; one that came back goes in silence."""
        first = self.ended.get(tracked) or ending.key
        if ending.took is not None:
            self.ended.put(tracked, first)
        return first == ending.key

    def _end(self, name: str, step: Step, ending: Ending, api: DrainApi, request_id: str) -> None:
        """Tell the end before the answer that clears tracking: whoever creates its Event counts it.

        An end without an Event of its own counts once in each process.
        """
        recorder = EventRecorder(api, self.events)
        for one in step.announcements:
            recorder.create(event_body(one))
        has_own = any(one.name == ending.key for one in step.announcements)
        if ending.key in recorder.counted or (not has_own and self.events.count(ending.key)):
            self.counts.ended(ending.outcome, ending.took)
            self.log.ended(name, step.stage, ending.outcome, ending.took, request_id)


def _survivor(deployment: Deployment, api: DrainApi) -> Survivor | None:
    """The Pod that serves after a complete rollout; other workloads may have the same labels."""
    own = []
    for live in api.list_labelled_pods(deployment.namespace, deployment.pod_labels):
        pod = parse_live(parse_pod, f"a Pod of Deployment {deployment.name}", live)
        # A ReplicaSet is called like its Deployment, with the hash of its template behind.
        owners = {owner.name.rpartition("-")[0] for owner in pod.owners}
        if pod.uid == deployment.last_pod_uid or deployment.name in owners:
            own.append(pod)
    for pod in own:
        if pod.ready and not pod.terminating:
            node = api.get_node(pod.node_name)
            return Survivor(pod, None if node is None else parse_live(parse_node, "its Node", node))
    # The status may still count the old Pod, whose eviction it has let through.
    old = [pod for pod in own if pod.uid == deployment.last_pod_uid]
    return Survivor(old[0], None) if old and all(pod.terminating for pod in own) else None


def render(step: Step) -> bytes:
    """The answer's bytes: the same step gives the same bytes."""
    answer: dict[str, object] = {}
    if step.clear:
        marks: dict[str, str | None] = {names.DRAIN_RESTARTED_AT: None}
        if step.withdrawn_at is not None:
            marks |= {names.DRAIN_LAST_POD_UID: None, names.DRAIN_WITHDRAWN_AT: step.withdrawn_at}
        answer["annotations"] = marks
    if step.look_again is not None:
        answer["resyncAfterSeconds"] = seconds(step.look_again)
    return json.dumps(answer, separators=(",", ":")).encode()


def _name(deployment: Deployment) -> str:
    return f"{deployment.namespace}/{deployment.name}"


def _tracked(deployment: Deployment) -> str:
    return f"{deployment.uid} {deployment.restarted_at}"
