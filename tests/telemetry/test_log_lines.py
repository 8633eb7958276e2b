"""Log lines stay whole although gunicorn writes to the same stream."""

from __future__ import annotations

from io import StringIO
from unittest.mock import Mock

import structlog

from hooks.telemetry.log import configure


def test_a_line_and_its_newline_are_one_write() -> None:
    stream, before = Mock(wraps=StringIO()), structlog.get_config()
    try:
        configure("info", stream)
        structlog.get_logger().info("hello")
    finally:
        structlog.configure(**before)
    assert [call.args[0][-2:] for call in stream.write.call_args_list] == ["}\n"]
