"""No URL in a Pod's message keeps its user or its query."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hooks.protocol.core import parse_pod
from hooks.protocol.pod_events import parse_pod_events
from hooks.protocol.quotes import without_credentials


@pytest.mark.parametrize(
    ("message", "quoted"),
    [
        (
            'Get "https://s3.example.com/a?X-Amz-Signature=S&b=c": EOF',
            'Get "https://s3.example.com/a": EOF',
        ),
        (
            r"Get \"https://example.com/a?sig=S\u0026b=S\": EOF",
            r"Get \"https://example.com/a\": EOF",
        ),
        (
            "request to https://example.com/a?sig=S: 403 Forbidden",
            "request to https://example.com/a: 403 Forbidden",
        ),
        (
            "postgres://me:p?a/ss@db/a and https://db:443/a@1",
            "postgres://db/a and https://db:443/a@1",
        ),
        ("s3://me:p@ss@bucket/a#S, then http://[::1]:80?S", "s3://bucket/a, then http://[::1]:80"),
        ("https://a.example.com/?next=https://me:S@b.example.com/?S", "https://a.example.com/"),
        (
            "https://example.com/app@sha256:1 and me@example.com?",
            "https://example.com/app@sha256:1 and me@example.com?",
        ),
    ],
)
def test_the_rest_of_the_message_stays(message: str, quoted: str) -> None:
    assert without_credentials(message) == quoted


@given(st.text("ab:/@?#&=%'<>(),;\\"), st.text("ab:@%'!$"))
def test_no_character_lets_a_part_of_a_credential_through(query: str, password: str) -> None:
    message = f"pull https://me:{password}SECRET@example.com/layer?{query}SECRET failed"
    assert without_credentials(message) == "pull https://example.com/layer failed"


def test_no_message_of_a_pod_or_of_its_events_keeps_a_signature() -> None:
    text = "https://me:SECRET@example.com/layer?signature=SECRET"
    container = {"name": "pause", "state": {"waiting": {"reason": "ErrImagePull", "message": text}}}
    status = {
        "message": text,
        "conditions": [{"type": "Ready", "status": "False", "message": text}],
        "containerStatuses": [container],
        "initContainerStatuses": [container],
    }
    parsed = [
        parse_pod(
            {"metadata": {"name": "noderotation-prepull-a"}, "status": status | {"phase": phase}}
        )
        for phase in ("Pending", "Failed")
    ]
    for each in map(repr, (*parsed, parse_pod_events([{"note": text}]))):
        assert "https://example.com/layer" in each
        assert "SECRET" not in each
