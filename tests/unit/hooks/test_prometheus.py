"""What a faulty Prometheus or proxy does to a query. ``tests/real/rules/test_holds.py`` has the real one."""

import gzip
import json
import ssl
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest
import trustme
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.prometheus import MAX_RESPONSE_BYTES, MAX_RESULT_LENGTH, Prometheus
from hooks.protocol.query_response import parse_query_response
from hooks.rotation.model.holds import HoldQuery, QueryResult
from tests.support.loopback import Loopback

QUERY = HoldQuery("down", 'up{job="a&b"} == 0')
SECRET = "s3cr3t-value"  # noqa: S105


def success(*series: dict[str, str], **more: object) -> bytes:
    result = [{"metric": labels, "value": [1, "1"]} for labels in series]
    data = {"resultType": "vector", "result": result}
    return json.dumps({"status": "success", "data": data, **more}).encode()


def result_of(
    server: Loopback, credentials: Path | None = None, seconds: float = 60
) -> QueryResult:
    with server:
        return Prometheus(f"{server.url}/prefix", credentials).run([QUERY], seconds)[0]


def test_only_an_empty_result_lets_rotations_continue() -> None:
    server = Loopback(success())
    assert result_of(server) == QueryResult()
    url = urlsplit(server.received[0].path)
    assert (url.path, parse_qs(url.query)["query"]) == ("/prefix/api/v1/query", [QUERY.query])


def test_the_first_series_does_not_depend_on_the_order() -> None:
    series = [{"__name__": "up", "zone": "b", "job": 'say "hi"'}, {"__name__": "up", "zone": "c"}]
    results = {result_of(Loopback(success(*order))) for order in (series, series[::-1])}
    assert results == {QueryResult('up{job="say \\"hi\\"", zone="b"}')}


def test_a_series_is_one_short_line_of_text() -> None:
    series = result_of(Loopback(success({"a\x1b[2J\n": "\u202e" + "x" * 5000}))).series
    assert series.isprintable()
    assert len(series) == MAX_RESULT_LENGTH


@pytest.mark.parametrize(
    ("status", "body", "cause"),
    [
        (200, b"", "HTTP status 200"),
        (200, b'{"status": "success"}', "is not a query result"),
        (200, b'{"status":"success","data":{"resultType":"vector","result":null}}', "is not a"),
        (200, b'{"status":"success","data":{"resultType":"vector","result":[1]}}', "is not a"),
        (200, b"[" * 100_000, "is not a query result"),
        (200, success(warnings=["store zone-b is down"]), "incomplete. Prometheus reports: store"),
        (200, b" " * (MAX_RESPONSE_BYTES + 1), "larger than 1 MiB"),
        (401, b"no", "Check the credentials"),
        (503, success(), "HTTP status 503"),
    ],
    ids=range(9),
)
def test_anything_else_is_an_error(status: int, body: bytes, cause: str) -> None:
    assert cause in result_of(Loopback(body, status)).error


def test_a_partial_result_of_victoriametrics_holds() -> None:
    assert "isPartial is true" in result_of(Loopback(success(isPartial=True))).error
    assert result_of(Loopback(success(isPartial=False))) == QueryResult()
    assert result_of(Loopback(success({"zone": "b"}, isPartial=True))).series == '{zone="b"}'


def test_a_comment_on_the_query_is_no_error() -> None:
    body = success(warnings=["PromQL info: metric might not be a counter"])
    assert result_of(Loopback(body)) == QueryResult()


def test_a_compressed_response_has_the_same_limit() -> None:
    body = gzip.compress(success() + b" " * 2 * MAX_RESPONSE_BYTES)
    assert result_of(Loopback(body, headers={"Content-Encoding": "gzip"})).error


def test_a_redirect_is_not_followed() -> None:
    with Loopback(success()) as other:
        assert "302" in result_of(Loopback(b"", 302, headers={"Location": other.url})).error
        assert other.received == []


def test_a_server_that_hangs_or_is_down_is_named_without_its_address() -> None:
    server = Loopback(hangs=True)
    assert result_of(server, seconds=0.2).error == "Prometheus did not respond within 0.2s"
    (down,) = Prometheus(server.url).run([QUERY], 60)
    assert down.error == "Prometheus cannot be reached (Connection refused)"


def test_without_an_address_the_error_names_the_setting() -> None:
    assert "NODEROTATION_PROMETHEUS_URL" in Prometheus("").run([QUERY])[0].error


@pytest.mark.parametrize(
    ("files", "header"),
    [
        ({"token": f"{SECRET}\r\n", "username": "unused"}, f"Bearer {SECRET}"),
        ({"username": "me", "password": SECRET}, "Basic bWU6czNjcjN0LXZhbHVl"),
    ],
)
def test_credentials_are_sent_and_never_shown(
    tmp_path: Path, files: dict[str, str], header: str
) -> None:
    for name, text in (files | {"tenant": "shop"}).items():
        (tmp_path / name).write_text(text)

    def echo() -> bytes:
        error = f"{header} {SECRET} {server.url}/prefix {server.address}"
        return json.dumps({"status": "error", "error": error}).encode()

    server = Loopback(echo, 403)
    error = result_of(server, tmp_path).error
    assert error == f"Prometheus reports: {header.split(maxsplit=1)[0]}" + " [hidden]" * 4
    headers = server.received[0].headers
    assert (headers["Authorization"], headers["X-Scope-OrgID"]) == (header, "shop")


@pytest.mark.parametrize(
    "content", [f"{SECRET}\nX-Other: 1".encode(), b"\xff\xfe" + SECRET.encode()]
)
def test_an_unusable_token_is_not_quoted(tmp_path: Path, content: bytes) -> None:
    (tmp_path / "token").write_bytes(content)
    error = result_of(Loopback(success()), tmp_path).error
    assert error.startswith("the credentials' file token")
    assert SECRET not in error


def test_the_certificate_is_verified(tmp_path: Path) -> None:
    ca, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    ca.issue_cert("127.0.0.1").configure_cert(context)
    assert "CERTIFICATE_VERIFY_FAILED" in result_of(Loopback(success(), tls=context)).error
    (tmp_path / "ca.crt").write_text("no certificate")
    assert "ca.crt" in result_of(Loopback(success(), tls=context), tmp_path).error
    ca.cert_pem.write_to_path(tmp_path / "ca.crt")
    assert result_of(Loopback(success(), tls=context), tmp_path) == QueryResult()


@settings(derandomize=True, max_examples=200, deadline=None)
@given(st.integers(0, 90), st.integers(0, 6), st.binary(max_size=6))
def test_no_damage_makes_a_series_look_like_an_empty_result(at: int, cut: int, junk: bytes) -> None:
    body = success({"zone": "b"})
    assert parse_query_response(200, body[:at] + junk + body[at + cut :]) != QueryResult()
