"""This module formats the log records of gunicorn and other libraries as one JSON object per line.

The format matches the hooks' own log lines, which :mod:`hooks.telemetry.log` writes.
"""

import json
import logging
from datetime import UTC, datetime
from typing import Any, Final, override

from gunicorn.config import Config
from gunicorn.glogging import Logger

LISTENING: Final = "Listening at: "
"""The prefix of the log message in which gunicorn lists its listening addresses."""


class JsonFormatter(logging.Formatter):
    """A formatter that writes a log record as JSON with the keys ts, level, event and logger.

    If the record has a traceback, the traceback is added under the key ``exception``.
    """

    @override
    def format(self, record: logging.LogRecord) -> str:
        timestamp = datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")
        line = {
            "ts": timestamp.replace("+00:00", "Z"),
            "level": record.levelname.lower(),
            "event": record.getMessage(),
            "logger": record.name,
        }
        if record.exc_info:
            line["exception"] = self.formatException(record.exc_info)
        return json.dumps(line)


class ServerLogger(Logger):
    """The logger for gunicorn's own messages, which writes JSON lines to stderr."""

    @override
    def setup(self, cfg: Config) -> None:
        """Run gunicorn's logging setup, then switch the handlers of its error log to the JSON format."""
        super().setup(cfg)
        for handler in self.error_log.handlers:
            handler.setFormatter(JsonFormatter())

    @override
    def info(self, msg: object, *args: object, **kwargs: Any) -> None:
        """Log a message at info level, removing ``http://`` from gunicorn's "Listening at" message.

        gunicorn prints that scheme for every address, which is wrong for the address that uses TLS.
        """
        if str(msg).startswith(LISTENING):
            args = (str(args[0]).replace("http://", ""), *args[1:])
        super().info(msg, *args, **kwargs)


def configure_libraries() -> None:
    """Configure the root logger to write the warnings and errors of libraries as JSON lines."""
    handler = logging.StreamHandler()
    handler.setFormatter(JsonFormatter())
    logging.basicConfig(level=logging.WARNING, handlers=[handler], force=True)
