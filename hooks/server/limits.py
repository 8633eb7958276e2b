"""This module selects the connections to close when idle or slow clients use too many sockets or bytes.

Idle or slow clients never make the server stop accepting connections, because a new connection may
carry a real request. Existing connections are closed instead. :mod:`hooks.server.worker` does the
closing.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from operator import attrgetter
from typing import Final

from gunicorn.workers.gthread import TConn

MAX_WAITING_ON_MAIN_ADDRESS: Final = 512
"""The maximum number of connections that wait for their client on the first listening address.

The first address is the TLS address. If the server does not use TLS, all addresses share this limit.
"""
MAX_WAITING_ON_OTHER_ADDRESSES: Final = 64
"""The maximum number of connections that wait for their client on all non-TLS addresses of a TLS server.

The separate limit reserves capacity for probes and metrics scrapes.
"""

SMALL_REQUEST: Final = 32 * 1024
"""The size in bytes up to which a request is queued even if the queued requests exceed their memory limit.

An AdmissionReview has only a few KiB.
"""


@dataclass(frozen=True, slots=True)
class WaitingConnection:
    """A connection on which the server waits for the client to send a request, finish one, or disconnect.

    ``since`` is when the wait began, in seconds of the monotonic clock. ``buffered_bytes`` is the number of
    bytes buffered for a request whose body is incomplete.
    """

    conn: TConn
    since: float
    buffered_bytes: int = 0


def select_excess_connections(
    waiting: list[WaitingConnection], first: object | None
) -> list[TConn]:
    """Return the longest-waiting connections to close when the server has too many idle or slow clients.

    ``first`` is the server's TLS listening address, or None if the server uses only plain HTTP. TLS
    connections and plain HTTP connections are limited separately.
    """
    if len(waiting) <= MAX_WAITING_ON_OTHER_ADDRESSES:
        return []
    oldest_first = sorted(waiting, key=attrgetter("since"))
    on_first = [entry.conn for entry in oldest_first if first is None or entry.conn.server == first]
    on_others = [
        entry.conn for entry in oldest_first if first is not None and entry.conn.server != first
    ]
    return (
        on_first[: max(0, len(on_first) - MAX_WAITING_ON_MAIN_ADDRESS)]
        + on_others[: max(0, len(on_others) - MAX_WAITING_ON_OTHER_ADDRESSES)]
    )


def select_largest_buffers(
    waiting: list[WaitingConnection], max_bytes: int
) -> Iterator[WaitingConnection]:
    """Yield the connections to close so that incomplete requests use at most ``max_bytes`` bytes in total.

    The connection with the most buffered bytes comes first.
    """
    total = sum(entry.buffered_bytes for entry in waiting)
    if total <= max_bytes:
        return
    for entry in sorted(waiting, key=attrgetter("buffered_bytes"), reverse=True):
        if total <= max_bytes:
            return
        total -= entry.buffered_bytes
        yield entry
