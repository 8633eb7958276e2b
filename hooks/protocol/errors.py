"""The exception for a request or Kubernetes object that fails validation.

:mod:`hooks.app.errors` maps the exception to an HTTP status.
"""

from typing import Final

MAX_PATH_LENGTH: Final = 512
"""The maximum length of a field path. Paths contain client-chosen keys, and errors must stay small."""


class ShapeError(Exception):
    """The error raised when a request or a Kubernetes object does not match its schema.

    ``field`` is the path of the invalid field, such as ``object.metadata.name``, or ``body`` if the
    input as a whole is invalid. ``message`` describes the problem. Both are safe to send to the HTTP
    client. Code that catches this error must not act on the invalid input.
    """

    def __init__(self, field: str, message: str) -> None:
        """Store the field path and the message, and set the exception's text to ``field: message``."""
        super().__init__(f"{field}: {message}")
        self.field = field
        self.message = message

    def with_parent(self, parent: str) -> ShapeError:
        """Return a copy of this error whose field path is prefixed with ``parent``."""
        path = parent if self.field == "body" else f"{parent}.{self.field}"
        return ShapeError(path[:MAX_PATH_LENGTH], self.message)
