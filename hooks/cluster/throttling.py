"""Decides whether a command repeats a request that a busy API server has rejected, and after how long.

Only the CLI commands wait. The servers fail at once, because Metacontroller and the evicting client repeat
their calls anyway, and a server must respond before its deadline.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from math import ceil
from typing import Final

from urllib3 import Retry
from urllib3.exceptions import InvalidHeader

from hooks.cluster.transport import Response

MAX_RETRIES: Final = 5
"""How often a command repeats one request, or continues one list whose continue token has expired."""
MAX_WAIT: Final = 60
"""The longest wait before a retry, in seconds. If the API server asks for more, the command fails."""


@dataclass(frozen=True, slots=True)
class Retries:
    """Lets a connection repeat rejected requests. ``notify`` receives a sentence about each retry."""

    notify: Callable[[str], None]
    sleep: Callable[[float], None] = time.sleep

    def wait(self, method: str, response: Response, retry: int, time_left: float) -> bool:
        """Wait for as long as the response asks, and return True. Return False if no retry should follow.

        ``retry`` is the number of the retry that would follow, starting at 1.
        """
        seconds = _seconds_to_wait(method, response)
        if seconds is None or retry > MAX_RETRIES or seconds >= time_left:
            return False
        busy = f"The API server is busy (HTTP {response.status})"
        if seconds > MAX_WAIT:
            self.notify(f"{busy} and asks for a wait of {seconds}s. Run the command again later.")
            return False
        self.notify(f"{busy}. Trying again in {seconds}s (retry {retry} of {MAX_RETRIES}).")
        self.sleep(seconds)
        return True


def _seconds_to_wait(method: str, response: Response) -> int | None:
    asked = None
    # A proxy may send a date instead of a number.
    with suppress(InvalidHeader):
        asked = ceil(Retry().parse_retry_after(response.headers.get("Retry-After", "")))
    # HTTP 429 means that the request was not processed, so a write can be repeated too.
    if response.status == HTTPStatus.TOO_MANY_REQUESTS:
        return 1 if asked is None else asked
    # A proxy can respond with HTTP 503 after the API server has applied a write.
    return asked if response.status == HTTPStatus.SERVICE_UNAVAILABLE and method == "GET" else None
