"""Names each protection that the user has turned off, in the installation or in a RotationPolicy.

These are the user's choices, so they are warnings. A permission that a policy needs is not a choice, and
``hook-server-permissions`` fails without it.
"""

from functools import partial
from typing import Final

from hooks import names, settings
from hooks.cluster.resources import Resource
from noderotation.doctor.installation import Installation
from noderotation.doctor.permissions import DECLINABLE, advice_to_grant, valid_policies
from noderotation.doctor.results import Outcome, Result, passed, run, warning
from noderotation.doctor.workloads import find
from noderotation.forecast.parts_off import NO_DRAIN, NO_LAST_REPLICA
from noderotation.forecast.protections import protections_off
from noderotation.forecast.release import ALL_MANIFESTS

_CHECK: Final = "protections-off"
_FLOWSCHEMAS: Final = Resource("/apis/flowcontrol.apiserver.k8s.io/v1", "flowschemas")
_BINDINGS: Final = Resource(
    "/apis/admissionregistration.k8s.io/v1", "validatingadmissionpolicybindings"
)
_ADMISSION_POLICIES: Final = (
    "noderotation-pod-creations",
    "noderotation-pod-deletions",
    "noderotation-updates",
)


def check_protections_off(installation: Installation) -> list[Result]:
    """Return a warning for each protection that is off, or one result that says that none is."""
    results = [
        result
        for check in (_permissions, _confinement, _graceful_drain)
        for result in run(_CHECK, partial(check, installation))
    ]
    for policy in valid_policies(installation):
        if off := protections_off(policy):
            sentences = " ".join(each.sentence for each in off)
            outcome = warning(
                f"RotationPolicy {policy.name} turns protections off. {sentences}",
                "Remove these settings from the policy, unless you need them.",
            )
            results.append(Result(_CHECK, outcome))
    return results or run(_CHECK, partial(_nothing_off, installation))


def _nothing_off(installation: Installation) -> Outcome | None:
    # Other checks report a missing installation, and a permission that a policy needs.
    if installation.hook_server is None or any(e.is_declined(installation) for e in DECLINABLE):
        return None
    return passed("No protection is turned off.")


def _permissions(installation: Installation) -> Outcome | None:
    if installation.hook_server is None:
        return None
    policies = valid_policies(installation)
    declined = [
        part
        for part in DECLINABLE
        if not any(map(part.is_used_by, policies)) and part.is_declined(installation)
    ]
    if not declined:
        return None
    return warning(
        " ".join(part.off.sentence for part in declined),
        advice_to_grant(installation, *declined),
    )


def _confinement(installation: Installation) -> Outcome | None:
    if installation.hook_server is None:
        return None
    off = []
    for name in _ADMISSION_POLICIES:
        binding = find(installation.client, _BINDINGS.object_path(name))
        if not binding or "Deny" not in binding["spec"]["validationActions"]:
            off.append(name)
    if not off:
        return None
    return warning(
        "Whoever controls noderotation's Pods can change any workload, because the API server does not"
        f" enforce these admission policies: {', '.join(off)}.",
        installation.advice(
            "admissionPolicies.enabled=true,admissionPolicies.action=Deny", "manifests/admission"
        ),
    )


def _graceful_drain(installation: Installation) -> Outcome | None:
    if installation.hook_server is None:
        return None
    if not installation.has_graceful_drain:
        return warning(NO_DRAIN.sentence, installation.advice("drain.enabled=true", ALL_MANIFESTS))
    server = installation.eviction_server
    if server is None:
        return None
    off = {}
    if server.setting(settings.OPTIONS["protect_last_replica"]) != names.TRUE:
        off["drain.protectLastReplica=true"] = NO_LAST_REPLICA.sentence
    if key := server.setting(settings.OPTIONS["enabled_annotation"]):
        off["drain.enabledAnnotation="] = (
            f"The graceful drain is off for every Deployment without the annotation {key}."
        )
    if find(installation.client, _FLOWSCHEMAS.object_path(names.EVICTION_SERVER)) is None:
        off["drain.flowSchema=true"] = (
            "The graceful drain has no FlowSchema, so it can let evictions through if the API server"
            " is busy."
        )
    if not off:
        return None
    return warning(" ".join(off.values()), installation.advice(",".join(off), ALL_MANIFESTS))
