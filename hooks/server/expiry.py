"""This module finds out when the serving certificate expires, and logs warnings ahead of that time.

If the certificate expires, the Kubernetes API server silently skips the eviction webhook. The webhook
server keeps running with the expired certificate, because stopping would not help.
:mod:`hooks.server.certificates` loads the certificate files.
"""

import ssl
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


def log_if_expiring(cert: Path, expires_at: float, now: float, log: Logger) -> float:
    """Log a warning if the certificate expires soon, or an error if it has expired.

    Return when to call this function again, so that each of the two messages is logged as soon as it
    applies, and then once a day. All times are Unix timestamps.
    """
    if now < expires_at - WARN_BEFORE_EXPIRY:
        return expires_at - WARN_BEFORE_EXPIRY
    expired = now >= expires_at
    log.log(
        ERROR if expired else WARNING,
        "The TLS certificate in %s %s at %s. Renew the certificate. With an expired certificate,"
        " evictions bypass the graceful drain.",
        cert,
        "expired" if expired else "expires",
        f"{datetime.fromtimestamp(expires_at, UTC):%Y-%m-%dT%H:%M:%SZ}",
    )
    return now + WARNING_INTERVAL if expired else min(now + WARNING_INTERVAL, expires_at)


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
