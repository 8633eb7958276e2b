"""A server for tests.support.servers.plain: the real process and application, around a hook that sleeps.

The body says for how many seconds (``{"sleep": 1.5}``), or until which gate is open (``{"gate":
"/path"}``); the answer says how many were left of the request's time when the hook began, and how
long the body was. ``{"afterwards": [...]}`` queues background jobs.
"""

import json
import os
import time
from functools import partial
from pathlib import Path

from flask import request

from hooks import names
from hooks.app.routes import BACKGROUND_RUNNER_KEY, WsgiApp, create_app
from hooks.server.process import run
from hooks.settings import read_settings
from hooks.telemetry.log import configure
from hooks.telemetry.metrics import Metrics
from tests.support.servers.times import Gate, stretch

SETTINGS = read_settings(os.environ)


def run_job(job: dict[str, str]) -> None:
    if "gate" in job:
        Gate(Path(job["gate"])).pass_through()
    if "raise" in job:
        raise {"ValueError": ValueError, "SystemExit": SystemExit}[job["raise"]]("on purpose")
    if "append" in job:
        with Path(job["file"]).open("a", encoding="ascii") as file:
            file.write(job["append"])


def hook(body: bytes, *, deadline: float, request_id: str) -> bytes:
    left = deadline - time.monotonic()
    asked = json.loads(body)
    time.sleep(asked.get("sleep", 0))
    if "gate" in asked:
        Gate(Path(asked["gate"])).pass_through()
    for job in asked.get("afterwards", ()):
        request.environ[BACKGROUND_RUNNER_KEY](partial(run_job, job))
    answer = {"left": left, "length": len(body), "request_id": request_id, "pid": os.getpid()}
    return json.dumps(answer).encode()


def load() -> WsgiApp:
    return create_app(SETTINGS, {names.SYNC_NODEPOOL: hook}, lambda: None, Metrics())


if __name__ == "__main__":
    stretch()
    configure(SETTINGS.log_level)
    run(SETTINGS, load, None)
