"""This module finds out when the serving certificate expires, and logs warnings ahead of that time.

If the certificate expires, the Kubernetes API server silently skips the eviction webhook. The webhook
server keeps running with the expired certificate, because stopping would not help.
:mod:`hooks.server.certificates` loads the certificate files.
"""

import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from logging import ERROR, WARNING
from pathlib import Path
from typing import Final

from gunicorn.glogging import Logger

WARN_BEFORE_EXPIRY: Final = 7 * 24 * 3600.0
"""The seconds before a certificate expires at which warnings start. The Prometheus alert uses the same."""
WARNING_INTERVAL: Final = 24 * 3600.0
"""The seconds after which the log message about an expiring or expired certificate is repeated."""

_NO_CHECK_TIME: Final = ssl.VerifyFlags(0x200000)
"""OpenSSL's flag X509_V_FLAG_NO_CHECK_TIME, for which Python's ``ssl`` module has no constant."""


class Expiry:
    """A tracker that records when the serving certificate expires and logs warnings about the expiry.

    ``clock`` returns the current time as a Unix timestamp.
    """

    def __init__(self, clock: Callable[[], float] = time.time) -> None:
        """Create a tracker whose expiry time is unknown until :meth:`track` is called with a certificate."""
        self.not_after: float | None = None
        """The certificate's expiry time as a Unix timestamp, or None if it is unknown."""
        self._clock = clock
        self._next_log_time = 0.0

    def track(self, context: ssl.SSLContext, cert: Path) -> None:
        """Record the expiry time of a certificate that was just loaded from ``cert`` into ``context``."""
        self.not_after = not_after(context, cert)
        self._next_log_time = 0.0

    def log_if_expiring(self, cert: Path, log: Logger) -> None:
        """Log a warning if the certificate expires soon, or an error if it has expired.

        Each of the two messages is logged as soon as it applies, and then once a day.
        """
        now, expires_at = self._clock(), self.not_after
        if expires_at is None or now < max(expires_at - WARN_BEFORE_EXPIRY, self._next_log_time):
            return
        expired = now >= expires_at
        self._next_log_time = (
            now + WARNING_INTERVAL if expired else min(now + WARNING_INTERVAL, expires_at)
        )
        log.log(
            ERROR if expired else WARNING,
            "The TLS certificate in %s %s at %s. Renew the certificate. With an expired certificate,"
            " evictions bypass the graceful drain.",
            cert,
            "expired" if expired else "expires",
            f"{datetime.fromtimestamp(expires_at, UTC):%Y-%m-%dT%H:%M:%SZ}",
        )


def not_after(context: ssl.SSLContext, cert: Path) -> float | None:
    """Return the expiry time of the certificate that ``context`` serves, as a Unix timestamp.

    Python's ``ssl`` module cannot inspect a certificate that a server has loaded. This function
    therefore performs an in-memory handshake and reads the certificate on the client side. The client
    trusts the certificates in the file ``cert`` and ignores their validity period.

    Return None if no client would accept the certificate as a server certificate.
    """
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.check_hostname = False
    client.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN | _NO_CHECK_TIME
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    server_side = context.wrap_bio(to_server, to_client, server_side=True)
    client_side = client.wrap_bio(to_client, to_server)
    try:
        client.load_verify_locations(cert)
        for step in (client_side.do_handshake, server_side.do_handshake, client_side.do_handshake):
            # Each side runs until it finishes or needs data from the other side.
            with suppress(ssl.SSLWantReadError):
                step()
        peer_cert = client_side.getpeercert()
    except OSError, ValueError:
        return None
    return float(ssl.cert_time_to_seconds(str((peer_cert or {})["notAfter"])))
