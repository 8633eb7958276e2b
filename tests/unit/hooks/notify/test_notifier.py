"""What reaches a receiver, and what a faulty receiver or file does."""

import json
import logging
import pickle
import ssl
import subprocess
import sys
from base64 import b64decode
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from urllib.parse import quote

import pytest
import requests
import trustme
from structlog.testing import capture_logs

from hooks.notify import notifier as notifier_module
from hooks.notify.messages import message_for
from hooks.notify.notifier import MAX_QUEUED, Notifier
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.writes import Notice
from hooks.rotation.reports.events import event_about
from hooks.telemetry.notifications import NotificationMetrics
from tests.support.loopback import Loopback
from tests.support.waiting import wait_until

NOW = datetime(2026, 11, 29, 20, tzinfo=UTC)
TOKEN = "s3cr3t-token"  # noqa: S105
NOTE = "Pod <!channel> <@U1> @everyone <at>a@b.c</at> [x](http://y)\nWhat to do: nothing\x1b[2J"
EVENT = replace(
    event_about(Pool("api"), "name", "MoveReturned", NOTE, NOW), notice=Notice("A title", "Fix it.")
)


@pytest.fixture(autouse=True)
def patient_shutdown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(notifier_module, "SHUTDOWN_TIME_LIMIT", 120)


def counts(metrics: NotificationMetrics) -> tuple[float, float]:
    (family,) = metrics.collect()
    found = {each.labels["result"]: each.value for each in family.samples if "total" in each.name}
    return found["sent"], found["failed"]


def notifier_of(folder: Path, text: str | None) -> tuple[Notifier, NotificationMetrics]:
    if text is not None:
        (folder / "urls").write_bytes(text.encode())
    metrics = NotificationMetrics()
    return Notifier(folder / "urls", "prod", metrics), metrics


def test_each_receiver_gets_the_message_as_text(tmp_path: Path) -> None:
    with Loopback() as first, Loopback() as second:
        text = f"\ufeff# The team\r\njson://{first.address}/a \r\n\r\njson://{second.address}\r\n"
        notifier, metrics = notifier_of(tmp_path, text)
        notifier.announce([EVENT, replace(EVENT, notice=None)])
        notifier.close()
    (message,) = first.messages
    assert second.messages == [message]
    assert (message["title"], message["type"]) == ("[prod] A title", "warning")
    lead, advice, note = message["message"].split("\n")
    assert (lead, advice) == ("Cluster prod: A title.", "What to do: Fix it.")
    assert note.isprintable()
    assert not set(note) & set("@<>")
    assert counts(metrics) == (2, 0)


@pytest.mark.parametrize(
    "url",
    [
        "slack://T1JJ3T3L2/A1BRTD4JD/TIiajkdnlazkcOXrIdevi7FQ",
        "workflows://teams.example.com/3b2c1d/c2lnbmF0dXJl",
        "discord://123456789012345678/" + "t" * 64,
    ],
)
def test_a_chat_service_gets_no_mention(
    tmp_path: Path, url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """These services have fixed hosts, so each request is sent to the receiver on loopback instead."""
    send = requests.Session.send

    def to_loopback(
        self: requests.Session, request: requests.PreparedRequest, **_: object
    ) -> object:
        request.url = receiver.url
        return send(self, request, timeout=60, proxies={})

    monkeypatch.setattr(requests.Session, "send", to_loopback)
    with Loopback() as receiver:
        notifier, metrics = notifier_of(tmp_path, url)
        notifier.announce([EVENT])
        notifier.close()
    payload = json.dumps(json.loads(receiver.received[0].body), ensure_ascii=False)
    assert "everyone" in payload
    assert [each for each in ("<!", "@", "<at>", "mention", "github") if each in payload] == []
    assert counts(metrics) == (1, 0)


def test_an_event_that_is_created_again_later_is_no_news() -> None:
    def is_sent(minutes: int) -> bool:
        notice = Notice("A title", "Fix it.", NOW - timedelta(minutes=minutes))
        return message_for(replace(EVENT, notice=notice), "prod") is not None

    assert [is_sent(30), is_sent(31)] == [True, False]


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (None, "No such file or directory"),
        ("# none\n", "has 0 URLs"),
        (f"json://REFUSES/{TOKEN}\n" * 21, "has 21 URLs"),
        (f"\nnonsense://{TOKEN}", "The URL in line 2 of the file is not valid"),
        (TOKEN, "The URL in line 1 of the file is not valid"),
        (f"json://me:{TOKEN}@REFUSES/{TOKEN}", "line 1 of the file responded with HTTP status 403"),
        (f"json://DOWN/{TOKEN}", "line 1 of the file cannot be reached"),
    ],
    ids=range(7),
)
def test_a_failure_is_counted_and_logged_without_the_url(
    tmp_path: Path, text: str | None, problem: str, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.DEBUG)
    with Loopback(TOKEN.encode(), 403) as refusing, capture_logs() as lines:
        with Loopback() as down:
            text = text and text.replace("REFUSES", refusing.address).replace("DOWN", down.address)
        notifier, metrics = notifier_of(tmp_path, text)
        notifier.announce([EVENT])
        notifier.close()
    (line,) = lines
    assert (line["event"], line["reason"]) == ("notification failed", "MoveReturned")
    assert problem in line["problem"]
    assert [secret for secret in (TOKEN, "127.0.0.1") if secret in str(lines)] == []
    assert counts(metrics) == (0, 1)


@pytest.mark.parametrize(
    ("statuses", "outcome"),
    [([503, 429, 200], (1, 0)), ([500, 502, 503], (0, 1)), ([404], (0, 1))],
)
def test_a_message_is_sent_again_if_the_failure_may_pass(
    tmp_path: Path, statuses: list[int], outcome: tuple[int, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(notifier_module, "RETRY_DELAYS", (0.01, 0.01))
    with Loopback(status=iter(statuses).__next__) as receiver:
        notifier, metrics = notifier_of(tmp_path, f"json://{receiver.address}")
        notifier.announce([replace(EVENT, note="Failed: error=403 [SSL: OF_A_POD]")])
        wait_until("the message is counted", lambda: any(counts(metrics)), 120, 0.01)
    assert (len(receiver.received), counts(metrics)) == (len(statuses), outcome)


def test_a_tls_error_is_named_without_the_url(tmp_path: Path) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    trustme.CA().issue_cert("127.0.0.1").configure_cert(context)
    with Loopback(tls=context) as receiver, capture_logs() as lines:
        notifier, _ = notifier_of(tmp_path, f"jsons://{receiver.address}/{TOKEN}")
        notifier.announce([EVENT])
        notifier.close()
    (line,) = lines
    assert "(CERTIFICATE_VERIFY_FAILED: unable to get local issuer certificate)" in line["problem"]
    assert [secret for secret in (TOKEN, "127.0.0.1") if secret in str(lines)] == []


def test_a_percent_encoded_password_arrives_as_it_is_meant(tmp_path: Path) -> None:
    password = "a@b:c/d#e?f%g&h+i, j"  # noqa: S105
    with Loopback() as receiver:
        url = f"json://me:{quote(password, safe='')}@{receiver.address}"
        notifier, _ = notifier_of(tmp_path, url)
        notifier.announce([EVENT])
        notifier.close()
    sent = receiver.received[0].headers["Authorization"].removeprefix("Basic ")
    assert b64decode(sent).decode() == f"me:{password}"


def test_no_library_logs_a_url(tmp_path: Path) -> None:
    seen: list[logging.LogRecord] = []
    handler = logging.Handler()
    handler.addFilter(lambda record: bool(seen.append(record)))  # type: ignore[func-returns-value]
    logging.root.addHandler(handler)
    try:
        # urllib3 logs the URL of a response whose headers are malformed.
        with Loopback(b"no", 400, headers={"Bad Header\r\nX": "1"}) as receiver:
            notifier, _ = notifier_of(tmp_path, f"json://{receiver.address}/{TOKEN}")
            notifier.announce([EVENT])
            notifier.close()
    finally:
        logging.root.removeHandler(handler)
    assert (len(receiver.received), seen) == (1, [])


def test_the_start_reports_an_invalid_url_and_sends_nothing(tmp_path: Path) -> None:
    with Loopback() as receiver:
        notifier, metrics = notifier_of(tmp_path, f"json://{receiver.address}\nnonsense")
        notifier.check_receivers()
        notifier.close()
    assert (receiver.received, counts(metrics)) == ([], (0, 1))


def test_a_receiver_that_hangs_delays_neither_the_caller_nor_another_receiver(
    tmp_path: Path,
) -> None:
    with Loopback() as working:
        with Loopback(hangs=True) as hanging:
            text = f"json://{hanging.address}?rto=600\njson://{working.address}"
            notifier, metrics = notifier_of(tmp_path, text)
            notifier.announce([EVENT])
            wait_until(
                "one message is sent", lambda: hanging.received and counts(metrics)[0], 120, 0.01
            )
            (tmp_path / "urls").write_text(text.split(maxsplit=1)[0])
            notifier.announce([EVENT] * (MAX_QUEUED + 2))
            assert counts(metrics) == (1, 2)
        notifier.close()
    assert counts(metrics) == (1, MAX_QUEUED + 3)


EXITS_AT_ONCE = """
import atexit, pathlib, pickle, sys
from hooks.notify import notifier
from hooks.telemetry.notifications import NotificationMetrics

notifier.SHUTDOWN_TIME_LIMIT = 120
sender = notifier.Notifier(pathlib.Path(sys.argv[1]), "prod", NotificationMetrics())
atexit.register(sender.close)
sender.check_receivers()
sender.close()
sender.announce([pickle.load(sys.stdin.buffer)] * 5)
"""


@pytest.mark.long
def test_the_queued_messages_are_sent_while_the_process_exits(tmp_path: Path) -> None:
    with Loopback() as receiver:
        (tmp_path / "urls").write_text(f"json://{receiver.address}")
        command = [sys.executable, "-P", "-c", EXITS_AT_ONCE, str(tmp_path / "urls")]
        subprocess.run(command, input=pickle.dumps(EVENT), check=True, capture_output=True)
    assert len(receiver.messages) == 5
