"""Emits the summary of each maintenance window, as a part of the RotationPolicy's sync."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.cluster import resources
from hooks.cluster.errors import ClusterError, NotServed, Refused
from hooks.cluster.events import EventCache, EventRecorder
from hooks.cluster.reader import ApiReader
from hooks.cluster.verbs import ApiClient
from hooks.history.model import Incident, RotationRecord
from hooks.history.window_summary import ClosedWindow, summary_event, window_to_summarize
from hooks.notify.notifier import Notifier
from hooks.protocol.errors import ShapeError
from hooks.protocol.history import parse_node_inventory, parse_rotation_record
from hooks.protocol.policy_request import PolicyRequest
from hooks.rotation.context import View
from hooks.rotation.model.observation import RotationSettings, observe
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.present import Present, combine
from hooks.rotation.model.reader import CachingReader
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.reports.present.workloads import affected_workloads
from hooks.rotation.reports.ready_condition import group_selected_pools
from hooks.settings import Settings

RETRY_DELAY: Final = timedelta(seconds=15)


@dataclass(slots=True)
class WindowSummaries:
    """Creates one WindowSummary Event for each window in which something happened, and announces it."""

    within: Callable[[float], ApiClient]
    notifier: Notifier
    settings: Settings
    events: EventCache = field(default_factory=EventCache)

    def emit(self, request: PolicyRequest, now: datetime, deadline: float) -> timedelta | None:
        """Emit the policy's summary if it is due. Return how soon to try again, or None if none is open."""
        policy = request.policy
        if not isinstance(policy, Policy):
            return None
        pools = group_selected_pools(policy, request.policies, request.pools).governed
        window = window_to_summarize(policy, pools, now)
        if window is None or window.event_name in self.events:
            return None
        if not window.is_settled(now):
            return RETRY_DELAY
        api = self.within(deadline)
        # The policy's status must not depend on the summary.
        with suppress(ClusterError):
            records = self._read_records(api, window, now)
            incidents = self._read_incidents(api, window)
            present = self._read_present(api, request, window, now)
            event = summary_event(window, records, incidents, present, now)
            recorder = EventRecorder(api, self.events)
            recorder.record(event)
            self.notifier.announce([event] if recorder.counted else [])
        return None if window.event_name in self.events else RETRY_DELAY

    def _read_present(
        self, api: ApiClient, request: PolicyRequest, window: ClosedWindow, now: datetime
    ) -> Present | None:
        """Return the state of the window's NodePools, or None if it cannot be read in a short time."""
        reader = ApiReader(api, self.settings.namespace).briefly()
        try:
            found = reader.with_objects(window.pools)
        except ClusterError:
            return None
        settings = RotationSettings(suspended=self.settings.suspend)
        policies = {each.name: each for each in (*request.policies, request.policy)}.values()
        by_pool = {}
        # If the time runs out, the NodePools with failures have been read.
        for pool, claims, nodes in sorted(found, key=lambda each: not each.pool.is_under_suspicion):
            obs = observe(
                now, pool, policies=policies, claims=claims, nodes=nodes, pods=(), settings=settings
            )
            view = View(obs, CachingReader(reader))
            by_pool[pool.name] = present_of(view, affected_workloads(view))
        return combine(by_pool, now)

    def _read_incidents(self, api: ApiClient, window: ClosedWindow) -> list[Incident]:
        incidents: list[Incident] = []
        for pool in window.pools if self.settings.history else ():
            with suppress(Refused, NotServed, ShapeError):
                if found := api.get_one(resources.NODEINVENTORIES, pool.name):
                    incidents += parse_node_inventory(found).incidents
        return incidents

    def _read_records(
        self, api: ApiClient, window: ClosedWindow, now: datetime
    ) -> list[RotationRecord] | None:
        if not self.settings.history:
            return None
        labels = f"{names.ENDED_ON_LABEL} in ({','.join(window.days(now))})"
        try:
            found = api.list_all(resources.ROTATIONRECORDS, labels=labels)
            return [parse_rotation_record(each) for each in found]
        except Refused, NotServed, ShapeError:
            return None
