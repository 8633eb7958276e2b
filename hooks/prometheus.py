"""Runs the queries of ``safety.holdWhile``. No result contains the address or the credentials.

Every failure is a result too, because a NodePool whose query fails is put on hold.
"""

import re
import ssl
import time
from base64 import b64encode
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from threading import Thread
from typing import Final
from urllib.parse import urlencode, urlsplit

import urllib3
from urllib3 import exceptions

from hooks.cluster.transport import Request, TooLargeError, TooSlowError, send_request
from hooks.protocol.query_response import parse_query_response
from hooks.rotation.model.holds import HoldQuery, QueryResult

QUERY_TIMEOUT: Final = 3.0
"""The most seconds that the queries of one policy may take. They run at the same time."""
MAX_RESPONSE_BYTES: Final = 2**20
MAX_RESULT_LENGTH: Final = 220
"""The most characters of a series or an error. The history stores 300 characters of a hold's message."""
NOT_CONFIGURED: Final = (
    "the hook server has no address of Prometheus. Set NODEROTATION_PROMETHEUS_URL, or prometheus.url in the"
    " Helm release"
)
TOO_LARGE: Final = (
    f"the response is larger than {MAX_RESPONSE_BYTES // 2**20} MiB. Make the query return fewer series, for"
    " example with topk(1, ...)"
)
_HEADER_VALUE: Final = re.compile(r"[ -~]*")
_MIN_SECRET_LENGTH: Final = 6
"""Hiding a shorter text would garble ordinary words."""


class _CredentialsError(Exception):
    """A file in the directory of the credentials cannot be used. The message does not quote the file."""


@dataclass(frozen=True, slots=True)
class Prometheus:
    """A client for the Prometheus at ``url``, which is empty if none is configured.

    The directory ``credentials`` may have the files ``token``, ``username``, ``password``, ``tenant`` and
    ``ca.crt``. They are read for each query, so that a changed Secret needs no restart.
    """

    url: str
    credentials: Path | None = None

    def run(
        self, queries: Sequence[HoldQuery], seconds: float = QUERY_TIMEOUT
    ) -> list[QueryResult]:
        """Return the result of each query, after at most ``seconds``."""
        if not self.url:
            return [QueryResult(error=NOT_CONFIGURED)] * len(queries)
        deadline = time.monotonic() + seconds
        results = [_unanswered(_too_slow(seconds))] * len(queries)

        def run_one(index: int) -> None:
            results[index] = self._query(queries[index].query, seconds)

        # No socket timeout covers the lookup of a name, so only a thread can keep to the deadline.
        threads = [Thread(target=run_one, args=[n], daemon=True) for n in range(len(queries))]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(max(deadline - time.monotonic(), 0))
        return list(results)

    def _query(self, query: str, seconds: float) -> QueryResult:
        try:
            headers = self._headers()
            secrets = [*headers.get("Authorization", "").split()[1:], self._read("password")]
            request = Request("GET", self.url + query_path(query, seconds), headers)
            with urllib3.PoolManager(ca_cert_data=self._read("ca.crt") or None) as http:
                response = send_request(http, request, seconds, max_bytes=MAX_RESPONSE_BYTES)
        except _CredentialsError as error:
            return _unanswered(str(error))
        except TooLargeError:
            return QueryResult(error=TOO_LARGE)
        except (exceptions.HTTPError, OSError, ValueError, TypeError) as error:
            return _unanswered(_describe_failure(error, seconds))
        result = parse_query_response(response.status, response.body)
        # A label may name the host, as `instance` does, so the host is hidden only in an error.
        host = urlsplit(self.url).netloc if result.error else ""
        return presentable(result, [self.url, host, *secrets])

    def _headers(self) -> dict[str, str]:
        headers = {"Accept": "application/json", "User-Agent": "noderotation"}
        if token := self._read_header("token"):
            headers["Authorization"] = f"Bearer {token}"
        elif username := self._read("username"):
            pair = f"{username}:{self._read('password')}"
            headers["Authorization"] = f"Basic {b64encode(pair.encode()).decode()}"
        if tenant := self._read_header("tenant"):
            headers["X-Scope-OrgID"] = tenant
        return headers

    def _read_header(self, name: str) -> str:
        text = self._read(name)
        if not _HEADER_VALUE.fullmatch(text):
            raise _CredentialsError(f"the credentials' file {name} must be one line of ASCII text")
        return text

    def _read(self, name: str) -> str:
        if self.credentials is None:
            return ""
        try:
            return (self.credentials / name).read_text(encoding="utf-8-sig").strip()
        except FileNotFoundError:
            return ""
        except (OSError, UnicodeError) as error:
            problem = error.strerror if isinstance(error, OSError) else "not UTF-8 text"
            raise _CredentialsError(
                f"the credentials' file {name} cannot be used ({problem})"
            ) from None


def query_path(query: str, seconds: float) -> str:
    """Return the path and the parameters of an instant query."""
    # Thanos would otherwise answer with what the stores outside a failed zone know.
    parameters = {"query": query, "timeout": f"{seconds:g}", "partial_response": "false"}
    return f"/api/v1/query?{urlencode(parameters)}"


def presentable(result: QueryResult, secrets: Iterable[str] = ()) -> QueryResult:
    """Return the result as one short line of printable text, without any of the ``secrets``."""
    hidden = [secret for secret in secrets if len(secret) >= _MIN_SECRET_LENGTH]
    return result._replace(series=_clean(result.series, hidden), error=_clean(result.error, hidden))


def _clean(text: str, secrets: Sequence[str]) -> str:
    for secret in secrets:
        text = text.replace(secret, "[hidden]")
    if len(text) > MAX_RESULT_LENGTH:
        text = f"{text[: MAX_RESULT_LENGTH - 1]}…"
    return "".join(each if each.isprintable() else " " for each in text)


def _unanswered(error: str) -> QueryResult:
    return QueryResult(error=error, is_unanswered=True)


def _too_slow(seconds: float) -> str:
    return f"Prometheus did not respond within {seconds:g}s"


def _describe_failure(error: Exception, seconds: float) -> str:
    """Return why a request has failed. urllib3's own messages contain the address."""
    if isinstance(error, exceptions.NameResolutionError):
        return "the host name of Prometheus cannot be resolved"
    if isinstance(error, exceptions.NewConnectionError):
        cause = getattr(error.__cause__, "strerror", None) or "no connection"
        return f"Prometheus cannot be reached ({cause})"
    if isinstance(
        error, exceptions.ConnectTimeoutError | exceptions.ReadTimeoutError | TooSlowError
    ):
        return _too_slow(seconds)
    if isinstance(error, exceptions.SSLError | ssl.SSLError):
        cause = getattr(error.args[0], "reason", None) or "an invalid certificate"
        return f"the TLS connection has failed ({cause}). Check the address and the file ca.crt"
    return f"the request to Prometheus has failed ({type(error).__name__})"
