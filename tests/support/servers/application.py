"""An application around one hook that does what a test says."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Any

from flask.testing import FlaskClient

from hooks import names
from hooks.telemetry.metrics import Metrics

NOW = 1000.0
LIMIT = 64
NOTHING: Mapping[str, object] = MappingProxyType({})
HEADERS = {"Authorization": "Bearer s3cret", "Content-Type": "application/json"}


@dataclass
class Hook:
    """A handler that remembers what it was called with, and does what it is told."""

    error: Exception | None = None
    calls: list[tuple[bytes, float]] = field(default_factory=list)
    jobs: list[Callable[[], None]] = field(default_factory=list)

    def __call__(
        self,
        body: bytes,
        *,
        deadline: float,
        request_id: str,
        afterwards: Callable[[Callable[[], None]], None] | None = None,
    ) -> bytes:
        assert len(request_id) == 32
        for job in self.jobs:
            assert afterwards is not None
            afterwards(job)
        self.calls.append((body, deadline))
        if self.error is not None:
            raise self.error
        return b'{"attachments":[]}'


REVIEW = f"{names.ADMISSION_EVICTION}/s3cret"
TLS: Mapping[str, object] = MappingProxyType({"wsgi.url_scheme": "https"})


@dataclass
class World:
    hook: Hook
    client: FlaskClient
    token: Path
    metrics: Metrics
    reason: str | None = None
    now: float = NOW

    def post(
        self,
        body: bytes = b"{}",
        headers: Mapping[str, str] = HEADERS,
        path: str = names.SYNC_NODEPOOL,
        environ: Mapping[str, object] = NOTHING,
    ) -> tuple[int, Any]:
        answer = self.client.post(path, data=body, headers=headers, environ_overrides=environ)
        return answer.status_code, answer.json


def error(code: str, name: str, message: str) -> dict[str, Any]:
    return {"error": {"code": code, "field": name, "message": message}}


def headers(**changes: str | None) -> dict[str, str]:
    changed = HEADERS | {name.replace("_", "-"): text for name, text in changes.items()}
    return {name: text for name, text in changed.items() if text is not None}
