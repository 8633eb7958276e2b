"""Ending a response that another thread is reading.

Closing a response doesn't wake a thread that waits in it, but shutting its connection down does.
urllib3's ``HTTPResponse.shutdown()`` does that on the TLS socket itself, which then stops decrypting,
so the reader would take encrypted bytes for text. This module shuts down a duplicate of the socket.
"""

import os
import socket
from contextlib import suppress

from urllib3 import BaseHTTPResponse


def cut_off(response: BaseHTTPResponse) -> None:
    """Shut the connection of a response down, so that whoever reads it sees its end at once."""
    # The response may be read to its end, and so be closed, at the same moment.
    with suppress(OSError, ValueError, AttributeError):
        twin = socket.socket(fileno=os.dup(response.fileno()))
        with twin:
            twin.shutdown(socket.SHUT_RDWR)
