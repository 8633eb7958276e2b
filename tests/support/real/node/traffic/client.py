"""A client that sends requests to Services at a fixed rate, and records the outcome of each.

The client never retries, and never waits for one response before it sends the next request. Each
request opens a new connection, so kube-proxy's rules choose a Pod for each request.
"""

import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException

RATE = 10
"""Requests per second to each Service."""
TIMEOUT = 2
"""Seconds that the client waits for the connection, and then for the response."""


@dataclass(frozen=True)
class Request:
    """A request that was due ``second`` seconds after the first. Either ``pod`` or ``error`` is set."""

    service: str
    second: float
    pod: str = ""
    error: str = ""


def send_requests(addresses: Mapping[str, str], seconds: int) -> list[Request]:
    """Send requests to the address of each Service for ``seconds``, and return them in order."""
    began = time.monotonic()
    most_in_flight = len(addresses) * RATE * (2 * TIMEOUT + 1)
    with ThreadPoolExecutor(most_in_flight) as senders:
        sent = []
        for number in range(seconds * RATE):
            second = number / RATE
            time.sleep(max(0.0, began + second - time.monotonic()))
            for service, address in addresses.items():
                sent.append(senders.submit(_send, service, address, second))
    return [request.result() for request in sent]


def _send(service: str, address: str, second: float) -> Request:
    # An error before the connection points to the routing, and a later error to the server.
    stage = "before the connection"
    try:
        with closing(HTTPConnection(address, timeout=TIMEOUT)) as connection:
            connection.connect()
            stage = "after the connection"
            connection.request("GET", "/")
            response = connection.getresponse()
            body = response.read().decode()
    except (OSError, HTTPException) as error:
        return Request(service, second, error=f"{type(error).__name__} {stage}")
    if response.status != HTTPStatus.OK:
        return Request(service, second, error=f"status {response.status}")
    return Request(service, second, pod=body)
