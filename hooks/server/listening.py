"""This module opens the sockets on which the server listens.

gunicorn would listen only on IPv4 for an address without a host, such as ``:8080``. The kubelet's
probes could then never reach the server in an IPv6-only cluster.
"""

import socket
from typing import Final

_ALL_IPV6: Final = "::"


class ListenError(Exception):
    """The server cannot listen on one of its addresses."""


def listen(address: str) -> socket.socket:
    """Return a socket that listens on ``HOST:PORT``, or raise ListenError.

    Without a host, the socket accepts both IPv4 and IPv6, or only IPv4 if the machine has no IPv6.
    ``[::]`` also accepts both. Any other host selects its own address family.
    """
    host, _, port = address.rpartition(":")
    dual_stack = host in {"", f"[{_ALL_IPV6}]"} and socket.has_dualstack_ipv6()
    host = _ALL_IPV6 if dual_stack else host.strip("[]")
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        return socket.create_server(
            (host, int(port)), family=family, backlog=socket.SOMAXCONN, dualstack_ipv6=dual_stack
        )
    except OSError as error:
        reason = str(error.strerror).partition(" (while")[0]
        raise ListenError(
            f"Cannot listen on {address}: {reason}. Set NODEROTATION_BIND to a free port on an"
            ' address of this machine, or to ":PORT" for all addresses.'
        ) from error
