"""A kubeconfig that impersonates a user, on the real API server."""

import json
from pathlib import Path

import pytest
import yaml

from hooks.cluster.admin import AdminClient
from hooks.cluster.errors import Refused
from hooks.cluster.impersonation import Identity
from tests.support.api.kubeconfigs import FIELDS
from tests.support.real.e2e.control_plane import ControlPlane


def test_the_api_server_sees_the_same_user_as_with_kubectl(
    plane: ControlPlane, tmp_path: Path
) -> None:
    config = yaml.safe_load(plane.kubeconfig.read_text())
    config["users"][0]["user"] |= FIELDS
    path = tmp_path / "config"
    path.write_text(yaml.safe_dump(config))
    expected = json.loads(plane.api.kubectl("auth", "whoami", f"--kubeconfig={path}", "-o=json"))
    assert expected["status"]["userInfo"]["extra"] == FIELDS["as-user-extra"]

    review = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
    with AdminClient(str(path)) as client:
        seen = client.connection.create("/apis/authentication.k8s.io/v1/selfsubjectreviews", review)
        assert seen["status"] == expected["status"]
        with pytest.raises(Refused, match=f'User "{FIELDS["as"]}" cannot list'):
            client.list_nodepools()


@pytest.mark.parametrize("fields", [{}, FIELDS])
@pytest.mark.parametrize("groups", [(), ("ops", "dev")])
def test_the_flags_combine_with_the_kubeconfig_as_with_kubectl(
    plane: ControlPlane, tmp_path: Path, fields: dict[str, object], groups: tuple[str, ...]
) -> None:
    config = yaml.safe_load(plane.kubeconfig.read_text())
    config["users"][0]["user"] |= fields
    path = tmp_path / "config"
    path.write_text(yaml.safe_dump(config))
    flags = [f"--kubeconfig={path}", "--as=joe", *(f"--as-group={group}" for group in groups)]
    expected = json.loads(plane.api.kubectl("auth", "whoami", *flags, "-o=json"))

    review = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
    with AdminClient(str(path), identity=Identity("joe", groups)) as client:
        seen = client.connection.create("/apis/authentication.k8s.io/v1/selfsubjectreviews", review)
    assert seen["status"] == expected["status"]
