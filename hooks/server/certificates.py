"""This module loads the webhook's TLS certificate, key and client CAs, and reloads them when they change.

Each error message names the environment variable that points to the faulty file.
:mod:`hooks.server.handshakes` uses the certificate for new connections, and :mod:`hooks.server.expiry`
warns before the certificate expires.
"""

import ssl
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from gunicorn.glogging import Logger

from hooks.server import expiry
from hooks.settings import OPTIONS, Settings
from hooks.tls_socket import IsolatedSocket

ALPN_PROTOCOL: Final = "http/1.1"
"""The protocol that the server selects through ALPN.

A client that offers only other protocols continues as if it had not used ALPN.
"""
MAX_LOAD_ATTEMPTS: Final = 3
"""The maximum number of attempts to load certificate files that keep changing while they are loaded.

After the last attempt, the previous certificate stays in use, and the next connection tries again.
"""
POLL_INTERVAL: Final = 60.0
"""The interval in seconds at which the certificate files are reread even if no new connection arrives.

Clients keep their connections open for days, so new connections alone would reveal a change too late.
"""

_CERT_ENV: Final = OPTIONS["tls_cert_file"].variable
_KEY_ENV: Final = OPTIONS["tls_key_file"].variable
_CLIENT_CA_ENV: Final = OPTIONS["client_ca_file"].variable
_KEY_MISMATCH_REASONS: Final = frozenset({"KEY_VALUES_MISMATCH", "NO_CERTIFICATE_ASSIGNED"})
"""OpenSSL's error reasons for a private key that does not belong to the certificate.

The first applies if the key has the same type as the certificate's key, the second if the type differs.
"""


class CertificateError(Exception):
    """A certificate, key or CA file is unusable. The message is one line that explains what to change."""


@dataclass(frozen=True, slots=True)
class CertificateFiles:
    """The paths of the PEM files with the server's certificate chain, its private key and the client CAs.

    If ``client_ca`` is None, the server does not ask clients for a certificate.
    """

    cert: Path
    key: Path
    client_ca: Path | None

    def contents(self) -> tuple[bytes, ...]:
        """Return the current contents of the certificate file, the key file and any client CA file.

        Raise CertificateError if a file cannot be opened or read.
        """
        contents = [_read_file(_CERT_ENV, self.cert), _read_file(_KEY_ENV, self.key)]
        if self.client_ca is not None:
            contents.append(_read_file(_CLIENT_CA_ENV, self.client_ca))
        return tuple(contents)

    def load(self) -> ssl.SSLContext:
        """Return a server TLS context built from the files, or raise CertificateError if they are unusable.

        The context requires TLS 1.2 or later. It issues no TLS 1.3 session tickets, because clients
        keep their connections open and do not need to resume sessions.
        """
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.sslsocket_class = IsolatedSocket
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.options |= ssl.OP_NO_RENEGOTIATION
        context.num_tickets = 0
        context.set_alpn_protocols([ALPN_PROTOCOL])
        try:
            context.load_cert_chain(self.cert, self.key, password=_reject_password_prompt)
        except (OSError, ValueError) as error:
            raise CertificateError(self._describe_load_error(error)) from error
        if self.client_ca is not None:
            if not _load_ca_file(context, self.client_ca):
                raise CertificateError(
                    f"{_CLIENT_CA_ENV}: {self.client_ca} contains no valid certificate. The file must"
                    " be in PEM format."
                )
            context.verify_mode = ssl.CERT_REQUIRED
        return context

    def _describe_load_error(self, error: Exception) -> str:
        """Return a message that explains why the certificate or key failed to load and how to fix it."""
        reason = getattr(error, "reason", None)
        if reason in _KEY_MISMATCH_REASONS:
            return (
                f"{_KEY_ENV}: {self.key} is not the key of the certificate in {self.cert}"
                f" ({_CERT_ENV}). Use a certificate and a key that belong together."
            )
        if reason is not None:
            description = reason.replace("_", " ").lower()
            return (
                f"{_CERT_ENV}: {self.cert} and its key were rejected by OpenSSL ({description})."
                " Create a new certificate and key."
            )
        if not _load_ca_file(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), self.cert):
            return (
                f"{_CERT_ENV}: {self.cert} contains no valid certificate. The file must be in PEM"
                " format, with the server's own certificate first."
            )
        return (
            f"{_KEY_ENV}: {self.key} contains no usable private key. The key must be in PEM format and"
            " must not have a password."
        )


def certificate_files(settings: Settings) -> CertificateFiles | None:
    """Return the TLS file paths from the settings, or None if the server is to use plain HTTP."""
    if settings.tls_cert_file is None or settings.tls_key_file is None:
        return None
    return CertificateFiles(settings.tls_cert_file, settings.tls_key_file, settings.client_ca_file)


class Certificates:
    """This class provides the server's TLS context and rebuilds it when the certificate files change.

    If the changed files are unusable, the previous context stays in use. This happens, for example,
    when the new certificate has been written but its key has not. Established connections keep the
    context that they started with.
    """

    def __init__(self, files: CertificateFiles, clock: Callable[[], float] = time.time) -> None:
        """Load the certificate files, or raise CertificateError if they are unusable."""
        self._files = files
        self._checked_contents = files.contents()
        self._context = files.load()
        self._warned = False
        self._clock = clock
        self._last_poll = 0.0
        self._not_after = expiry.not_after(self._context, files.cert)
        self._next_log_time = 0.0

    def not_after(self) -> float | None:
        """Return the expiry time of the serving certificate as a Unix timestamp, or None if unknown."""
        return self._not_after

    def watch(self, log: Logger) -> None:
        """Periodically reload changed certificate files, and log if the certificate is about to expire.

        The event loop calls this method in every iteration, so a renewed certificate is noticed even
        when no client connects. An expired certificate is logged too.
        """
        now = self._clock()
        if not self._last_poll <= now < self._last_poll + POLL_INTERVAL:
            self._last_poll = now
            self.context(log)
        if self._not_after is not None and now >= self._next_log_time:
            cert = self._files.cert
            self._next_log_time = expiry.log_if_expiring(cert, self._not_after, now, log)

    def context(self, log: Logger) -> ssl.SSLContext:
        """Return the TLS context for a new connection, after reloading the files if they have changed.

        This method never raises. If the files are unusable, it returns the previous context and logs
        one warning. It does not warn again until the files have loaded successfully.

        Changes are detected by comparing contents. Modification times are too coarse for two writes in
        quick succession, and sometimes only a symbolic link changes.
        """
        try:
            contents = self._files.contents()
            if contents != self._checked_contents:
                self._reload(contents, log)
        except CertificateError as error:
            self._checked_contents = ()
            self._warn_once(error, log)
        return self._context

    def _reload(self, contents: tuple[bytes, ...], log: Logger) -> None:
        """Build a TLS context from the changed certificate files, and switch to it if the files are valid.

        ``contents`` is what the files contained just before this call. The files are read again after
        loading. If they changed in the meantime, the load is retried, so that a context never mixes two
        versions of the files.
        """
        loaded: ssl.SSLContext | CertificateError
        for _ in range(MAX_LOAD_ATTEMPTS):
            contents_before = contents
            try:
                loaded = self._files.load()
            except CertificateError as error:
                loaded = error
            contents = self._files.contents()
            if contents == contents_before:
                break
        else:
            return
        self._checked_contents = contents
        if isinstance(loaded, CertificateError):
            self._warn_once(loaded, log)
            return
        self._context = loaded
        self._warned = False
        self._not_after = expiry.not_after(loaded, self._files.cert)
        self._next_log_time = 0.0
        log.info("Reloaded the TLS certificate from %s", self._files.cert)

    def _warn_once(self, error: CertificateError, log: Logger) -> None:
        if not self._warned:
            log.warning(
                "The server keeps its current TLS certificate because the changed files failed to"
                " load: %s",
                error,
            )
        self._warned = True


def _read_file(variable: str, path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise CertificateError(
            f"{variable}: {path} cannot be opened ({error.strerror}). Check the path and the file's"
            " permissions."
        ) from error


def _load_ca_file(context: ssl.SSLContext, path: Path) -> bool:
    """Add the certificates in a file to the context's trusted CAs, and return whether that succeeded."""
    try:
        context.load_verify_locations(path)
    except OSError:
        return False
    return True


def _reject_password_prompt() -> str:
    raise ValueError("The private key has a password, which the server does not support.")
