"""Checks the permissions of the hook server, the eviction webhook and Metacontroller.

Each permission is one SubjectAccessReview, which the API server answers without storing it.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from hooks import names
from hooks.cluster.responses import Json
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError
from noderotation.doctor.installation import Installation
from noderotation.doctor.required_permissions import OPTIONAL, Permission, granted
from noderotation.doctor.results import CannotCheck, Outcome, failed, passed, warning
from noderotation.forecast.parts_off import NO_EVICTIONS, NO_POD_PATCHES, NO_POOL_PATCHES
from noderotation.forecast.protections import TurnedOff

_REVIEWS: Final = "/apis/authorization.k8s.io/v1/subjectaccessreviews"
_OF_DRAIN: Final = "manifests/drain/rbac.yaml"


@dataclass(frozen=True, slots=True)
class Declinable:
    """A permission of the hook server that the user can decline."""

    off: TurnedOff
    value: str
    """The chart value that grants the permission."""
    file: str
    is_used_by: Callable[[Policy], bool]
    setting: str
    """What a policy has to write if the permission is declined."""

    def is_declined(self, installation: Installation) -> bool:
        """Return whether the hook server lacks the permission. Raise if that cannot be found out."""
        user = installation.require_hook_server().user
        return not all(is_allowed(installation, user, one) for one in granted(self.file))


EVICTIONS: Final = Declinable(
    NO_EVICTIONS,
    "moveFirst.enabled=true",
    "manifests/permissions/move-first.yaml",
    lambda policy: policy.move_first,
    "strategy: Surge",
)
POOL_PATCHES: Final = Declinable(
    NO_POOL_PATCHES,
    "manageBudgets.enabled=true",
    "manifests/permissions/manage-budgets.yaml",
    lambda policy: policy.manage_budgets,
    "manageBudgets: false",
)
POD_PATCHES: Final = Declinable(
    NO_POD_PATCHES,
    "detachPods.enabled=true",
    "manifests/permissions/detach-pods.yaml",
    lambda policy: policy.safety.detaches,
    "safety.detachPods: false",
)
DECLINABLE: Final = (EVICTIONS, POOL_PATCHES, POD_PATCHES)


def check_hook_server(installation: Installation, *, policies: Sequence[Policy] = ()) -> Outcome:
    """Review the hook server's permissions, also for ``policies`` that are not stored yet."""
    files = ["manifests/hooks/rbac.yaml"]
    if installation.has_graceful_drain:
        files.append(_OF_DRAIN)
    needed = [each for file in files for each in granted(file, names.HOOK_SERVER)]
    policies = (*policies, *valid_policies(installation))
    used = [part for part in DECLINABLE if any(map(part.is_used_by, policies))]
    return _review(
        installation, installation.require_hook_server().user, needed, " and ".join(files), used
    )


def advice_to_grant(installation: Installation, *parts: Declinable) -> str:
    """Return a sentence on how to grant the permissions."""
    return installation.advice(",".join(e.value for e in parts), *(e.file for e in parts))


def is_allowed(installation: Installation, user: str, permission: Permission) -> bool:
    """Return whether a ServiceAccount has the permission."""
    return bool(_ask(installation, user, permission).get("allowed"))


def valid_policies(installation: Installation) -> list[Policy]:
    """Return the RotationPolicies that are valid, or none if they cannot be listed."""
    try:
        policies = installation.parsed_policies
    except ReadError:
        # The check of the NodePools reports that, and the other checks can still be made.
        return []
    return [policy for policy in policies if isinstance(policy, Policy)]


def _eviction_server(installation: Installation) -> Outcome | None:
    if not installation.has_graceful_drain:
        return None
    if installation.eviction_server is None:
        raise CannotCheck(f"The Deployment {names.EVICTION_SERVER} does not exist.")
    user = installation.eviction_server.user
    return _review(installation, user, granted(_OF_DRAIN, names.EVICTION_SERVER), _OF_DRAIN)


def _metacontroller(installation: Installation) -> Outcome:
    files = "manifests/overlays/metacontroller-rights"
    needed = granted(f"{files}/rotation.yaml")
    if installation.has_graceful_drain:
        needed += granted(f"{files}/drain.yaml")
    if installation.runs_metacontroller:
        files = "manifests/overlays/own-metacontroller"
        needed += granted(f"{files}/lease.yaml")
    else:
        needed += granted(f"{files}/shared.yaml")
    return _review(installation, installation.metacontroller_user, needed, files)


def _review(
    installation: Installation,
    user: str,
    needed: Iterable[Permission],
    files: str,
    used: Sequence[Declinable] = (),
) -> Outcome:
    needed = (*needed, *(one for part in used for one in granted(part.file)))
    statuses = {one: _ask(installation, user, one) for one in dict.fromkeys(needed)}
    missing = {one: status for one, status in statuses.items() if not status.get("allowed")}
    if not missing:
        return passed(f"{user} has all {len(statuses)} permissions that it needs.")
    listed = ", ".join(_installed(installation, one).describe() for one in missing)
    reasons = (one.get("reason") or one.get("evaluationError") for one in missing.values())
    refusal = "; ".join(dict.fromkeys(filter(None, reasons))) or "allowed: false"
    message = f"{user} is not allowed to: {listed}."
    fix = f"Grant the roles in {files} to this ServiceAccount."
    if declined := [part for part in used if not missing.keys().isdisjoint(granted(part.file))]:
        grant = advice_to_grant(installation, *declined)
        settings = " and ".join(f"`{part.setting}`" for part in declined)
        choice = f"{grant} To do without that, write {settings} in your policies."
        is_all = missing.keys() <= {one for part in declined for one in granted(part.file)}
        fix = choice if is_all else f"{fix} {choice}"
    if missing.keys() <= OPTIONAL:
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
