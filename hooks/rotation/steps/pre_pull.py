"""Runs the pre-pull while a surge waits: creates the pre-pull Pod, reads its status and records the result.

The Pod exists only while it pulls. Its result is stored on the old NodeClaim, where the delete guard reads
it. A Pod is never changed: images that it lacks are pulled by the next Pod of the same name.
"""

import re
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.may_write.pre_pull import current_pull, is_pull_over, missing_images
from hooks.rotation.context import GovernedRotation, kept_pre_pull_pod
from hooks.rotation.model.decision import Manifest
from hooks.rotation.model.durations import add_clamped, known
from hooks.rotation.model.images import BATCH_SIZE, PrePull, PullProblem, PullRecord, PullStatus
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import FINISHED_PHASES, Pod
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.reason_traits import OnDelete
from hooks.rotation.model.writes import Write
from hooks.rotation.policy.schedule import (
    PLACEHOLDER_CREATION_TIMEOUT,
    is_overdue,
    latest_optional_wait,
)
from hooks.rotation.reports import pre_pull as reports
from hooks.rotation.state.records import to_annotation
from hooks.rotation.successor.images import images_to_pull
from hooks.rotation.successor.pod_requests import reschedulable_pods
from hooks.rotation.successor.pre_pull_pod import build_pre_pull_pod, images_in, pre_pull_name_for
from hooks.rotation.successor.taints import placeholder_tolerations

_PULLED: Final = frozenset(
    {"Running", "CreateContainerError", "RunContainerError", "CrashLoopBackOff"}
)
"""The container states that the kubelet reaches only after it has pulled every mounted image volume.

A runtime that cannot mount image volumes, such as containerd 1.6, ends in ``CreateContainerError``.
"""
_REFUSAL: Final = re.compile(
    r"not ?found|manifest unknown|name unknown|unauthorized|denied|forbidden|no basic auth"
    r"|authentication required|no match for platform",
    re.IGNORECASE,
)
"""The words with which a registry refuses an image. Any other error may pass, and is retried."""
_RETRY_TIME: Final = timedelta(minutes=1)
"""How long even a refused image is retried. The kubelet tries three times within a minute."""
_THROTTLE_TIME: Final = timedelta(seconds=30)
"""How long a throttled Pod is kept. The kubelet's second try, after 10 seconds, normally succeeds."""
_OLD_KUBELET: Final = re.compile(r"v1\.([12]\d|3[0-4])\.")
"""The versions before 1.35, which have no image volumes by default."""


@dataclass(frozen=True, slots=True)
class PullProgress:
    """What one sync does for the pre-pull."""

    pod: Manifest | None = None
    """The pre-pull Pod to create or keep, or None if there should be none."""
    writes: tuple[Write, ...] = ()
    ends_at: datetime | None = None
    """When the pre-pull times out."""


def advance_pre_pull(rotation: GovernedRotation, *, settled: bool) -> PullProgress:
    """Return the pre-pull Pod to list in the hook response, and the writes that record its progress.

    ``settled`` means that the successor is accepted, protected and recorded.
    """
    settings = rotation.policy.pre_pull
    host = rotation.host
    if settings is None or host is None:
        return PullProgress()
    objection = rotation.objection
    accepted = settled and objection and objection.reason.traits.on_delete is OnDelete.POSTPONE
    # The request may predate the last sync's patch, which would make this sync create the Pod again.
    claim = rotation.reader.claim(rotation.claim.name) if accepted else None
    if claim is None:
        return PullProgress(kept_pre_pull_pod(rotation.view.obs))
    return _Pull(rotation, settings, host, current_pull(claim)).advance(rotation.began)


class _Pull:
    """The pre-pull of one rotation onto its accepted successor, as read from the API server."""

    def __init__(
        self, rotation: GovernedRotation, settings: PrePull, host: Node, stored: PullRecord | None
    ) -> None:
        self._rotation = rotation
        self._settings = settings
        self._host = host
        self._stored = stored
        self._now = rotation.now.replace(microsecond=0)
        self._pods = rotation.reader.pods_on(rotation.claim.node_name)
        self._images = images_to_pull(self._pods, settings)

    def advance(self, attempt: datetime) -> PullProgress:
        """Return the next step of the pre-pull for the attempt that started at ``attempt``."""
        rotation = self._rotation
        if is_pull_over(self._images, self._stored, self._host.name):
            return PullProgress()
        record, manifest = self._next_state(self._open_record(attempt))
        writes: tuple[Write, ...] = ()
        if record != self._stored:
            events = reports.pull_events(rotation, self._images, record, first=self._stored is None)
            # The Events come first, because a sync that finds the record does not report it again.
            patch = rotation.patch({names.PRE_PULL: to_annotation(record)})
            writes = (rotation.claim_precondition(), *events, patch) if events else (patch,)
        elif record.requested is not None:
            # Like the patch, this verifies that the rotation still exists before a Pod is created for it.
            writes = (rotation.claim_precondition(),)
        return PullProgress(manifest, writes, self._ends_at(record))

    def _open_record(self, attempt: datetime) -> PullRecord:
        """Return the stored record, or a new one if the successor or the set of images has changed."""
        stored = self._stored
        host = self._host.name
        if stored is None:
            return PullRecord(attempt, host, self._now)
        if stored.node == host and not stored.complete:
            return stored
        # After readyTimeout the timeout does not start again, so that the attempt has an end.
        late = is_overdue(self._rotation.policy, attempt, self._now)
        pulled = stored.pulled if stored.node == host else ()
        return PullRecord(attempt, host, stored.started if late else self._now, pulled=pulled)

    def _ends_at(self, record: PullRecord) -> datetime:
        timeout = add_clamped(record.started, self._settings.timeout)
        latest = latest_optional_wait(self._rotation.policy, self._rotation.claim)
        return timeout if self._settings.required else min(timeout, latest)

    def _next_state(self, record: PullRecord) -> tuple[PullRecord, Manifest | None]:
        """Return the record that follows from the pre-pull Pod's status, and the Pod to list."""
        pod = self._rotation.reader.placeholder(pre_pull_name_for(self._rotation.claim.name))
        status = None
        if pod is not None:
            record = replace(record, requested=None)
            if not pod.deleting and pod.node_name == self._host.name:
                status = pod.pull_status
        if status is not None and status.reason in _PULLED:
            pulled = {*record.pulled, *images_in(status)} & self._images.wanted.keys()
            deferred = tuple(key for key in record.deferred if key not in pulled)
            record = replace(record, pulled=tuple(sorted(pulled)), deferred=deferred)
        missing = missing_images(self._images, record)
        if not missing:
            return replace(record, requested=None, complete=True), None
        # A Pod is replaced once it has done its work, or if it may be failing for an image that has left.
        if status is not None and self._is_outdated(status, record):
            status = None
        problem = self._problem(record, pod, status)
        if problem is not None:
            return replace(record, requested=None, problem=problem[0], detail=problem[1]), None
        if pod is None:
            return replace(record, requested=record.requested or self._now), self._build(record)
        if status is None:
            return record, None
        regrouped = self._regroup(record, pod, status)
        if regrouped is not None:
            return regrouped, None
        return record, kept_pre_pull_pod(self._rotation.view.obs)

    def _regroup(self, record: PullRecord, pod: Pod, status: PullStatus) -> PullRecord | None:
        """Return the record for replacing a stuck Pod by one with other images, or None to keep the Pod."""
        keys = images_in(status)
        if status.throttled and len(keys) > 1 and self._age(record, pod) >= _THROTTLE_TIME:
            return replace(record, batch=min(len(keys) // 2, BATCH_SIZE))
        if self._can_defer(record, status):
            return replace(record, deferred=tuple(sorted({*record.deferred, *keys})))
        return None

    def _can_defer(self, record: PullRecord, status: PullStatus) -> bool:
        """Return whether a failing Pod blocks untried images of a node that will be drained anyway."""
        if self._settings.required or status.throttled or status.reason not in reports.PULL_ERRORS:
            return False
        tried = {*record.deferred, *images_in(status)}
        return not missing_images(self._images, record).keys() <= tried

    def _age(self, record: PullRecord, pod: Pod) -> timedelta:
        return self._now - (known(pod.created) or record.started)

    def _is_outdated(self, status: PullStatus, record: PullRecord) -> bool:
        needed = images_in(status).keys() <= missing_images(self._images, record).keys()
        return not needed and (status.reason in _PULLED or status.reason in reports.PULL_ERRORS)

    def _problem(
        self, record: PullRecord, pod: Pod | None, status: PullStatus | None
    ) -> tuple[PullProblem, str] | None:
        """Return why the pre-pull ends without all images and a description, or None if it continues."""
        found = self._creation_problem(record)
        if pod is not None and status is not None:
            found = self._pod_problem(record, pod, status)
        ends_at = self._ends_at(record)
        if found is None and self._now >= ends_at:
            early = ends_at < add_clamped(record.started, self._settings.timeout)
            missing = missing_images(self._images, record)
            return PullProblem.TIMED_OUT, reports.timed_out(
                self._settings, missing, status, early=early
            )
        return found

    def _pod_problem(
        self, record: PullRecord, pod: Pod, status: PullStatus
    ) -> tuple[PullProblem, str] | None:
        if not images_in(status):
            return PullProblem.UNAVAILABLE, reports.VOLUMES_DROPPED
        if pod.phase in FINISHED_PHASES:
            return PullProblem.FAILED, reports.pod_stopped(pod.name, status)
        if status.reason == "CreateContainerConfigError":
            return PullProblem.UNAVAILABLE, reports.kubelet_cannot_mount(status)
        if status.reason == "ContainerCreating" and not record.pulled:
            return self._kubelet_problem(record, pod)
        # The image's own name must not be mistaken for the registry's answer.
        answer = re.sub(r'"[^"\s]*"|\S*/\S*', "", status.message)
        refused = status.reason in reports.PULL_ERRORS and _REFUSAL.search(answer)
        if (
            refused
            and self._age(record, pod) >= _RETRY_TIME
            and not self._can_defer(record, status)
        ):
            return PullProblem.FAILED, reports.pull_failed(self._images.wanted, status)
        return None

    def _kubelet_problem(self, record: PullRecord, pod: Pod) -> tuple[PullProblem, str] | None:
        """Return the problem of a kubelet without image volumes, or None if the kubelet may be pulling.

        The Pod's status is the same in both cases. Only its Events differ.
        """
        events: list[str] = []
        with suppress(ReadError):
            events = [each.message for each in self._rotation.reader.briefly().pod_events(pod.uid)]
        for message in events:
            if "no volume plugin matched" in message:
                failure = PullStatus(reason="FailedMount", message=message)
                return PullProblem.UNAVAILABLE, reports.kubelet_cannot_mount(failure)
        version = self._host.kubelet_version
        timed_out = self._now - record.started >= self._settings.timeout
        if timed_out and not events and _OLD_KUBELET.match(version):
            return PullProblem.UNAVAILABLE, reports.kubelet_too_old(version)
        return None

    def _creation_problem(self, record: PullRecord) -> tuple[PullProblem, str] | None:
        rotation = self._rotation
        since = record.requested
        if since is None or self._now - since <= PLACEHOLDER_CREATION_TIMEOUT:
            return None
        rejection = ""
        with suppress(ReadError):
            rejection = rotation.reader.briefly().placeholder_rejection(rotation.pool.uid, since)
        if names.PLACEHOLDER_PREFIX in rejection:
            rejection = ""
        # Without a rejection, Metacontroller may only have been down. `Fail` does not give up for that.
        if self._settings.required and not rejection:
            return None
        return PullProblem.UNAVAILABLE, reports.not_created(rejection)

    def _build(self, record: PullRecord) -> Manifest:
        rotation = self._rotation
        missing = missing_images(self._images, record)
        keys = sorted(missing, key=frozenset(record.deferred).__contains__)[: max(record.batch, 1)]
        pool = rotation.view.obs.of_pool(self._host.pool).pool
        return build_pre_pull_pod(
            pool,
            rotation.view.obs.settings,
            rotation.claim.name,
            self._host.name,
            {key: missing[key] for key in keys},
            secrets=self._settings.secrets,
            tolerations=placeholder_tolerations(pool, self._host, reschedulable_pods(self._pods)),
        )
