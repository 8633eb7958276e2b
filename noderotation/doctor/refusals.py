"""Turns the API server's answer to a dry run into an outcome that says what to change."""

import re
from http import HTTPStatus
from typing import Final

from hooks import names
from hooks.cluster.dry_run import DryRunResult
from hooks.cluster.errors import ClusterError, NotFound, Refused
from noderotation.doctor.results import CannotCheck, Outcome, failed, passed, warning

_FOREIGN_KEY: Final = re.compile(r"may not change the (?:label|annotation) ([\w./-]+)")


def quote(error: ClusterError) -> str:
    """Return the API server's own words, if the error has them."""
    return error.message if isinstance(error, Refused) else str(error)


def placeholder_fix(refusal: str, namespace: str, user: str) -> str:
    """Return what to change so that the cluster admits a placeholder Pod that it has refused."""
    if (
        "usage per " in refusal
        or "request ratio per " in refusal
        or "less than or equal to" in refusal
    ):
        return (
            f"A LimitRange in the namespace {namespace} rejects the Pod, which requests as much as "
            "all Pods of a node together. Remove the LimitRange, or raise its bounds."
        )
    if "quota" in refusal:
        return (
            f"Remove or raise the ResourceQuota in the namespace {namespace}. A placeholder Pod "
            "requests as much as all Pods of a node together."
        )
    if "no PriorityClass" in refusal:
        return f"Create the PriorityClass {names.PRIORITY_CLASS} from manifests/hooks."
    if "cannot create resource" in refusal:
        return f"Grant the roles in manifests/overlays/metacontroller-rights to {user}."
    return (
        f"Exempt the namespace {namespace} from the policy that the refusal names. If the policy "
        "requires a label, an annotation or a registry, you can instead set "
        "NODEROTATION_PLACEHOLDER_LABELS, NODEROTATION_PLACEHOLDER_ANNOTATIONS or "
        "NODEROTATION_PLACEHOLDER_IMAGE on noderotation-hooks."
    )


def judge_creation(result: DryRunResult, what: str, fix: str) -> Outcome:
    """Return the outcome of a dry run that creates a Pod, for which a missing object is a refusal."""
    if isinstance(result.error, NotFound):
        return failed(f"The cluster refuses {what}.", fix, str(result.error))
    return judge(result, what, fix)


def judge(result: DryRunResult, what: str, fix: str) -> Outcome:
    """Return the outcome of a dry run. Raise if its error says nothing about a real write."""
    error = result.error
    if error is None:
        if result.warnings:
            message = f"The cluster admits {what}, but with a warning."
            fix = "Check whether the policy that warns will be enforced later."
            return warning(message, _own_policy_fix(result.warnings) or fix, result.warnings)
        return passed(f"The cluster admits {what}.")
    text = quote(error)
    if "cannot impersonate" in text or "does not support dry run" in text:
        raise CannotCheck(f"The API server refused to try {what}.", "", text)
    if "failed calling webhook" in text:
        fix = "Fix or remove the admission webhook that the refusal names."
    elif not isinstance(error, Refused) or error.status == HTTPStatus.UNAUTHORIZED:
        raise error
    return failed(f"The cluster refuses {what}.", _own_policy_fix(text) or fix, text)


def _own_policy_fix(answer: str) -> str:
    """Return what to set if ``answer`` is from one of noderotation's own admission policies, or ""."""
    if names.OWN_POLICY not in answer:
        return ""
    cause = "A mutating webhook or policy has changed the request, which noderotation's own policy forbids."
    place = "(docs/guides/production.md#admission-policies)"
    if key := _FOREIGN_KEY.search(answer):
        return (
            f"{cause} Add {key[1]} to the chart value admissionPolicies.toleratedPrefixes {place}."
        )
    return f"{cause} Exempt noderotation's ServiceAccounts from what has changed it {place}."
