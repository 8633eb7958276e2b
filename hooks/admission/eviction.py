"""Handles the admission requests that the API server sends for Pod evictions.

The handler parses the request, reads the objects that :mod:`hooks.drain` needs for its decision, and
records a rollout request on the Deployment if needed. It then responds, and emits Events afterwards. It
never starts a rollout. If the handler itself fails, it allows the eviction with a warning.

A request needs at most five reads from the API server, plus one after each patch conflict. All reads
and patches finish before the request's deadline, and nothing else delays the response.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import Final

import structlog

from hooks.admission.answer import render
from hooks.admission.memory import Memory
from hooks.admission.reading import Reads
from hooks.cluster.drain import DrainApi, event_body, send
from hooks.cluster.errors import ClusterError, Conflict, OutOfTime
from hooks.cluster.events import EventCache, EventRecorder
from hooks.drain.consequences import Verdict
from hooks.drain.model import Case, Kind, Read, Review, Terms, Unread
from hooks.drain.reasons import Reason
from hooks.drain.verdict import decide_eviction, failed
from hooks.protocol.admission_review import parse_review
from hooks.protocol.errors import ShapeError
from hooks.settings import Settings
from hooks.telemetry.drainlog import DrainLog
from hooks.telemetry.drains import Evictions

ATTEMPTS: Final = 2
"""How many times the webhook tries to patch a Deployment. After a conflict it reads the Deployment again."""
NOBODY: Final = Review(namespace="", pod="", is_eviction=False)
"""An empty eviction request that is logged in place of an AdmissionReview that cannot be parsed."""


def at_once(job: Callable[[], None]) -> None:
    """Run the job immediately instead of after the response has been sent."""
    job()


@dataclass(slots=True)
class EvictionReview:
    """The eviction webhook's request handler, with its API client, settings, clock and in-memory caches.

    ``within`` takes a deadline on the monotonic clock and returns an API client whose calls all end by
    that deadline. ``clock`` is read once for each request.
    """

    settings: Settings
    within: Callable[[float], DrainApi]
    clock: Callable[[], datetime] = field(default=lambda: datetime.now(UTC))
    counts: Evictions = field(default_factory=Evictions)
    log: DrainLog = field(default_factory=DrainLog)
    events: EventCache = field(default_factory=EventCache)
    memory: Memory = field(init=False)

    def __post_init__(self) -> None:
        """Create the memory of denied Pods, which keeps its entries for longer than the rollout timeout."""
        self.memory = Memory(self.settings.rollout_timeout)

    def __call__(
        self,
        body: bytes,
        *,
        deadline: float,
        request_id: str = "",
        afterwards: Callable[[Callable[[], None]], None] = at_once,
    ) -> bytes:
        """Return the AdmissionReview response that allows or denies the eviction in the request body.

        Raise ShapeError if the request has no ``uid``, because no valid response is possible without
        one.

        Events are created by a job that is passed to ``afterwards``, once the patch that they report
        has succeeded. The job is not bound by ``deadline`` and may run long after the response is sent.
        """
        parsed = parse_review(body)
        verdict = self._decide_or_allow(parsed.review, deadline, request_id)
        if verdict.announcements:
            afterwards(lambda: self._emit_events(verdict))
        review = NOBODY if isinstance(parsed.review, ShapeError) else parsed.review
        self.counts.answered(verdict.answer, verdict.reason)
        self.log.answered(review.namespace, review.pod, verdict, request_id)
        return render(parsed, verdict)

    def _decide_or_allow(
        self, review: Review | ShapeError, deadline: float, request_id: str
    ) -> Verdict:
        """Return the verdict on an eviction request. Any failure results in allowing the eviction."""
        if isinstance(review, ShapeError):
            return failed(Reason.MALFORMED_REVIEW, f"the review can't be understood ({review})")
        try:
            return self._decide_and_patch(review, self.within(deadline))
        except OutOfTime:
            return failed(Reason.OUT_OF_TIME, "there was no time left to look at it")
        except ClusterError as error:
            return failed(Reason.INTERNAL_ERROR, str(error))
        except Exception:
            log = structlog.get_logger()
            log.exception("review failed", request_id=request_id)
            return failed(Reason.INTERNAL_ERROR, f"a defect; its log says more of {request_id}")

    def _decide_and_patch(self, review: Review, api: DrainApi) -> Verdict:
        """Decide on the eviction, apply the Deployment patch if one is needed, and return the verdict."""
        settings = self.settings
        terms = Terms(self.clock(), settings.rollout_timeout, settings.enabled_annotation)
        case, reads = Case(review, terms), Reads(api)
        for _ in range(ATTEMPTS):
            case, verdict = self._read_and_decide(case, reads)
            if verdict.patch is None:
                break
            try:
                send(api, verdict.patch, reads.deployment)
            except OutOfTime:
                raise
            except Conflict:
                # A concurrent request for this Pod may have patched the Deployment first.
                case = self.memory.recall(replace(case, deployment=Unread.UNREAD))
            except ClusterError as error:
                return failed(Reason.TRACKING_NOT_WRITTEN, f"tracking can't be written ({error})")
            else:
                break
        else:
            # The last conflict may also be due to a concurrent request, which makes the patch unnecessary.
            case, verdict = self._read_and_decide(case, reads)
            if verdict.patch is not None:
                message = "tracking can't be written (the Deployment changes at every moment)"
                return failed(Reason.TRACKING_NOT_WRITTEN, message)
        self.memory.note(case, verdict)
        return verdict

    def _read_and_decide(self, case: Case, reads: Reads) -> tuple[Case, Verdict]:
        """Read objects from the API server until the eviction is decided, and return the case and verdict."""
        while isinstance(result := decide_eviction(case), Read):
            case = reads.into(case, result)
            if result.kind is Kind.POD:
                case = self.memory.recall(case)
            elif result.kind is Kind.DEPLOYMENT:
                case = self.memory.forget_withdrawn(case)
        return case, result

    def _emit_events(self, verdict: Verdict) -> None:
        recorder = EventRecorder(self.within(math.inf), self.events)
        with suppress(OutOfTime):
            for event in verdict.announcements:
                recorder.create(event_body(event))
