"""Nights with trouble under The minimal policy, and what the person on call reads during them.

The workloads arrive at midnight on Monday, and there is a window every night from 01:00 to 05:00.
"""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from click.testing import CliRunner

from noderotation.commands.main import group
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, REJECTED_IMAGES
from noderotation.simulator.cluster.controllers.podstatus import unready
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.moves.nights import MOVE_FIRST, at, change_policy, on_own_nodes, service
from tests.support.notify.alerts import night_with_answers
from tests.support.notify.nights import Night, TwoServers
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import App
from tests.support.twin.clusters import HOUR, MINUTE, MONDAY, Arrival, Cluster

KINDS = (
    "NodePool", "NodeClaim", "Node", "Pod", "Deployment", "ReplicaSet", "StatefulSet",
    "PodDisruptionBudget", "RotationPolicy", "ValidatingWebhookConfiguration",
)  # fmt: skip
DEFAULTS = replace(MOVE_FIRST, protect_last_replica=True, features={})
GOOD = "first"
BAD = "second"


def clock(time: str) -> timedelta:
    """Return the time since Monday's midnight. "25:30" is half past one on Tuesday."""
    hours, minutes = map(int, time.split(":"))
    return hours * HOUR + minutes * MINUTE


@dataclass(frozen=True)
class Shift:
    night: Night
    scrapes: Mapping[str, str]

    def dump(self, time: str) -> str:
        found = (self.night.run.before(kind, MONDAY + clock(time)) for kind in KINDS)
        items = [each for objects in found for each in objects]
        return json.dumps({"apiVersion": "v1", "kind": "List", "items": items})

    def status(self, time: str, *flags: str) -> str:
        return self.run("status", time, *flags)

    def run(self, command: str, time: str, *flags: str) -> str:
        words = [command, "-f", "-", "--at", stamp(MONDAY + clock(time)), *flags]
        return CliRunner().invoke(group, words, self.dump(time), catch_exceptions=False).stdout

    def opening(self, time: str) -> str:
        """Return the first paragraph of the status as one line."""
        return " ".join(self.status(time).split("\n\n")[0].split())

    def present(self, time: str) -> Any:
        return json.loads(self.status(time, "--output", "json"))["pools"][0]["present"]

    def message(self, title: str) -> str:
        """Return the first notification whose title has these words."""
        return next(body for body in self.night.bodies if title in body.splitlines()[0])


def _no_series(_: timedelta) -> Mapping[str, object]:
    return {"status": "success", "data": {"resultType": "vector", "result": []}}


def shift(
    *arrivals: Arrival,
    until: str = "05:30",
    like: Cluster = DEFAULTS,
    answer: Callable[[timedelta], Mapping[str, object]] = _no_series,
    scrapes: tuple[str, ...] = (),
) -> Shift:
    scraped: dict[str, str] = {}

    def scrape(time: str) -> Callable[[TwoServers], object]:
        return lambda stage: scraped.setdefault(time, stage.replicas[0].scrape())

    cluster = replace(like, arrivals=arrivals, duration=clock(until))
    with TemporaryDirectory() as folder:
        actions = {clock(time): scrape(time) for time in scrapes}
        return Shift(night_with_answers(cluster, Path(folder), answer, actions), scraped)


def set_image(it: App, image: str) -> None:
    it.api.patch("KWOKNodeClass", it.pool, {"spec": {"image": image}})


def bad_image(key: str, value: str) -> Arrival:
    """Release an image at 00:20, whose nodes have the annotation of a fault."""

    def release(it: App) -> None:
        def spoil(node: Object) -> None:
            if it.api.get("KWOKNodeClass", it.pool)["spec"]["image"] == BAD:
                it.annotate(node, key, value)

        set_image(it, BAD)
        it.watch("Node", "ADDED", spoil)

    return at(20 * MINUTE, release)


def pin(time: str) -> Arrival:
    return at(clock(time), set_image, image=GOOD)


def with_spec(**spec: object) -> Cluster:
    return replace(DEFAULTS, features=spec)


@cache
def returned(pinned_at: str = "06:00") -> Shift:
    """The new image runs only ``api``. The database is down until it is back."""

    def reject(it: App) -> None:
        pods = (pod for pod in it.api.find("Pod") if namespace_of(pod) in {"web", "db"})
        images = {pod["spec"]["containers"][0]["image"] for pod in pods}
        bad_image(REJECTED_IMAGES, ",".join(sorted(images))).situation(it)

    apps = (service("api", 3), service("web"), service("db", kind="StatefulSet"))
    return shift(*apps, at(20 * MINUTE, reject), pin(pinned_at), until="06:30", scrapes=("01:50",))


@cache
def halted(pinned_at: str, *, repairs_by_day: bool = True) -> Shift:
    """Two of three workloads fail on the new image at 02:00, after their old node is gone."""

    def fail(it: App) -> None:
        pods = [pod for pod in it.api.find("Pod") if namespace_of(pod) in {"web", "db"}]
        for pod in pods:
            it.annotate(pod, READY_AFTER, "never")
            it.change_status(it.api.get("Pod", name_of(pod), namespace_of(pod)), unready)

    apps = (service("web"), service("db", kind="StatefulSet"), service("api", 2))
    image = at(20 * MINUTE, set_image, image=BAD)
    like = with_spec(drift={"repairOutsideWindows": repairs_by_day})
    arrivals = (*apps, image, at(2 * HOUR, fail), pin(pinned_at))
    return shift(*arrivals, until="07:30", like=like, scrapes=("02:55", "07:15"))


@cache
def halted_by_a_drain(*arrivals: Arrival) -> Shift:
    """No Pod starts on the new image, and the strategy Surge has no way back."""
    fault = bad_image(READY_AFTER, "never")
    return shift(
        *on_own_nodes(2, "StatefulSet"), fault, *arrivals, like=with_spec(strategy="Surge")
    )


@cache
def held(*, fails: bool) -> Shift:
    def answer(_: timedelta) -> Mapping[str, object]:
        result = [{"metric": {"alertname": "CheckoutErrors"}}]
        return (
            {}
            if fails
            else {"status": "success", "data": {"resultType": "vector", "result": result}}
        )

    queries = {"holdWhile": [{"name": "alerts", "query": "ALERTS"}]}
    like = with_spec(safety=queries)
    image = at(20 * MINUTE, set_image, image=BAD)
    return shift(
        service("web", 2), service("api"), image, like=like, answer=answer, scrapes=("05:25",)
    )


@cache
def overdue() -> Shift:
    """A PodDisruptionBudget that allows no eviction keeps a node beyond ``maxAge``."""
    app = service("db", 2, kind="StatefulSet", pdb={"maxUnavailable": 0})
    # A run with ``maxAge`` among its features would last until the node has expired.
    limit = at(MINUTE, change_policy, maxAge="72h")
    return shift(app, service("web"), limit, until="82:00", scrapes=("81:00",))
