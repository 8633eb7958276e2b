"""Plays a cluster of the twin test with two hook servers, which get the syncs in turn."""

from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from functools import partial
from itertools import count
from pathlib import Path
from typing import NamedTuple, override

from hooks import names
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.demo import installation
from tests.support.loopback import Loopback
from tests.support.soak.lanes.direct import Replica
from tests.support.twin.clusters import DAY, EVERY_DAY, MONDAY, POOL, Cluster
from tests.support.twin.playing import TwinStage, play
from tests.support.twin.timeline import Timeline

THURSDAY = 3 * DAY
NIGHTLY = Cluster((), duration=5 * DAY, lifetime=4 * DAY, days=EVERY_DAY, graceful_drain=True)
"""The nodes are created on Monday afternoon, are due in Thursday's window, and expire on Friday."""


class TwoServers(TwinStage):
    """``actions`` run at their times after Monday's midnight."""

    def __init__(
        self,
        cluster: Cluster,
        settings: Mapping[str, str],
        actions: Mapping[timedelta, Callable[[TwoServers], object]],
    ) -> None:
        super().__init__(cluster)
        self.settings = settings
        self._actions = actions
        self._calls: dict[str, count[int]] = {}

    @override
    def _install_controllers(self) -> None:
        self.api.apply_objects(installation.controller(installation.POLICIES, self.hooks_url))
        for after, action in self._actions.items():
            self.cluster.at(MONDAY + after, partial(self._act, action))

    def _act(self, action: Callable[[TwoServers], object]) -> None:
        action(self)

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        return self.replicas[next(self._calls.setdefault(path, count())) % 2].post(path, body)

    @override
    def next_poll(self) -> datetime:
        # A sync must look at a draining node just before Karpenter forces its Pods.
        is_draining = any("deletionTimestamp" in e["metadata"] for e in self.api.find("NodeClaim"))
        return self.now() if is_draining else super().next_poll()

    def restart(self) -> None:
        for replica in self.replicas:
            replica.shut_down()
        self.replicas = [Replica(self), Replica(self)]

    @override
    def __exit__(self, *_: object) -> None:
        for replica in self.replicas:
            replica.shut_down()
        super().__exit__()


class Night(NamedTuple):
    run: Timeline
    titles: list[str]
    bodies: list[str]


def night(
    cluster: Cluster,
    folder: Path,
    actions: Mapping[timedelta, Callable[[TwoServers], object]] | None = None,
    **settings: str,
) -> Night:
    """Return the cluster's history, and the messages that a receiver got, sorted by their titles."""
    with Loopback() as receiver:
        urls = folder / "urls"
        urls.write_text(f"json://{receiver.address}/hook\n")
        settings |= {
            "NODEROTATION_NOTIFY_URLS_FILE": str(urls),
            "NODEROTATION_CLUSTER_NAME": "prod",
        }
        run = play(
            cluster, make_stage=partial(TwoServers, settings=settings, actions=actions or {})
        )
    messages = sorted(receiver.messages, key=lambda each: (each["title"], each["message"]))
    assert all("\nWhat to do: " in each["message"] for each in messages)
    assert all(each["message"].startswith("Cluster prod: ") for each in messages)
    titles = [each["title"].removeprefix("[prod] ") for each in messages]
    return Night(run, titles, [each["message"] for each in messages])


SUMMARY = f"The maintenance window of RotationPolicy {POOL} has closed"


def request_all(stage: TwoServers) -> None:
    now = stage.now().isoformat()
    stage.api.patch("NodePool", POOL, {"metadata": {"annotations": {names.DUE_BEFORE: now}}})
