"""Runs the real Prometheus on loopback, with a scrape target that a test controls."""

import json
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import requests

from tests.support.loopback import Loopback

ALERT: Final = "ZoneDown"
CRITICAL_ALERTS: Final = 'ALERTS{alertstate="firing", severity="critical"}'
_RULES: Final = [
    {"alert": name, "expr": f'trouble{{kind="{name}"}} == 1', "labels": {"severity": severity}}
    for name, severity in (
        (ALERT, "critical"),
        ("NodeRotationHalted", "critical"),
        ("DiskFills", "warning"),
    )
]
_PATIENCE: Final = 120


@dataclass
class RealPrometheus:
    url: str = ""
    samples: dict[str, Callable[[], float]] = field(default_factory=dict)
    """What the scrape target exports, by series."""

    def exposition(self) -> bytes:
        return "".join(f"{name} {value()}\n" for name, value in {**self.samples}.items()).encode()

    def await_series(self, query: str, *, present: bool = True) -> None:
        deadline = time.monotonic() + _PATIENCE
        while True:
            response = requests.get(f"{self.url}/api/v1/query", {"query": query}, timeout=30)
            if response.ok and bool(response.json()["data"]["result"]) is present:
                return
            assert time.monotonic() < deadline, f"{query}: {response.text}"
            time.sleep(0.05)

    def set_alert(self, name: str = ALERT, *, firing: bool) -> None:
        """Return when Prometheus has begun or has stopped to fire the alert."""
        self.samples[f'trouble{{kind="{name}"}}'] = lambda: int(firing)
        self.await_series(f'ALERTS{{alertname="{name}"}}', present=firing)


@contextmanager
def real_prometheus() -> Iterator[RealPrometheus]:
    assert shutil.which("prometheus"), "needs prometheus (on Debian: apt-get install prometheus)"
    prometheus = RealPrometheus()
    text = {"Content-Type": "text/plain; version=0.0.4"}
    with (
        Loopback(prometheus.exposition, headers=text) as target,
        tempfile.TemporaryDirectory() as name,
    ):
        folder = Path(name)
        scrape = {"job_name": "test", "static_configs": [{"targets": [target.address]}]}
        config = {
            "global": {"scrape_interval": "500ms", "evaluation_interval": "500ms"},
            "rule_files": ["rules.yaml"],
            "scrape_configs": [scrape | {"honor_labels": True}],
        }
        (folder / "config.yaml").write_text(json.dumps(config))
        (folder / "rules.yaml").write_text(json.dumps({"groups": [{"name": "a", "rules": _RULES}]}))
        flags = (
            "config.file=config.yaml",
            "storage.tsdb.path=data",
            "web.listen-address=127.0.0.1:0",
        )
        command = ["prometheus", *(f"--{flag}" for flag in flags)]
        log = folder / "log"
        with (
            log.open("w") as output,
            subprocess.Popen(command, cwd=folder, stderr=output) as process,
        ):
            try:
                prometheus.url = _await_address(log)
                prometheus.await_series("up == 1")
                yield prometheus
            finally:
                process.kill()


def _await_address(log: Path) -> str:
    deadline = time.monotonic() + _PATIENCE
    while not (found := re.search(r'msg="Listening on".* address=(\S+)', log.read_text())):
        assert time.monotonic() < deadline, log.read_text()
        time.sleep(0.05)
    return f"http://{found[1]}"
