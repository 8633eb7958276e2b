"""Builds the series that Prometheus would scrape, and evaluates rules and queries on them with promtool.

The values come from the servers' own metrics code, so the rules are tested on what the servers export.
"""

import json
import math
import os
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from prometheus_client.parser import text_string_to_metric_families

from hooks import names
from hooks.rotation.model.decision import Decision, PoolGauges
from hooks.rotation.model.reasons import Reason
from hooks.telemetry.certificate import CertificateExpiryMetric
from hooks.telemetry.drain_metrics import EvictionMetrics, RolloutMetrics
from hooks.telemetry.metrics import Metrics
from hooks.telemetry.notifications import NotificationMetrics
from tests.support.repository.monitoring_files import FOLDER

POOL = "api"
Series = dict[str, float]


@cache
def rendered() -> list[dict[str, Any]]:
    """Return the objects that kubectl renders from the monitoring overlay."""
    done = subprocess.run(
        ["kubectl", "kustomize", str(FOLDER)], capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")
    return list(yaml.safe_load_all(done.stdout))


def rule_groups() -> list[dict[str, Any]]:
    """Return the rule groups of the shipped PrometheusRule."""
    (rule,) = [one for one in rendered() if one["kind"] == "PrometheusRule"]
    return list(rule["spec"]["groups"])


def promtool(*arguments: str) -> None:
    """Run promtool, and fail the test if promtool reports an error."""
    assert shutil.which("promtool"), "needs promtool (on Debian: apt-get install prometheus)"
    done = subprocess.run(
        ["promtool", *arguments],
        env=os.environ | {"GOGC": "800", "GOMAXPROCS": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def judge(folder: Path, story: Story, **tests: list[dict[str, Any]]) -> None:
    """Have promtool evaluate the shipped rules on the story, and compare with what is expected."""
    # Keep only the series that a rule or a test uses, because a history of several days is large.
    asked = json.dumps([rule_groups(), tests])
    series = [one for one in story.series() if one["series"].split("{")[0] in asked]
    evaluate(folder, rule_groups(), {"interval": "1m", "input_series": series, **tests})


def evaluate(folder: Path, groups: list[dict[str, Any]], case: dict[str, Any]) -> None:
    """Have promtool run one of its test cases with these groups of rules."""
    (folder / "rules.yaml").write_text(json.dumps({"groups": groups}))
    whole = {
        "rule_files": ["rules.yaml"],
        "evaluation_interval": "1m",
        # The recording rules come first, because the alerts use their results.
        "group_eval_order": [group["name"] for group in groups],
        "tests": [case],
    }
    (folder / "test.yaml").write_text(json.dumps(whole))
    promtool("test", "rules", str(folder / "test.yaml"))


@dataclass
class Clock:
    now: float = 0.0

    def __call__(self) -> float:
        return self.now


class Replica:
    """One Pod of the hook server, which Prometheus scrapes separately."""

    def __init__(self, pod: str, clock: Clock) -> None:
        self.pod = pod
        self.metrics = Metrics(clock)
        self.rollouts = RolloutMetrics()
        self.metrics.register(self.rollouts)
        self.notifications = NotificationMetrics()
        self.metrics.register(self.notifications)

    def pass_over(self, figures: PoolGauges, reason: Reason = Reason.NO_CANDIDATE) -> None:
        self.metrics.set_pool_gauges(POOL, figures, reason)
        self.answer(200)

    def answer(self, status: int) -> None:
        self.metrics.observe_hook_call(names.SYNC_NODEPOOL, status, 0.02, 5000)

    def count(self, decision: Decision) -> None:
        self.metrics.count(POOL, decision, {one.name for one in decision.events})

    def scrape(self) -> Series:
        return _scraped(self.pod, self.metrics)


class Webhook:
    """One Pod of the eviction server, which Prometheus scrapes separately."""

    def __init__(self, pod: str) -> None:
        self.pod = pod
        self.metrics = Metrics()
        self.evictions = EvictionMetrics()
        self.metrics.register(self.evictions)
        self.not_after: float | None = None
        self.metrics.register(CertificateExpiryMetric(lambda: self.not_after))

    def scrape(self) -> Series:
        return _scraped(self.pod, self.metrics)


class Story:
    """A history of scrapes, one for each minute. :meth:`minutes` and :meth:`outage` extend the history."""

    def __init__(self) -> None:
        self._clock = Clock()
        self.replicas: list[Replica] = []
        self._webhooks: list[Webhook] = []
        self._length = 0
        self._values: dict[str, list[str]] = {}
        self._seen: set[str] = set()

    def replica(self, pod: str) -> Replica:
        """Add a Pod of the hook server, and return it."""
        self.replicas.append(Replica(pod, self._clock))
        return self.replicas[-1]

    def webhook(self, pod: str) -> Webhook:
        """Add a Pod of the eviction server, and return it."""
        self._webhooks.append(Webhook(pod))
        return self._webhooks[-1]

    def minutes(self, count: int, status: int = 200) -> None:
        """Add ``count`` minutes, in each of which every replica answers one sync and is scraped."""
        before = self._scrape()
        self._go_on(count, status)
        after = self._scrape()
        # A series that first appears during these minutes starts at zero.
        self._append(dict.fromkeys(after, 0.0) | before, before | after, count)

    def without_syncs(self, count: int) -> None:
        """Add ``count`` minutes in which the replicas are scraped, but Metacontroller calls none of them."""
        for _ in range(count):
            self._clock.now += 60
            scraped = self._scrape()
            self._append(scraped, scraped, 1)

    def outage(self, count: int) -> None:
        """Add ``count`` minutes in which the scrapes fail but the syncs continue."""
        for values in self._values.values():
            values.append(f"_x{count}")
        self._go_on(count, 200)
        self._length += count

    def series(self) -> list[dict[str, str]]:
        return [
            {"series": name, "values": " ".join(values)} for name, values in self._values.items()
        ]

    def _go_on(self, minutes: int, status: int) -> None:
        for _ in range(minutes):
            self._clock.now += 60
            for replica in self.replicas:
                replica.metrics.mark_pool_seen(POOL)
                replica.answer(status)

    def _scrape(self) -> Series:
        pods: list[Replica | Webhook] = [*self.replicas, *self._webhooks]
        return {name: value for one in pods for name, value in one.scrape().items()}

    def _append(self, before: Mapping[str, float], after: Mapping[str, float], count: int) -> None:
        for name in self._seen - before.keys():
            self._values[name].append(f"stale _x{count - 1}" if count > 1 else "stale")
        for name in self._values.keys() - self._seen - before.keys():
            self._values[name].append(f"_x{count}")
        for name, value in before.items():
            padding = [f"_x{self._length}"] if self._length else []
            step = (after[name] - value) / count if math.isfinite(value) else 0.0
            self._values.setdefault(name, padding).append(f"{_number(value)}{step:+}x{count - 1}")
        self._seen = set(before)
        self._length += count


def _scraped(pod: str, metrics: Metrics) -> Series:
    families = text_string_to_metric_families(metrics.exposition().decode())
    return {
        _series(sample.name, {**sample.labels, "pod": pod}): sample.value
        for family in families
        for sample in family.samples
    }


def _series(name: str, labels: Mapping[str, str]) -> str:
    return (
        name + "{" + ",".join(f"{key}={json.dumps(value)}" for key, value in labels.items()) + "}"
    )


def _number(value: float) -> str:
    return repr(value) if math.isfinite(value) else "Inf"
