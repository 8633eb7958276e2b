"""Whom the live page answers. What a browser makes of it is in tests/real/web."""

import socket

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from noderotation.page.server import LivePage
from tests.support.forecast.dumps import EXAMPLE, run


@pytest.mark.parametrize("path", ["/", "/state"])
@pytest.mark.parametrize(
    ("host", "status"),
    [
        ("127.0.0.1:8000", 200),
        ("localhost", 200),
        ("example.test", 403),
        ("localhost.example.test:8000", 403),
    ],
)
def test_only_its_own_names_are_answered(path: str, host: str, status: int) -> None:
    client = LivePage("the plan", "the cluster").app.test_client()
    assert client.get(path, headers={"Host": host}).status_code == status


@pytest.mark.parametrize("method", ["POST", "PUT", "PATCH", "DELETE"])
def test_it_only_reads(method: str) -> None:
    assert LivePage("", "").app.test_client().open("/", method=method).status_code == 405


def test_a_port_that_is_taken() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        done = CliRunner().invoke(group, ["page", str(EXAMPLE), f"--port={taken.getsockname()[1]}"])
    assert done.exit_code == 2
    assert "Address already in use" in done.stderr


def test_standard_input_cannot_be_followed() -> None:
    assert "Specify a file instead." in run("page").stderr
