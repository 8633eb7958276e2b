"""Handles the admission requests that the API server sends for Pod evictions.

The handler parses the request, reads the objects that :mod:`hooks.drain` needs for its decision, and
records a rollout request on the Deployment if needed. It then responds, and emits Events afterwards. It
never starts a rollout. If the handler itself fails, it allows the eviction with a warning, unless it is
already delaying that eviction, or a move asks.

The number of reads does not grow with the cluster or with the Deployment. All reads
and patches finish before the request's deadline, and nothing else delays the response.
"""

import json
import math
import operator
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import partial
from http import HTTPStatus
from typing import Final

from structlog import get_logger

from hooks import names
from hooks.admission.memory import DenialMemory
from hooks.admission.reading import EvictionReader
from hooks.cluster.drain import DrainApiClient, event_body, send_deployment_patch
from hooks.cluster.errors import ClusterError, Conflict, OutOfTime, Refused
from hooks.cluster.events import EventCache, EventRecorder
from hooks.cluster.patches import build_patch
from hooks.drain.consequences import MESSAGE_PREFIX, Verdict
from hooks.drain.model import Deployment, DrainContext, EvictionCase, Kind, Read, Review, Unread
from hooks.drain.reasons import FAILURES, GIVEN_UP, Answer, Reason
from hooks.drain.verdict import allow_after_failure, decide_eviction, denial_after_failure
from hooks.drain.writes import DeploymentEvent, build_event
from hooks.protocol.admission_review import AdmissionRequest, parse_review
from hooks.protocol.errors import ShapeError
from hooks.settings import Settings
from hooks.telemetry.drain_metrics import EvictionMetrics
from hooks.telemetry.drainlog import DrainLog

MAX_PATCH_ATTEMPTS: Final = 200
"""The most patches of one review. If every patch conflicts, the review's deadline usually passes first."""
CONFLICT_PAUSE: Final = 0.25
"""The seconds to wait after a conflict that no change of the Deployment explains.

An admission policy that refuses every patch looks like such a conflict, and must not cause a flood of calls.
"""
POD_PATCH_TIMEOUT: Final = 0.5
"""The time limit, in seconds, for annotating the Pod. A failure costs at most a spare node."""
EMPTY_REVIEW: Final = Review(namespace="", pod="", is_eviction=False)
"""An empty eviction request that is logged in place of an AdmissionReview that cannot be parsed."""


@dataclass(slots=True)
class EvictionReview:
    """The request handler of the eviction webhook, which allows or denies each Pod eviction."""

    settings: Settings
    # Takes a deadline on the monotonic clock, and returns an API client whose calls all end by then.
    within: Callable[[float], DrainApiClient]
    # Read once for each request.
    clock: Callable[[], datetime] = field(default=lambda: datetime.now(UTC))
    counts: EvictionMetrics = field(default_factory=EvictionMetrics)
    log: DrainLog = field(default_factory=DrainLog)
    events: EventCache = field(default_factory=EventCache)
    memory: DenialMemory = field(init=False)

    def __post_init__(self) -> None:
        """Create the cache of Pods whose eviction was denied."""
        self.memory = DenialMemory(self.settings.rollout_timeout)

    def __call__(
        self,
        body: bytes,
        *,
        deadline: float,
        request_id: str = "",
        afterwards: Callable[[Callable[[], None]], None] = operator.call,
    ) -> bytes:
        """Return the AdmissionReview response that allows or denies the eviction in the request body.

        ``afterwards`` schedules the creation of Events, so that Events need not delay the response.
        Raise ShapeError if the request has no ``uid``.
        """
        # No valid response is possible without a `uid`, so the ShapeError for a missing one is not
        # caught.
        parsed = parse_review(body)
        verdict = self._decide(parsed.review, deadline, request_id)
        if verdict.announcements:
            # Any Deployment patch has succeeded by now. The job is not bound by `deadline`, and may run
            # long after the response is sent.
            afterwards(partial(self._emit_events, verdict.announcements))
        review = EMPTY_REVIEW if isinstance(parsed.review, ShapeError) else parsed.review
        self.counts.count_response(verdict.answer, verdict.reason)
        self.log.log_eviction(review.namespace, review.pod, verdict, request_id)
        return _render(parsed, verdict)

    def _decide(self, review: Review | ShapeError, deadline: float, request_id: str) -> Verdict:
        """Return the decision to allow or deny an eviction. A failure does not end a delay."""
        if isinstance(review, ShapeError):
            return allow_after_failure(
                Reason.MALFORMED_REVIEW, f"The AdmissionReview is invalid ({review})"
            )
        settings = self.settings
        terms = DrainContext(
            self.clock(),
            settings.rollout_timeout,
            settings.enabled_annotation,
            settings.protect_last_replica,
        )
        # A failure of the webhook must not block a drain, so it allows the eviction.
        try:
            verdict = self._decide_and_patch(EvictionCase(review, terms), deadline)
        except OutOfTime:
            verdict = allow_after_failure(
                Reason.OUT_OF_TIME, "The webhook ran out of time while checking the Pod"
            )
        except ClusterError as error:
            verdict = allow_after_failure(
                Reason.INTERNAL_ERROR, f"The webhook failed to check the Pod ({error})"
            )
        except Exception:
            log = get_logger()
            log.exception("review failed", request_id=request_id)
            verdict = allow_after_failure(
                Reason.INTERNAL_ERROR,
                f"The webhook had an internal error, which is logged with request_id {request_id}",
            )
        # A delay that has begun lasts until its timeout, or one failure would evict the Pod early.
        if verdict.reason in FAILURES:
            until = self.memory.delayed_until(review)
            if until is not None and terms.now < until:
                return denial_after_failure(verdict, until)
        # Unlike a drain, a move can wait, so the Pod stays.
        if review.can_wait and verdict.reason in GIVEN_UP:
            return denial_after_failure(verdict, None)
        return verdict

    def _decide_and_patch(self, case: EvictionCase, deadline: float) -> Verdict:
        """Decide whether to allow the eviction, patch the Deployment if needed, and return the decision."""
        api = self.within(deadline)
        reads = EvictionReader(api)
        tried: list[object] = []
        while True:
            case, verdict = self._read_and_decide(case, reads)
            if verdict.reason is Reason.LAST_REPLICA_TIMED_OUT:
                # Between the reads of the Deployment and of its Pods, a new drain may have reset the wait.
                case, verdict = self._read_and_decide(
                    replace(case, deployment=Unread.UNREAD), reads
                )
            if verdict.patch is None:
                break
            version = reads.deployment["metadata"].get("resourceVersion")
            if not _wait_for_next_patch(tried, version, deadline):
                return allow_after_failure(
                    Reason.TRACKING_NOT_WRITTEN,
                    "The webhook failed to annotate the Deployment (every patch conflicted with"
                    " another update)",
                )
            tried.append(version)
            try:
                send_deployment_patch(api, verdict.patch, reads.deployment)
            except OutOfTime:
                raise
            except Conflict:
                # A concurrent request for this Pod may have patched the Deployment first.
                case = self._outdated(case)
            except ClusterError as error:
                return _allow_without_patch(case, error)
            else:
                if verdict.reason is not Reason.KEPT_POD_CHANGING:
                    break
                # The eviction is safe if the new kept Pod is still outside the drain after the patch.
                case = self._outdated(case)
        self.memory.note(case, verdict)
        _annotate_pod(case.review, verdict, reads)
        return verdict

    def _outdated(self, case: EvictionCase) -> EvictionCase:
        """Return the eviction without the objects that must be read again after a patch."""
        unread = Unread.UNREAD
        return self.memory.recall(
            replace(case, deployment=unread, replicas=unread, replica_nodes={})
        )

    def _read_and_decide(
        self, case: EvictionCase, reads: EvictionReader
    ) -> tuple[EvictionCase, Verdict]:
        """Read the objects needed to decide on an eviction, and return them with the decision."""
        result = decide_eviction(case)
        while isinstance(result, Read):
            case = reads.read_into(case, result)
            if result.kind is Kind.POD:
                case = self.memory.recall(case)
            elif result.kind is Kind.DEPLOYMENT:
                case = self.memory.forget_withdrawn(case)
            result = decide_eviction(case, result.row)
        return case, result

    def _emit_events(self, events: tuple[DeploymentEvent, ...]) -> None:
        recorder = EventRecorder(self.within(math.inf), self.events)
        with suppress(OutOfTime):
            for event in events:
                recorder.create(event_body(event))


def _allow_without_patch(case: EvictionCase, error: ClusterError) -> Verdict:
    """Return the decision after a failed patch. A refusal will recur, so it also gets a Warning Event."""
    failure = f"The webhook failed to annotate the Deployment ({error})"
    verdict = allow_after_failure(Reason.TRACKING_NOT_WRITTEN, failure)
    if not isinstance(error, Refused) or not isinstance(case.deployment, Deployment):
        return verdict
    note = (
        f"No replacement starts for Pod {case.review.pod}, so a move keeps the Pod, and a drain causes"
        f" downtime. Run `noderotation doctor`, which says what to change. {failure}."
    )
    event = build_event(
        case.deployment, names.DRAIN_IMPOSSIBLE, case.review.pod, note, case.terms.now
    )
    return replace(verdict, announcements=(event,))


def _wait_for_next_patch(tried: list[object], version: object, deadline: float) -> bool:
    """Pause if the Deployment has not changed between conflicts, and return whether to patch it again.

    ``tried`` has the resourceVersion of each earlier patch, and ``version`` is the current one.
    """
    if len(tried) == MAX_PATCH_ATTEMPTS:
        return False
    if tried[-2:] != [version, version]:
        return True
    if deadline - time.monotonic() < 2 * CONFLICT_PAUSE:
        return False
    time.sleep(CONFLICT_PAUSE)
    return True


def _annotate_pod(review: Review, verdict: Verdict, reads: EvictionReader) -> None:
    # This cannot wait until after the response, because Karpenter plans within a second.
    if verdict.pod_annotations:
        operations = build_patch(reads.pod, annotations=dict(verdict.pod_annotations))
        with suppress(ClusterError):
            reads.api.briefly(POD_PATCH_TIMEOUT).patch_pod(review.namespace, review.pod, operations)


def _render(question: AdmissionRequest, verdict: Verdict) -> bytes:
    """Return the JSON of the AdmissionReview response that allows or denies an eviction.

    The HTTP status is always 200. A denial has code 429 inside the AdmissionReview. Clients treat that code
    as "try again later", just as when a PodDisruptionBudget blocks an eviction.
    """
    response: dict[str, object] = {
        "uid": question.uid,
        "allowed": verdict.answer is Answer.ALLOW,
    }
    # Warnings are included whether the eviction is allowed or denied. They tell the client what to fix in
    # the Deployment, or that the Pod is evicted without waiting for a replacement.
    warnings = [
        *verdict.warnings,
        *(f"{MESSAGE_PREFIX}: {finding.message}" for finding in verdict.findings),
    ]
    if warnings:
        response["warnings"] = warnings
    if verdict.answer is Answer.DENY:
        # Leave out details.retryAfterSeconds. With it, client libraries would retry the eviction on their
        # own, without returning to their caller.
        response["status"] = {
            "code": HTTPStatus.TOO_MANY_REQUESTS,
            "reason": "TooManyRequests",
            "message": verdict.message,
        }
    review = {"apiVersion": question.version, "kind": "AdmissionReview", "response": response}
    # Equal inputs give identical bytes.
    return json.dumps(review, separators=(",", ":")).encode()
