"""The provider can reach no account. ``env`` stands in for it here, so nothing opens a connection."""

import socket
from pathlib import Path

import pytest

from tests.support.real.aws.isolation import NotIsolated, start_provider
from tests.support.waiting import wait_until

PRINTS_ITS_ENVIRONMENT = Path("/usr/bin/env")


def test_the_provider_is_not_started_beside_another_interface(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(socket, "if_nameindex", lambda: [(1, "lo"), (2, "eth0")])
    with pytest.raises(NotIsolated, match="eth0"):
        start_provider(PRINTS_ITS_ENVIRONMENT, tmp_path, 1234, {})
    assert list(tmp_path.iterdir()) == []


def test_the_provider_inherits_no_key_profile_or_proxy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / ".aws").mkdir()
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("LANG", raising=False)
    of_aws = ("AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_CONFIG_FILE", "AWS_ENDPOINT_URL_EC2")
    for name in (*of_aws, "HTTPS_PROXY", "http_proxy"):
        monkeypatch.setenv(name, "inherited")

    child = start_provider(PRINTS_ITS_ENVIRONMENT, tmp_path, 1234, {})
    wait_until("the program has ended", lambda: not child.running, 60)

    environment = dict(line.split("=", 1) for line in child.log.read_text().splitlines())
    del environment["PATH"]
    assert list(Path(environment.pop("HOME")).iterdir()) == []
    assert environment == {
        "AWS_ACCESS_KEY_ID": "invented",
        "AWS_SECRET_ACCESS_KEY": "invented",
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ENDPOINT_URL": "http://127.0.0.1:1234",
        "AWS_REGION": "us-east-1",
        "ISOLATED_VPC": "true",
    }
