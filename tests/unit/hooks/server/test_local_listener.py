"""A hook server without a token answers Metacontroller only at its own listener on 127.0.0.1."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from tests.support.real.e2e.processes import free_ports
from tests.support.servers.plain import LIMIT, request, serving


@pytest.mark.long
def test_the_other_listener_serves_no_hook_even_to_a_caller_on_loopback(tmp_path: Path) -> None:
    (port,) = free_ports(1)
    body = json.dumps({"filler": "x" * (LIMIT - 100)}).encode()
    with serving(tmp_path, TOKEN_FILE="", LOCAL_PORT=str(port)) as server:
        status, answer = replace(server, port=port).exchange(request(body, b""))
        assert (status, answer["length"]) == (200, len(body))
        for header in (b"", b"Authorization: Bearer \r\n", b"Authorization: Bearer s3cret\r\n"):
            assert server.exchange(request(extra=header))[0] == 404
