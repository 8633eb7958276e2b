"""Reads the file with the Apprise URLs, and sends a message to one of them.

A URL usually contains a token. A receiver is therefore known only by its line in the file, and nothing that
Apprise reports is passed on, apart from an HTTP status and the kind of a TLS error.
"""

import logging
import re
from pathlib import Path
from typing import Final, NamedTuple

from hooks.notify.messages import Message

MAX_RECEIVERS: Final = 20
_HTTP_STATUS: Final = re.compile(r"error=([1-5][0-9][0-9])\b")
_TLS_ERROR: Final = re.compile(r"\[SSL: ([A-Z0-9_]+)\]")
_CERTIFICATE_PROBLEM: Final = re.compile(
    r"self.signed certificate|certificate has expired|unable to get local issuer certificate"
    r"|(Hostname|IP address) mismatch"
)
_PASSING_STATUSES: Final = ("408", "429", "5")
"""The beginnings of the HTTP statuses after which the same request may succeed."""


class Receiver(NamedTuple):
    """One URL, and the number of its line in the file."""

    line: int
    url: str


class ReceiverError(Exception):
    """A message cannot be sent. The text of the error contains no part of a URL."""


class PassingError(ReceiverError):
    """A message was not sent for a cause that may pass, such as a receiver that is restarting."""


def read_receivers(file: Path) -> list[Receiver]:
    """Return the receivers in the file, which may have empty lines and comments that begin with ``#``."""
    try:
        lines = file.read_text(encoding="utf-8-sig").splitlines()
    except (OSError, UnicodeError) as error:
        problem = error.strerror if isinstance(error, OSError) else "not UTF-8 text"
        raise ReceiverError(f"The file {file} cannot be used ({problem}).") from None
    numbered = (Receiver(number, line.strip()) for number, line in enumerate(lines, start=1))
    receivers = [each for each in numbered if each.url and not each.url.startswith("#")]
    if not 1 <= len(receivers) <= MAX_RECEIVERS:
        raise ReceiverError(
            f"The file {file} has {len(receivers)} URLs. Write 1 to {MAX_RECEIVERS} Apprise URLs, one on"
            " each line."
        )
    return receivers


def deliver(receiver: Receiver, message: Message | None) -> None:
    """Send the message, or only check the URL if ``message`` is None. Raise ReceiverError on failure."""
    # Apprise and its services take 30 MB, which a server without notifications does not need.
    import apprise  # noqa: PLC0415

    _keep_out_of_the_log("apprise")
    _keep_out_of_the_log("urllib3")
    # Only at this level does Apprise report why a connection has failed.
    logging.getLogger("apprise").setLevel(logging.DEBUG)
    asset = apprise.AppriseAsset(
        app_id="noderotation",
        app_desc="noderotation",
        app_url="",
        # By default, the messages would load Apprise's logo from the internet.
        image_url_mask="",
        image_url_logo="",
        # Otherwise Apprise uses a thread pool, which takes no work while the process exits. Each connection
        # still has its timeouts.
        async_mode=False,
        service_timeout=0,
    )
    client = apprise.Apprise(asset=asset)
    where = f"line {receiver.line} of the file"
    if not client.add(receiver.url):
        raise ReceiverError(
            f"The URL in {where} is not valid for Apprise. Write a URL such as jsons://HOST/PATH, or"
            " paste the URL of a Slack webhook."
        )
    if message is None:
        return
    result = client.notify(
        message.body,
        message.title,
        apprise.NotifyType.WARNING if message.is_warning else apprise.NotifyType.INFO,
        body_format=apprise.NotifyFormat.TEXT,
        log_level=logging.DEBUG,
    )
    if result:
        return
    # Other debug lines repeat the message, which can quote any error of a Pod.
    failures = (
        entry.message
        for entry in result.logs()
        if entry.level != "DEBUG" or entry.message.startswith("Socket Exception")
    )
    raise _error_of(where, " ".join(failures))


def _error_of(where: str, failures: str) -> ReceiverError:
    """Return the error for a failed message, from what Apprise has logged about it."""
    if tls := _TLS_ERROR.search(failures):
        problem = _CERTIFICATE_PROBLEM.search(failures)
        cause = tls[1] if problem is None else f"{tls[1]}: {problem[0]}"
        kind = PassingError if problem is None else ReceiverError
        return kind(
            f"The TLS connection to the receiver in {where} has failed ({cause}). Check the URL's scheme"
            " and port, and the receiver's certificate."
        )
    if status := _HTTP_STATUS.search(failures):
        kind = PassingError if status[1].startswith(_PASSING_STATUSES) else ReceiverError
        return kind(f"The receiver in {where} responded with HTTP status {status[1]}.")
    return PassingError(
        f"The receiver in {where} cannot be reached, or has refused the message. Check the URL and the"
        " NetworkPolicies."
    )


def _keep_out_of_the_log(library: str) -> None:
    logger = logging.getLogger(library)
    logger.propagate = False
    # Without any handler, Python would print the records.
    logger.handlers = logger.handlers or [logging.NullHandler()]
