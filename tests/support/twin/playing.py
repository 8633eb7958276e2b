"""Runs a cluster on the embedded cluster, with the real hooks or with one of two set-ups of Karpenter."""

import json
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import override
from urllib.parse import urlsplit

from hooks.cluster import transport
from hooks.names import LAST_APPLIED, NAMESPACE, REPAIR, ROTATE_NOW, STATE
from hooks.rotation.disruption.budgets import DRIFT_BUDGET
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.karpenter.disruption.loops import END_LOOPS
from noderotation.simulator.cluster.objects import annotations_of
from noderotation.simulator.cluster.store.store import StoreEvent
from noderotation.simulator.demo import installation
from noderotation.simulator.verdict.queries import record_in
from tests.support.drain.graceful_drain import install_graceful_drain
from tests.support.scenarios.manifests import Shape, node_class, node_pool
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import CPU
from tests.support.soak.lanes.direct import DirectStage
from tests.support.twin import tuned
from tests.support.twin.administrator import Administrator
from tests.support.twin.apps import App, annotated
from tests.support.twin.clusters import (
    HOUR,
    MINUTE,
    MONDAY,
    POOL,
    Arrival,
    Cluster,
    Period,
    Setup,
    go,
)
from tests.support.twin.timeline import Eviction, Timeline, time_of

PACE = Pace(register=timedelta(seconds=52), pod_start=timedelta(seconds=15), spread=0)
"""A node is Ready a minute after its NodeClaim was created, and a Pod 15 seconds after it was scheduled."""
_LONGEST_POLL_DELAY = 10 * MINUTE
"""The longest time without a sync while noderotation may start a rotation or close a node."""
_SCRAPE_INTERVAL = 10 * MINUTE
"""The metrics are also scraped after each change of a NodePool, and when the pager asks for it."""
_AMPLE_WINDOWS = 5
"""While every node has more windows ahead than this, a quiet cluster gets a sync only every two hours."""


def play(
    cluster: Cluster,
    setup: Setup = Setup.NODEROTATION,
    *,
    exact: bool = False,
    make_stage: Callable[[Cluster], TwinStage] | None = None,
) -> Timeline:
    """Return the history of the cluster. With ``exact``, no resync comes late, which takes minutes."""
    if setup is not Setup.NODEROTATION:
        cluster = replace(cluster, follows_status=False)
    with (make_stage or TwinStage)(cluster) as stage, ExitStack() as stack:
        stage.cluster.clock.advance_to(MONDAY)
        for pool in cluster.pools:
            stage.api.apply_objects(*_node_pool(cluster, pool, setup))
        if setup is Setup.TUNED:
            for moment in tuned.template_edits(cluster):
                stage.cluster.at(moment, partial(stage.edit_templates, cluster.pools))
        if setup is Setup.NODEROTATION:
            stage.api.apply_objects(
                _policy(cluster), installation.controller(installation.ROTATION, stage.hooks_url)
            )
            if cluster.graceful_drain:
                protects = cluster.protect_last_replica
                stack.callback(install_graceful_drain(stage, protect_last_replica=protects).die)
        for arrival in cluster.arrivals:
            stage.cluster.at(MONDAY + arrival.after, partial(stage.begin, arrival))
        stage.run_until(cluster.end, exact=exact)
        return stage.timeline(cluster)


def play_all(cluster: Cluster, *, exact: bool = False) -> dict[Setup, Timeline]:
    """Return the histories of all set-ups."""
    return {setup: play(cluster, setup, exact=exact) for setup in Setup}


class TwinStage(DirectStage):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(POOL, pace=PACE, seed=cluster.seed)
        self.deleted: set[str] = set()
        self.evictions: list[Eviction] = []
        self._administrator = Administrator(self, cluster)
        self._windows = cluster.windows
        self._lifetime = cluster.max_age or cluster.lifetime
        self._lead = 3 * HOUR * ("jobs" in cluster.features)
        self._changed = MONDAY
        self._moves = bool(cluster.spot_pools)
        self._drift_deadline = cluster.drift_deadline
        self._next_scrape = MONDAY
        self._delay, self._waits_end = cluster.deregistration, set[datetime]()
        self.cluster.store.listeners.append(self._note_change)

    @override
    def _install_controllers(self) -> None:
        """Leave the installation to :func:`play`."""

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        response = super().call_api(request)
        url = urlsplit(request.url)
        _, found, claim = url.path.partition("/nodeclaims/")
        if found and request.method == "DELETE" and response.status == 200:
            self.deleted.add(claim)
        if url.path.endswith("/eviction") and "dryRun" not in url.query:
            self._note_eviction(json.loads(request.payload or b""), response)
        _, _, path = url.path.partition("/namespaces/")
        if request.method == "DELETE" and "/pods/" in path and response.status == 200:
            self._note_deletion(path.partition("/")[0], json.loads(request.payload or b""))
        return response

    def _note_deletion(self, namespace: str, options: Object) -> None:
        if namespace != NAMESPACE and "dryRun" not in options:
            uid = options["preconditions"]["uid"]
            self.evictions.append(
                Eviction(self.now(), namespace, uid, accepted=True, refused_by_pdb=False)
            )

    def _note_eviction(self, body: Object, response: transport.Response) -> None:
        eviction = Eviction(
            at=self.now(),
            app=body["metadata"]["namespace"],
            uid=body["deleteOptions"]["preconditions"]["uid"],
            accepted=response.status == 201,
            refused_by_pdb=b'"DisruptionBudget"' in response.body,
        )
        self.evictions.append(eviction)

    def begin(self, arrival: Arrival) -> None:
        arrival.situation(App(self, self._administrator, arrival.name, arrival.pool))

    def edit_templates(self, pools: Sequence[str]) -> None:
        edit = annotated("example.com/rotated-at", self.now().isoformat())
        for pool in pools:
            self.api.patch("NodePool", pool, {"spec": {"template": edit}})

    def run_until(self, end: datetime, *, exact: bool) -> None:
        while self.now() < end:
            if not self.cluster.step():
                self.evaluate_alerts()
                self.cluster.jump(end, None if exact else self.next_poll())

    def timeline(self, cluster: Cluster) -> Timeline:
        person = self._administrator
        return Timeline(
            cluster,
            self.cluster.store.events_after(0),
            self.deleted,
            self.evictions,
            pages=[*person.own_pages, *person.pager.pages],
            commands=person.commands,
        )

    def evaluate_alerts(self) -> None:
        if not self.cluster.metacontroller.syncs:
            return
        now = self.now()
        pager = self._administrator.pager
        if now >= min(self._next_scrape, pager.due or self._next_scrape):
            pager.evaluate(self.replicas[0].scrape(), now)
            self._next_scrape = now + _SCRAPE_INTERVAL

    def next_poll(self) -> datetime:
        """Return the time of the next resync or retry. The longer nothing has changed, the later it is."""
        now = self.now()
        ahead = [window for window in self._windows if window.end > now]
        opens = ahead[0].start
        latest = max(now + _LONGEST_POLL_DELAY, opens - self._lead)
        if (
            now - self._changed > HOUR
            and self._has_ample_time(ahead)
            and not self._is_overdue(ahead[0])
        ):
            latest = max(latest, now + 2 * HOUR)
        if self._has_urgent_request() or (now - self._changed < HOUR and self._is_healing()):
            latest = min(latest, now + _LONGEST_POLL_DELAY)
        # In a moving cluster, a late sync would add to the missing Pod-hours.
        if self._moves and self._administrator.has_work:
            latest = min(latest, now + 2 * MINUTE)
        # A late sync would multiply the wait for the load balancers.
        latest = min((latest, *(end for end in self._waits_end if end > now)))
        # It would also prolong the outage of a Pod that a move is about to send back.
        if any(annotations_of(e).get(STATE) == "moving" for e in self.api.find("NodeClaim")):
            latest = min(latest, now + MINUTE)
        # And an alert for a coming expiry would never fire.
        latest = min(latest, self._administrator.pager.due or latest)
        return min(now + 2 * (now - self._changed), min(latest, opens) if now < opens else latest)

    def _has_urgent_request(self) -> bool:
        """Return whether ``rotate --now`` lets a rotation start as in a window."""
        for pool in self.api.find("NodePool"):
            request = record_in(annotations_of(pool).get(ROTATE_NOW))
            if request.get("until", "") > stamp(self.now()):
                return True
        return False

    def _is_healing(self) -> bool:
        return any(REPAIR in annotations_of(pool) for pool in self.api.find("NodePool"))

    def _has_ample_time(self, windows: Sequence[Period]) -> bool:
        oldest = min(map(time_of, self.api.find("NodeClaim")), default=self.now())
        return sum(window.end < oldest + self._lifetime for window in windows) > _AMPLE_WINDOWS

    def _is_overdue(self, window: Period) -> bool:
        """Return whether the window follows the drift deadline of a node, and so is its last chance."""
        if self._drift_deadline is None:
            return False
        drifted_by = window.end - self._drift_deadline
        states = (claim.get("status", {}) for claim in self.api.find("NodeClaim"))
        drifts = (
            e for each in states for e in each.get("conditions", ()) if e["type"] == "Drifted"
        )
        return any(datetime.fromisoformat(e["lastTransitionTime"]) < drifted_by for e in drifts)

    def _note_change(self, event: StoreEvent) -> None:
        if event.resource.kind == "NodePool":
            self._next_scrape = event.at
        if event.resource.kind != "Event":
            self._changed = event.at
        elif event.obj["reason"] == "DeregistrationStarted":
            self._waits_end.add(event.at + self._delay + timedelta(seconds=1))


def _node_pool(cluster: Cluster, name: str, setup: Setup) -> tuple[Object, Object]:
    allowed = {
        CPU: [str(cpus) for cpus in cluster.sizes],
        "node.kubernetes.io/instance-type": [f"c-{cpus}x-amd64-linux" for cpus in cluster.sizes],
    }
    if name in cluster.spot_pools:
        allowed["karpenter.sh/capacity-type"] = ["spot"]
    lifetime = "Never" if setup is Setup.TUNED else go(cluster.lifetime)
    grace = None if cluster.grace is None else go(cluster.grace)
    pool = node_pool(name, Shape(lifetime=lifetime, grace=grace, allowed=allowed))
    pool["metadata"]["annotations"] = {END_LOOPS: "true"}
    pool["spec"]["disruption"] = {
        "consolidationPolicy": cluster.consolidation,
        "consolidateAfter": cluster.consolidate_after,
    }
    blocks: list[Object] = []
    if setup is Setup.TUNED:
        blocks = tuned.drift_budgets(cluster)
    elif setup is Setup.NODEROTATION and cluster.features.get("manageBudgets") is False:
        # The docs tell a user who keeps the budgets to write this one.
        blocks = [DRIFT_BUDGET]
    if blocks or cluster.lists_budgets:
        pool["spec"]["disruption"]["budgets"] = [*blocks, {"nodes": "10%"}]
        # `kubectl apply` leaves this trace of the manifest.
        pool["metadata"]["annotations"][LAST_APPLIED] = json.dumps(pool)
    machines = node_class(name)
    machines["spec"]["image"] = "first"
    return machines, pool


def _policy(cluster: Cluster) -> Object:
    windows = [cluster.maintenance_window]
    spec = {"nodePoolSelector": {}, "maintenanceWindows": windows, **cluster.features}
    if excluded := cluster.exclusion:
        spec["exclusions"] = [{"start": stamp(excluded.start), "end": stamp(excluded.end)}]
    return {
        "apiVersion": "noderotation.io/v1alpha1",
        "kind": "RotationPolicy",
        "metadata": {"name": POOL},
        "spec": spec,
    }
