"""Evaluates noderotation's critical alerts on the hook server's metrics, in simulated time.

Prometheus cannot follow the simulated clock, so each alert's expression is repeated here. The ``for`` and the
advice come from the shipped rule. ``tests/rules/test_pager.py`` compares the result with promtool's.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from typing import NamedTuple

from prometheus_client.parser import text_string_to_metric_families

from simulator.cluster.durations import timedelta_of
from tests.monitoring_files import ALERTS
from tests.twin.timeline import Page

HALTED = "NodeRotationHalted"
RETURNED = "NodeRotationMoveReturned"
DEADLINE_NEAR = "NodeRotationDeadlineNear"
WORKLOAD_DOWN = "NodeRotationWorkloadDown"
EVALUATED = (HALTED, RETURNED, WORKLOAD_DOWN, DEADLINE_NEAR)
_THREE_DAYS = 3 * 24 * 3600
_METRICS = tuple(
    set(re.findall(r"noderotation_\w+", " ".join(str(ALERTS[name]) for name in EVALUATED)))
)


class _Alert(NamedTuple):
    """What tells one instance of an alert from another."""

    name: str
    pool: str
    labels: tuple[str, ...] = ()


class _Scrape:
    def __init__(self, exposition: str) -> None:
        lines = (line for line in exposition.splitlines() if line.startswith(_METRICS))
        families = text_string_to_metric_families("\n".join(lines))
        self._samples = [sample for family in families for sample in family.samples]

    def labels(self, metric: str) -> list[dict[str, str]]:
        return [each.labels for each in self._samples if each.name == f"noderotation_{metric}"]

    def by_pool(self, metric: str) -> dict[str, float]:
        samples = (each for each in self._samples if each.name == f"noderotation_{metric}")
        return {each.labels["nodepool"]: each.value for each in samples}


class Pager:
    """Records a page each time that a critical alert begins to fire, and then calls ``notify``.

    It calls ``notify`` too when the warning NodeRotationWorkloadFailed names another namespace.
    """

    def __init__(self, notify: Callable[[], None]) -> None:
        self.pages: list[Page] = []
        self.warned: set[str] = set()
        """The namespaces that the warning names."""
        self.due: datetime | None = None
        """When an alert can next change, although nothing is written in the cluster."""
        self._notify = notify
        self._true_since: dict[_Alert, datetime] = {}
        self._firing: dict[_Alert, Page] = {}

    @property
    def firing(self) -> list[Page]:
        return list(self._firing.values())

    def evaluate(self, exposition: str, now: datetime) -> None:
        scrape = _Scrape(exposition)
        before = self.warned
        self.warned = {e["workload_namespace"] for e in scrape.labels("failed_workload_urgent")}
        if self.warned - before:
            self._notify()
        true = dict(_true_alerts(scrape))
        self._true_since = {alert: self._true_since.get(alert, now) for alert in true}
        for alert in self._firing.keys() - true.keys():
            self._firing.pop(alert).resolved = now
        moments = [now + timedelta(seconds=left + 1) for _, left in _time_to_spare(scrape)]
        for each in scrape.labels("return_info"):
            if each["expires_at"] != "never":
                expiry = datetime.fromisoformat(each["expires_at"])
                moments.append(expiry - timedelta(seconds=_THREE_DAYS))
        for alert, details in true.items():
            fires = self._true_since[alert] + timedelta_of(ALERTS[alert.name].get("for", "0s"))
            moments.append(fires)
            if fires <= now and alert not in self._firing:
                text = f"{ALERTS[alert.name]['annotations']['description']} {details}"
                self._firing[alert] = Page(alert.name, now, alert.pool, text)
                self.pages.append(self._firing[alert])
                self._notify()
        self.due = min((moment for moment in moments if moment > now), default=None)


def _true_alerts(scrape: _Scrape) -> Iterator[tuple[_Alert, str]]:
    """Yield each alert whose expression is true, with what its description says about workloads."""
    for halt in scrape.labels("halt_info"):
        yield _Alert(HALTED, halt["nodepool"]), halt["workloads"]
    urgent: dict[_Alert, str] = defaultdict(str)
    for each in scrape.labels("failed_workload_urgent"):
        pool = each["nodepool"]
        if each["urgency"] == "None":
            continue
        if each["node"] != "none":
            urgent[_Alert(RETURNED, pool, (each["node"], each["returned_at"]))] += (
                f" {each['workload']}"
            )
        else:
            urgent[_Alert(WORKLOAD_DOWN, pool, (each["workload"],))] = each["workload"]
    yield from urgent.items()
    for pool, left in _time_to_spare(scrape):
        waiting = scrape.by_pool("waiting_drains")[pool] + scrape.by_pool("soaking_moves")[pool]
        if left < 0 and scrape.by_pool("in_progress")[pool] <= waiting:
            yield _Alert(DEADLINE_NEAR, pool), ""


def _time_to_spare(scrape: _Scrape) -> Iterator[tuple[str, float]]:
    """Yield the seconds by which each NodePool's next expiry is further away than the alert allows."""
    bounds = scrape.by_pool("t_rot_bound_seconds")
    for pool, slack in scrape.by_pool("deadline_slack_seconds").items():
        allowed = max(bounds[pool], _THREE_DAYS * scrape.by_pool("long_hold")[pool])
        if slack != 0 and allowed > 0:
            yield pool, slack - allowed
