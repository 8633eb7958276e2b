"""Checks the permissions of the hook server, the eviction webhook and Metacontroller.

Each permission is one SubjectAccessReview, which the API server answers without storing it.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.cluster.responses import Json
from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError
from noderotation.doctor import required_permissions as required
from noderotation.doctor.installation import Installation
from noderotation.doctor.required_permissions import Permission
from noderotation.doctor.results import CannotCheck, Outcome, failed, passed, warning

MOVE_FIRST_PARTS: Final = ("moveFirst.enabled=true", "manifests/permissions/move-first.yaml")
"""The chart value and the folder of manifests that allow the hook server to evict Pods."""
_BUDGETS_PARTS: Final = ("manageBudgets.enabled=true", "manifests/permissions/manage-budgets.yaml")
DETACH_PARTS: Final = ("detachPods.enabled=true", "manifests/permissions/detach-pods.yaml")
_REVIEWS: Final = "/apis/authorization.k8s.io/v1/subjectaccessreviews"


def check_hook_server(installation: Installation, *, moves: bool = False) -> Outcome:
    """Review the hook server's permissions. ``moves`` adds those for a future MoveFirst policy."""
    needed, files = required.HOOK_SERVER, "manifests/hooks/rbac.yaml"
    if installation.has_graceful_drain:
        needed += required.HOOK_SERVER_FOR_DRAIN
        files += " and manifests/drain/rbac.yaml"
    policies = _valid_policies(installation)
    if moves or any(policy.move_first for policy in policies):
        needed += required.HOOK_SERVER_FOR_MOVES
        files += " and manifests/permissions/move-first.yaml"
    if any(policy.manage_budgets for policy in policies):
        needed += required.HOOK_SERVER_FOR_BUDGETS
        files += " and manifests/permissions/manage-budgets.yaml"
    if any(policy.safety.detaches for policy in policies):
        needed += required.HOOK_SERVER_FOR_DETACH
        files += " and manifests/permissions/detach-pods.yaml"
    return _review(installation, installation.require_hook_server().user, needed, files)


def lacks_permission(installation: Installation, needed: Iterable[Permission]) -> bool:
    """Return whether the hook server is known to lack one of the permissions."""
    try:
        user = installation.require_hook_server().user
        answers = [_ask(installation, user, one) for one in needed]
    except CannotCheck, ReadError:
        return False
    return not all(answer.get("allowed") for answer in answers)


def _valid_policies(installation: Installation) -> list[Policy]:
    try:
        policies = [parse_policy(one) for one in installation.policies]
    except ReadError:
        # Other checks report that, and the remaining permissions can still be reviewed.
        return []
    return [policy for policy in policies if isinstance(policy, Policy)]


def _eviction_server(installation: Installation) -> Outcome | None:
    if not installation.has_graceful_drain:
        return None
    if installation.eviction_server is None:
        raise CannotCheck(f"The Deployment {names.EVICTION_SERVER} does not exist.")
    user = installation.eviction_server.user
    return _review(installation, user, required.EVICTION_SERVER, "manifests/drain/rbac.yaml")


def _metacontroller(installation: Installation) -> Outcome:
    needed = required.METACONTROLLER
    if installation.has_graceful_drain:
        needed += required.METACONTROLLER_FOR_DRAIN
    controllers = installation.controllers.values()
    reads_secrets = not any(controllers) or any(map(_refers_to_secret, controllers))
    if reads_secrets:
        needed += required.METACONTROLLER_FOR_TOKEN
    user = installation.metacontroller_user
    outcome = _review(installation, user, needed, "manifests/overlays/metacontroller-rights")
    if not reads_secrets:
        note = (
            "No controller object refers to a Secret, so Metacontroller needs no access to Secrets."
        )
        return replace(outcome, message=f"{outcome.message} {note}")
    return outcome


def _refers_to_secret(controller: Json | None) -> bool:
    hooks = (controller or {}).get("spec", {}).get("hooks") or {}
    return any((hook.get("webhook") or {}).get("authorization") for hook in hooks.values())


def _review(
    installation: Installation, user: str, needed: Iterable[Permission], files: str
) -> Outcome:
    statuses = {one: _ask(installation, user, one) for one in dict.fromkeys(needed)}
    missing = {one: status for one, status in statuses.items() if not status.get("allowed")}
    if not missing:
        return passed(f"{user} has all {len(statuses)} permissions that it needs.")
    listed = ", ".join(_installed(installation, one).describe() for one in missing)
    reasons = (one.get("reason") or one.get("evaluationError") for one in missing.values())
    refusal = "; ".join(dict.fromkeys(filter(None, reasons))) or "allowed: false"
    message = f"{user} is not allowed to: {listed}."
    fix = f"Grant the roles in {files} to this ServiceAccount."
    if MOVE_FIRST_PARTS[1] in files and missing.keys() <= set(required.HOOK_SERVER_FOR_MOVES):
        fix = f"The strategy MoveFirst needs that. {installation.advice(*MOVE_FIRST_PARTS)}"
    if missing.keys() <= set(required.HOOK_SERVER_FOR_BUDGETS):
        fix = f"manageBudgets needs that. {installation.advice(*_BUDGETS_PARTS)}"
    if DETACH_PARTS[1] in files and missing.keys() <= set(required.HOOK_SERVER_FOR_DETACH):
        fix = f"safety.detachPods needs that. {installation.advice(*DETACH_PARTS)}"
    if not missing.keys().isdisjoint(required.METACONTROLLER_FOR_TOKEN):
        fix += " docs/reference/security.md describes how to run Metacontroller without access to Secrets."
    if missing.keys() <= required.OPTIONAL:
        return warning(f"{message} Most rotations work without these permissions.", fix, refusal)
    return failed(message, fix, refusal)


def _installed(installation: Installation, permission: Permission) -> Permission:
    """Return the permission for the namespace in which noderotation is really installed."""
    if permission.namespace != names.NAMESPACE:
        return permission
    return permission._replace(namespace=installation.namespace)


def _ask(installation: Installation, user: str, permission: Permission) -> Json:
    resource, _, subresource = permission.resource.partition("/")
    attributes = _installed(installation, permission)._asdict()
    namespace = user.split(":")[2]
    review = {
        "apiVersion": "authorization.k8s.io/v1",
        "kind": "SubjectAccessReview",
        "spec": {
            "user": user,
            "groups": [
                "system:serviceaccounts",
                f"system:serviceaccounts:{namespace}",
                "system:authenticated",
            ],
            "resourceAttributes": {**attributes, "resource": resource, "subresource": subresource},
        },
    }
    result = installation.client.create(_REVIEWS, review)
    if result.error is not None:
        raise result.error
    return dict(result.body.get("status") or {})


CHECKS: Final[dict[str, Callable[[Installation], Outcome | None]]] = {
    "hook-server-permissions": check_hook_server,
    "eviction-server-permissions": _eviction_server,
    "metacontroller-permissions": _metacontroller,
}
