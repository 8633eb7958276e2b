"""The sync hook that restarts a Deployment when the eviction webhook asks for a restart.

The restart moves the Deployment's Pod off a draining node. The webhook asks by setting the Deployment's
``restarted-at`` annotation. This hook starts the rollout, emits Events, and removes the annotation when
the rollout ends. :mod:`hooks.drain` makes the decisions.

Any failure raises an exception, so the hook never returns a partial response.
"""

import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

from hooks import names
from hooks.cluster.drain import DrainApiClient, event_body, send_deployment_patch
from hooks.cluster.errors import Conflict, NotFound, OutOfTime
from hooks.cluster.events import EVENT_CACHE_SIZE, EVENT_RETRY_SYNCS, EventCache, EventRecorder
from hooks.cluster.parsing import parse_api_object, parse_optional
from hooks.drain.model import Deployment, DrainContext, RemainingPod
from hooks.drain.progress import SHORT_RESYNC, Ending, Step, confirm_step, next_step
from hooks.drain.reasons import Stage
from hooks.drain.writes import PatchDeployment
from hooks.lru import LRUCache
from hooks.protocol.apps import parse_deployment, parse_deployment_sync, parse_node, parse_pod
from hooks.settings import Settings
from hooks.sync.nodepool import to_seconds
from hooks.telemetry.drain_metrics import RolloutMetrics
from hooks.telemetry.drainlog import DrainLog


@dataclass(slots=True)
class DeploymentSync:
    """The handler for Metacontroller's Deployment sync requests."""

    settings: Settings
    # Takes a deadline on the monotonic clock, and returns an API client whose calls all end by then.
    within: Callable[[float], DrainApiClient]
    # The clock is read once for each request.
    clock: Callable[[], datetime] = field(default=lambda: datetime.now(UTC))
    counts: RolloutMetrics = field(default_factory=RolloutMetrics)
    log: DrainLog = field(default_factory=DrainLog)
    events: EventCache = field(default_factory=lambda: EventCache(EVENT_RETRY_SYNCS))
    # This cache prevents a second rollout if the Deployment's `rolled-for` annotation is removed.
    begun: LRUCache[str, str] = field(default_factory=lambda: LRUCache(EVENT_CACHE_SIZE))
    """The eviction webhook's restart requests for which this process has already started a rollout."""
    # This cache prevents a second report when `kubectl rollout undo` restores an old `restarted-at`
    # annotation.
    ended: LRUCache[str, str] = field(default_factory=lambda: LRUCache(EVENT_CACHE_SIZE))
    """The name of the final Event of each Deployment restart that has completed or timed out."""

    def __call__(self, body: bytes, *, deadline: float, request_id: str = "") -> bytes:
        """Handle one sync request for a Deployment and return the response body for Metacontroller.

        Raise ShapeError if the request body is invalid, and ClusterError if an API call fails.
        """
        deployment = parse_deployment_sync(body)
        settings = self.settings
        terms = DrainContext(self.clock(), settings.rollout_timeout, settings.enabled_annotation)
        step = next_step(
            deployment, terms, begun=self.begun.get(_request_key(deployment)) is not None
        )
        self.log.log_findings(deployment.key, step.findings, request_id)
        if step.patch is not None or step.ending is not None:
            step = self._confirm_and_apply(deployment, terms, self.within(deadline), request_id)
        return render(step)

    def _confirm_and_apply(
        self, deployment: Deployment, terms: DrainContext, api: DrainApiClient, request_id: str
    ) -> Step:
        """Restart the Deployment as the eviction webhook requested, or report how that restart ended.

        Return what Metacontroller should do next: which annotations to change, and when to sync again.
        """
        namespace, name = deployment.namespace, deployment.name
        # Metacontroller's copy of the Deployment may be stale, so decide again from a fresh copy.
        raw = api.get_deployment(namespace, name)
        live = parse_optional(parse_deployment, f"Deployment {name}", raw)
        if raw is None or live is None or live.uid != deployment.uid:
            return confirm_step(None, terms)
        step = confirm_step(live, terms, begun=self.begun.get(_request_key(live)) is not None)
        if step.stage is Stage.COMPLETED:
            step = next_step(live, terms, begun=True, survivor=_read_remaining_pod(live, api))
        if step.ending is not None and self._is_first_ending(_request_key(live), step.ending):
            self._report_ending(live.key, step, step.ending, api, request_id)
        if step.patch is None:
            return step
        try:
            # The patch also sets the `rolled-for` annotation, which prevents a second patch for the
            # same request.
            send_deployment_patch(api, step.patch, raw)
        except Conflict, NotFound:
            # The Deployment was changed or deleted after it was read. Try again soon.
            return replace(step, patch=None, announcements=(), resync_after=SHORT_RESYNC)
        self.begun.put(_request_key(live), _request_key(live))
        self._report_start(step, step.patch, api, request_id)
        return step

    def _report_start(
        self, step: Step, applied_patch: PatchDeployment, api: DrainApiClient, request_id: str
    ) -> None:
        since = dict(applied_patch.annotations)[names.DRAIN_ROLLED_FOR] or ""
        self.log.log_rollout_started(
            f"{applied_patch.namespace}/{applied_patch.name}", step.stage, since, request_id
        )
        recorder = EventRecorder(api, self.events)
        # Running out of time is harmless here: the patch has succeeded, and the webhook has already
        # reported the request.
        with suppress(OutOfTime):
            for event in step.announcements:
                recorder.create(event_body(event))

    def _is_first_ending(self, request_key: str, ending: Ending) -> bool:
        """Return whether to report ``ending``, the result of a Deployment restart.

        Return False if this process has already recorded another result for the same restart, for example a
        timeout before a completion.
        """
        # A request can end twice, because `kubectl rollout undo` restores the `restarted-at` annotation
        # of an old request.
        first_key = self.ended.get(request_key) or ending.key
        # Only completions and timeouts are remembered for later calls.
        if ending.took is not None:
            self.ended.put(request_key, first_key)
        return first_key == ending.key

    def _report_ending(
        self, name: str, step: Step, ending: Ending, api: DrainApiClient, request_id: str
    ) -> None:
        """Report the result of a Deployment's rollout with an Event, a metric and a log line."""
        # This runs before the hook response removes the `restarted-at` annotation.
        recorder = EventRecorder(api, self.events)
        for event in step.announcements:
            recorder.create(event_body(event))
        has_own_event = any(event.name == ending.key for event in step.announcements)
        # To avoid counting a completion or timeout twice, only the process that creates the Event
        # updates the metric and logs. A cancelled request is counted once in each process.
        if ending.key in recorder.counted or (not has_own_event and self.events.count(ending.key)):
            self.counts.count_outcome(ending.outcome, ending.took)
            self.log.log_rollout_ended(name, step.stage, ending.outcome, ending.took, request_id)


def _read_remaining_pod(deployment: Deployment, api: DrainApiClient) -> RemainingPod | None:
    """Return the Deployment's first ready Pod and its Node, to check that a rollout left the draining Node.

    If all Pods are terminating, return the Pod whose eviction caused the rollout, if it still exists.
    Otherwise return None.
    """
    own_pods = []
    for raw in api.list_labelled_pods(deployment.namespace, deployment.pod_labels):
        pod = parse_api_object(parse_pod, f"a Pod of Deployment {deployment.name}", raw)
        # A ReplicaSet's name is its Deployment's name followed by the hash of the Pod template.
        owners = {owner.name.rpartition("-")[0] for owner in pod.owners}
        # Ignore Pods of other workloads that have the same labels.
        if pod.uid == deployment.last_pod_uid or deployment.name in owners:
            own_pods.append(pod)
    for pod in own_pods:
        if pod.ready and not pod.terminating:
            node = api.get_node(pod.node_name)
            return RemainingPod(pod, parse_optional(parse_node, f"Node {pod.node_name}", node))
    # The Deployment's status may still count the old Pod after its eviction has been allowed. So if
    # all Pods are terminating, return the Pod whose eviction caused the rollout, without a Node.
    old_pods = [pod for pod in own_pods if pod.uid == deployment.last_pod_uid]
    return (
        RemainingPod(old_pods[0], None)
        if old_pods and all(pod.terminating for pod in own_pods)
        else None
    )


def render(step: Step) -> bytes:
    """Return the JSON response to a Deployment sync: which annotations to change, and when to sync again.

    The same input always gives identical bytes.
    """
    response: dict[str, object] = {}
    if step.clear:
        annotations: dict[str, str | None] = {names.DRAIN_RESTARTED_AT: None}
        if step.withdrawn_at is not None:
            annotations |= {
                names.DRAIN_LAST_POD_UID: None,
                names.DRAIN_WITHDRAWN_AT: step.withdrawn_at,
            }
        response["annotations"] = annotations
    if step.resync_after is not None:
        response["resyncAfterSeconds"] = to_seconds(step.resync_after)
    return json.dumps(response, separators=(",", ":")).encode()


def _request_key(deployment: Deployment) -> str:
    """Return a cache key that identifies the eviction webhook's current request to restart the Deployment."""
    return f"{deployment.uid} {deployment.restarted_at}"
