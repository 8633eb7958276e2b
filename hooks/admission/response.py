"""Builds the AdmissionReview response that the eviction webhook sends to the API server.

The HTTP status is always 200. A denial has code 429 inside the AdmissionReview. Clients treat that code
as "try again later", just as when a PodDisruptionBudget blocks an eviction.
"""

import json
from http import HTTPStatus

from hooks.drain.consequences import MESSAGE_PREFIX, Verdict
from hooks.drain.reasons import Answer
from hooks.protocol.admission_review import AdmissionRequest


def render(question: AdmissionRequest, verdict: Verdict) -> bytes:
    """Return the JSON of the AdmissionReview response that allows or denies an eviction."""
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
