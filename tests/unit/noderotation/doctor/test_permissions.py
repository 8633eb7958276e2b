"""``noderotation doctor`` reads the permissions that it asks about from the manifests."""

from noderotation.doctor.permissions import DECLINABLE
from noderotation.doctor.required_permissions import OPTIONAL, Permission, granted
from tests.support.repository.manifest_files import EVICTION, HOOKS, SYSTEM

DRAIN = "manifests/drain/rbac.yaml"
RIGHTS = "manifests/overlays/metacontroller-rights"


def test_a_permission_keeps_its_namespace_and_name() -> None:
    lease = ("coordination.k8s.io", "leases", SYSTEM)
    assert set(granted("manifests/overlays/own-metacontroller/lease.yaml")) == {
        Permission("create", *lease),
        Permission("get", *lease, HOOKS),
        Permission("update", *lease, HOOKS),
    }


def test_each_account_gets_only_its_own_roles() -> None:
    patch = Permission("patch", "", "pods")
    assert (patch in granted(DRAIN, EVICTION), patch in granted(DRAIN, HOOKS)) == (True, False)


def test_every_optional_permission_is_granted() -> None:
    files = ("manifests/hooks/rbac.yaml", DRAIN, f"{RIGHTS}/rotation.yaml", f"{RIGHTS}/shared.yaml")
    every = (*files, *(part.file for part in DECLINABLE))
    assert {each for file in every for each in granted(file)} >= OPTIONAL
