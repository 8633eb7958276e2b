"""Parses the text of a server setting.

A parser raises ValueError with a message that is printed after the name of the variable.
"""

import json
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from typing import Final

from hooks import names
from hooks.rotation.model.durations import parse_flag_duration
from hooks.rotation.model.quantity import parse_quantity

PREFIX: Final = "NODEROTATION_"
WRITE_DEADLINE_MARGIN: Final = timedelta(seconds=2)
"""The period before the hook timeout in which a sync sends no more writes to the API server.

A write sent in this period might take effect after the next sync has started.
"""
MAX_BODY_LIMIT: Final = 2**31 - 1
LOG_LEVELS: Final = ("debug", "info", "warning", "error")
METRICS_PORT: Final = 8080
"""The default port of the eviction server's metrics and health endpoints."""

DNS_LABEL: Final = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")
IMAGE: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._:/@-]*")
_ANNOTATION_KEY: Final = re.compile(
    r"([a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?"
)
OPTIONAL_KEY: Final = re.compile(f"({_ANNOTATION_KEY.pattern})?")
_LABEL_VALUE: Final = re.compile(r"([A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)?")
_RESERVED_DOMAINS: Final = ("noderotation.io", "karpenter.sh", "metacontroller.k8s.io")
"""The domains of the labels and annotations that control how a placeholder Pod is treated."""
_MAX_ANNOTATION_BYTES: Final = 64 * 1024
"""A Pod may have 256 KiB of annotations, and Metacontroller copies the whole manifest into one of them."""
_MAX_CLUSTER_NAME: Final = 100
_HTTP_URL: Final = re.compile(
    r"https?://(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+)(:[0-9]{1,5})?(/[A-Za-z0-9._~%:/-]*)?"
)
_HOST_AND_PORT: Final = re.compile(
    r"(?P<host>\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9.-]*):(?P<port>[0-9]{1,5})"
)


def parse_path(text: str) -> Path | None:
    """Return the path, or None for an empty text."""
    return Path(text) if text else None


def matching(pattern: re.Pattern[str], meaning: str) -> Callable[[str], str]:
    """Return a parser for a text that matches the pattern."""

    def parse(text: str) -> str:
        if not pattern.fullmatch(text):
            raise ValueError(f"must be {meaning}")
        return text

    return parse


def count(most: int) -> Callable[[str], int]:
    """Return a parser for a whole number from 1 to ``most``."""

    def parse(text: str) -> int:
        if not re.fullmatch("[0-9]{1,9}", text) or not 1 <= int(text) <= most:
            raise ValueError(f"must be a whole number from 1 to {most}")
        return int(text)

    return parse


def duration(least: str, most: str) -> Callable[[str], timedelta]:
    """Return a parser for a duration from ``least`` to ``most``."""

    def parse(text: str) -> timedelta:
        with suppress(ValueError):
            span = parse_flag_duration(text)
            if parse_flag_duration(least) <= span <= parse_flag_duration(most):
                return span
        raise ValueError(f"must be a duration from {least} to {most}")

    return parse


def parse_bind(text: str) -> tuple[str, ...]:
    """Parse the hook server's only address."""
    _check_address(text)
    return (text,)


def parse_eviction_bind(text: str) -> tuple[str, ...]:
    """Parse text such as ``:8443,:8080`` into the eviction webhook's address and the metrics address.

    The metrics address defaults to the webhook's host with the port :data:`METRICS_PORT`. Raise ValueError
    if an address is invalid or both addresses have the same port.
    """
    webhook, _, plain = text.partition(",")
    _check_address(webhook)
    host, _, port = webhook.rpartition(":")
    plain = plain or f"{host}:{METRICS_PORT}"
    _check_address(plain)
    if int(plain.rpartition(":")[2]) == int(port):
        raise ValueError(
            f"must give the webhook a different port from the metrics and health address ({plain})"
        )
    return webhook, plain


def _check_address(text: str) -> None:
    match = _HOST_AND_PORT.fullmatch(text)
    if match is None or not 0 < int(match["port"]) < 2**16:
        raise ValueError('must be an address and a port, like ":8080" or "[::]:8080"')


def parse_port(text: str) -> int | None:
    """Parse the number of a port, or return None for an empty text."""
    return count(2**16 - 1)(text) if text else None


def parse_body_limit(text: str) -> int:
    """Parse a size such as ``64Mi`` into bytes."""
    try:
        size = parse_quantity(text)
    except ValueError:
        raise ValueError("must be a size, like 64Mi") from None
    if size.denominator != 1 or not 1 <= size <= MAX_BODY_LIMIT:
        raise ValueError(f"must be a whole number of bytes from 1 to {MAX_BODY_LIMIT}")
    return int(size)


def parse_log_level(text: str) -> str:
    """Return the level in lower case."""
    if text.lower() not in LOG_LEVELS:
        raise ValueError(f"must be one of {', '.join(LOG_LEVELS)}")
    return text.lower()


def parse_placeholder_labels(text: str) -> Mapping[str, str]:
    """Parse labels that do not replace any of our own."""
    labels = _parse_metadata(text)
    for key, value in labels.items():
        if key in names.PLACEHOLDER_LABELS:
            raise ValueError(f"must leave out the label {key!r}, which noderotation sets itself")
        if not _LABEL_VALUE.fullmatch(value):
            raise ValueError(
                f"must give the label {key!r} a value of at most 63 letters, digits, '-', '_' and '.' "
                "that begins and ends with a letter or digit"
            )
    return labels


def parse_placeholder_annotations(text: str) -> Mapping[str, str]:
    """Parse annotations that fit into a Pod."""
    annotations = _parse_metadata(text)
    if len(json.dumps(dict(annotations))) > _MAX_ANNOTATION_BYTES:
        raise ValueError(f"must be at most {_MAX_ANNOTATION_BYTES} bytes long")
    return annotations


def _parse_metadata(text: str) -> Mapping[str, str]:
    """Parse labels or annotations, and raise ValueError if a key is invalid, reserved or repeated."""
    found: dict[str, str] = {}
    for key, value in _split_pairs(text.strip()):
        domain = key.rpartition("/")[0]
        valid_domain = not domain or all(map(DNS_LABEL.fullmatch, domain.split(".")))
        if not _ANNOTATION_KEY.fullmatch(key) or not valid_domain:
            raise ValueError(
                f"must have a key like team or example.com/team in place of {key[:80]!r}"
            )
        if any(f".{domain}".endswith(f".{reserved}") for reserved in _RESERVED_DOMAINS):
            raise ValueError(f"must leave out the key {key!r}, because {domain}/ is reserved")
        if key in found:
            raise ValueError(f"must have the key {key!r} only once")
        if not isinstance(value, str):
            # Not a TypeError: only a ValueError is reported to the user as a bad setting.
            raise ValueError(f"must have a string in double quotes as the value of {key!r}")  # noqa: TRY004
        found[key] = value
    return frozendict(found)


def _split_pairs(text: str) -> list[tuple[str, object]]:
    """Return the keys and values in a JSON object, or in text such as ``team=platform,tier=system``."""
    problem = (
        'must be pairs like team=platform,tier=system or a JSON object like {"team": "platform"}'
    )
    if text.startswith("{"):
        try:
            return list(json.loads(text, object_pairs_hook=list))
        except ValueError, RecursionError:
            raise ValueError(problem) from None
    parts = [part.partition("=") for part in text.split(",")] if text else []
    if not all(equals for _, equals, _ in parts):
        raise ValueError(problem)
    return [(key.strip(), value.strip()) for key, _, value in parts]


def parse_prometheus_url(text: str) -> str:
    """Return the address without a trailing slash. The message of a ValueError does not quote it."""
    if "@" in text:
        raise ValueError(
            f"must not contain credentials. Put them into the files of {PREFIX}PROMETHEUS_CREDENTIALS_DIR"
        )
    if text and not _HTTP_URL.fullmatch(text):
        raise ValueError(
            "must be an http or https address without parameters, like http://prometheus.monitoring.svc:9090"
        )
    return text.rstrip("/")


def parse_urls_file(text: str) -> Path | None:
    """Parse a path, and refuse a URL in its place."""
    if "://" in text:
        raise ValueError("must be the path of a file with one URL on each line, and not a URL")
    return parse_path(text)


def parse_cluster_name(text: str) -> str:
    """Return the name without surrounding spaces."""
    if len(text) > _MAX_CLUSTER_NAME or not text.isprintable():
        raise ValueError(f"must be one line of at most {_MAX_CLUSTER_NAME} characters")
    return text.strip()


def parse_switch(text: str) -> bool:
    """Parse ``true`` or ``false``."""
    if text not in {"true", "false"}:
        raise ValueError("must be true or false")
    return text == "true"
