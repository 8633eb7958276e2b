"""The demo reaches its webhook. A failed call would go unnoticed, because it allows the eviction."""

import json
from datetime import UTC, datetime
from pathlib import Path

from hooks.cluster import transport
from hooks.wiring import build_eviction_app
from noderotation.simulator.in_process import (
    WEBHOOK_PATH,
    DirectTransport,
    connect_to,
    webhook_settings,
)
from tests.support.objects.singleton import review


def test_the_webhook_answers_a_direct_call(tmp_path: Path) -> None:
    api = connect_to(lambda _: transport.Response(404, {}, b'{"kind": "Status", "code": 404}'))
    app = build_eviction_app(webhook_settings(tmp_path, {}), api, lambda: datetime.now(UTC))
    asked = review()
    reply = DirectTransport(app, f"https://webhook{WEBHOOK_PATH}", 1, "").post(
        json.dumps(asked).encode()
    )
    assert reply.status == 200
    assert json.loads(reply.body)["response"]["uid"] == asked["request"]["uid"]
