"""The history logs its bugs instead of raising them, so each test checks the log."""

import traceback
from collections.abc import Iterator

import pytest
import structlog
from structlog.typing import EventDict


@pytest.fixture(autouse=True)
def log() -> Iterator[list[EventDict]]:
    """Collect the log lines, and fail the test if one of them reports an exception."""
    lines: list[EventDict] = []

    def collect(_logger: object, _level: str, line: EventDict) -> EventDict:
        lines.append({**line, "traceback": traceback.format_exc()} if "exc_info" in line else line)
        raise structlog.DropEvent

    before = structlog.get_config()
    structlog.configure(processors=[collect], cache_logger_on_first_use=False)
    yield lines
    structlog.configure(**before)
    bugs = [line["traceback"] for line in lines if "traceback" in line]
    assert not bugs, bugs[0]
