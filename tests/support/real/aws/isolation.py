"""Starts Karpenter's AWS provider in such a way that it cannot reach an AWS account."""

import socket
from collections.abc import Mapping
from pathlib import Path

from tests.support.real.aws.mock.zones import REGION
from tests.support.real.e2e.processes import Child


class NotIsolated(RuntimeError):
    """The network namespace has an interface that could lead out of it."""


def require_only_loopback() -> None:
    """Raise :class:`NotIsolated` if this process has any network interface other than loopback."""
    others = [name for _, name in socket.if_nameindex() if name != "lo"]
    if others:
        raise NotIsolated(
            f"The AWS provider was not started, because it could use {', '.join(others)} to reach"
            " AWS. Run these tests with `make e2e-aws`."
        )


def start_provider(program: Path, logs: Path, mock_port: int, settings: Mapping[str, str]) -> Child:
    """Start the provider with invented keys. It inherits only PATH and LANG."""
    require_only_loopback()
    # The AWS SDK would read profiles and cached tokens from the user's home directory.
    home = logs / "empty-home"
    home.mkdir(exist_ok=True)
    environment = {
        **settings,
        "HOME": str(home),
        "AWS_ACCESS_KEY_ID": "invented",
        "AWS_SECRET_ACCESS_KEY": "invented",
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ENDPOINT_URL": f"http://127.0.0.1:{mock_port}",
        "AWS_REGION": REGION,
        # The provider then uses its built-in on-demand prices instead of the pricing API.
        "ISOLATED_VPC": "true",
    }
    return Child("karpenter", [str(program)], logs, environment)
