"""Evaluates noderotation's critical alerts on the hook server's metrics, in simulated time.

Prometheus cannot follow the simulated clock, so each alert's expression is repeated here. The ``for`` and the
advice come from the shipped rule. ``tests/real/rules/test_pager.py`` compares the result with promtool's.
"""

import re
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from typing import NamedTuple

from prometheus_client.parser import text_string_to_metric_families

from noderotation.simulator.cluster.durations import timedelta_of
from tests.support.repository.monitoring_files import ALERTS, RECORDS
from tests.support.twin.timeline import Page

HALTED = "NodeRotationHalted"
RETURNED = "NodeRotationMoveReturned"
DEADLINE_NEAR = "NodeRotationDeadlineNear"
WORKLOAD_DOWN = "NodeRotationWorkloadDown"
CANNOT_START = "NodeRotationCannotStart"
EVALUATED = (HALTED, RETURNED, WORKLOAD_DOWN, DEADLINE_NEAR, CANNOT_START)
_THREE_DAYS = 3 * 24 * 3600
_RULES = [RECORDS["nodepool:noderotation_incident:page"], *(ALERTS[name] for name in EVALUATED)]
_METRICS = tuple(set(re.findall(r"noderotation_\w+", str(_RULES))))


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

    It calls ``notify`` too when the warning NodeRotationWorkloadFailed names another namespace, and when the
    description of a firing alert changes. A page's text has all the descriptions that it has had.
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
        self._incidents: dict[str, _Alert] = {}
        """The alert that pages for each NodePool's incident."""

    @property
    def firing(self) -> list[Page]:
        return list(self._firing.values())

    def evaluate(self, exposition: str, now: datetime) -> None:
        scrape = _Scrape(exposition)
        before = self.warned
        failed = scrape.labels("failed_workload_urgent")
        warnings = (e for e in failed if (e["node"], e["incident"]) != ("none", "true"))
        self.warned = {each["workload_namespace"] for each in warnings}
        if self.warned - before:
            self._notify()
        self._incidents = self._alerts_of_incidents(scrape)
        true = dict.fromkeys((*self._incidents.values(), *_other_alerts(scrape)))
        self._true_since = {alert: self._true_since.get(alert, now) for alert in true}
        for alert in self._firing.keys() - true.keys():
            self._firing.pop(alert).resolved = now
        moments = [now + timedelta(seconds=left + 1) for _, left in _time_to_spare(scrape)]
        for each in scrape.labels("return_info"):
            if each["expires_at"] != "never":
                expiry = datetime.fromisoformat(each["expires_at"])
                moments.append(expiry - timedelta(seconds=_THREE_DAYS))
        for alert in true:
            fires = self._true_since[alert] + timedelta_of(ALERTS[alert.name].get("for", "0s"))
            moments.append(fires)
            if fires <= now:
                self._fire(alert, _details(scrape, alert), now)
        self.due = min((moment for moment in moments if moment > now), default=None)

    def _fire(self, alert: _Alert, details: str, now: datetime) -> None:
        page = self._firing.get(alert)
        if page is None:
            text = f"{ALERTS[alert.name]['annotations']['description']} {details}"
            self._firing[alert] = Page(alert.name, now, alert.pool, text)
            self.pages.append(self._firing[alert])
            self._notify()
        elif details not in page.text:
            page.text += f" {details}"
            self._notify()

    def _alerts_of_incidents(self, scrape: _Scrape) -> dict[str, _Alert]:
        """Return what the rule ``nodepool:noderotation_incident:page`` records for each NodePool."""
        members = [_alert_of(each) for each in _urgent(scrape) if each["incident"] == "true"]
        halts = [_Alert(HALTED, pool) for pool, on in scrape.by_pool("halt_urgent").items() if on]
        paging = [each for each in members if each in self._firing]
        chosen: dict[str, _Alert] = {}
        for alert in (*paging, *halts, *members):
            chosen.setdefault(alert.pool, self._incidents.get(alert.pool, alert))
        return chosen


def _urgent(scrape: _Scrape) -> list[dict[str, str]]:
    return [each for each in scrape.labels("failed_workload_urgent") if each["urgency"] != "None"]


def _alert_of(failed: dict[str, str]) -> _Alert:
    if failed["node"] == "none":
        return _Alert(WORKLOAD_DOWN, failed["nodepool"], (failed["workload"],))
    return _Alert(RETURNED, failed["nodepool"], (failed["node"], failed["returned_at"]))


def _details(scrape: _Scrape, alert: _Alert) -> str:
    """Return what the alert's description says about workloads, and about the next step."""
    if alert.name in {DEADLINE_NEAR, CANNOT_START}:
        return ""
    present = [e for e in scrape.labels("present_timestamp") if e["nodepool"] == alert.pool]
    urgent = [each for each in _urgent(scrape) if each["nodepool"] == alert.pool]
    parts = [each["next_step"] for each in present]
    if alert.name == WORKLOAD_DOWN:
        parts += (each["workload"] for each in urgent if each["urgency"] == "WorkloadDown")
    else:
        parts += (each["workloads"] for each in present)
    if alert.name == RETURNED:
        parts += (each["workload"] for each in urgent)
    if alert.name == HALTED:
        parts += (e["workloads"] for e in scrape.labels("halt_info") if e["nodepool"] == alert.pool)
    return " ".join(parts)


def _other_alerts(scrape: _Scrape) -> Iterator[_Alert]:
    """Yield each alert whose expression is true for a cause that is no part of an incident."""
    yield from (_alert_of(each) for each in _urgent(scrape) if each["incident"] != "true")
    handing_back = scrape.by_pool("drift_handing_back")
    yield from (_Alert(CANNOT_START, pool) for pool, value in handing_back.items() if value == 1)
    for pool, left in _time_to_spare(scrape):
        waiting = scrape.by_pool("waiting_drains")[pool] + scrape.by_pool("soaking_moves")[pool]
        if left < 0 and scrape.by_pool("in_progress")[pool] <= waiting:
            yield _Alert(DEADLINE_NEAR, pool)


def _time_to_spare(scrape: _Scrape) -> Iterator[tuple[str, float]]:
    """Yield the seconds by which each NodePool's next expiry is further away than the alert allows."""
    bounds = scrape.by_pool("t_rot_bound_seconds")
    for pool, slack in scrape.by_pool("deadline_slack_seconds").items():
        allowed = max(bounds[pool], _THREE_DAYS * scrape.by_pool("long_hold")[pool])
        if slack != 0 and allowed > 0:
            yield pool, slack - allowed
