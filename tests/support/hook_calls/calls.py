"""How the hooks are called, and what is told of a call: all that the fixtures know of their interface."""

import json
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Protocol, override

from structlog.testing import capture_logs

from hooks.admission.eviction import EvictionReview
from hooks.cluster.errors import ClusterError
from hooks.cluster.lists import SharedLists
from hooks.cluster.verbs import ApiClient
from hooks.protocol.errors import ShapeError
from hooks.rotation.checks.may_move.hazards import JOB_REASONS
from hooks.rotation.model.blockers import NodeCheckResult, StartBlocker
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.holds import RunQueries
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.settings import Settings, read_settings
from hooks.sync.deployment import DeploymentSync
from hooks.sync.nodepool import NodePoolSync
from hooks.sync.rotationpolicy import sync
from hooks.telemetry.metrics import Metrics
from tests.support.api.faults import faults
from tests.support.api.live import Json, Live
from tests.support.hook_calls.fixtures import NODEPOOL, Fixture


class Hook(Protocol):
    """What is called."""

    def __call__(self, body: bytes, *, deadline: float) -> bytes:
        """Answer one call."""


@dataclass(frozen=True)
class Called:
    """What a hook did: the bytes of its answer (none when it raised), and all that can be seen."""

    body: bytes | None
    told: Json
    """As in :attr:`Fixture.expected`."""
    reads: list[str]


class Watched(NodePoolSync):
    """The hook of NodePools, with the decisions of its lanes kept."""

    decided: tuple[Decision, ...] = ()

    @override
    def decide_and_apply(
        self,
        obs: Observation,
        api: ApiClient,
        request_id: str,
        shared: SharedLists,
        run_queries: RunQueries,
    ) -> Decision:
        self.decided += (super().decide_and_apply(obs, api, request_id, shared, run_queries),)
        return self.decided[-1]

    def decision(self) -> Json:
        """What is told of the decision."""
        decision, *further = self.decided
        return {
            "step": decision.step,
            "reason": decision.reason.value,
            "detail": decision.detail,
            "findings": [finding.code for finding in decision.findings],
            "census": dict(decision.census),
        } | (
            {"further lanes": [f"{each.step} {each.reason}" for each in further]} if further else {}
        )


def settings_from(variables: Mapping[str, str]) -> Settings:
    """The settings that an environment with these variables gives."""
    return read_settings({"NODEROTATION_TOKEN_FILE": "token", **variables})


def live_of(fixture: Fixture) -> Live:
    """The API server of a fixture, with its troubles."""
    live = Live(fixture.live, fixture.now)
    live.events |= {name: {} for name in fixture.events}
    live.fault = faults(live, fixture.troubles)
    return live


def hook_of(fixture: Fixture, live: Any) -> Hook:
    """The hook, with the settings and the clock of a fixture."""
    settings, now = settings_from(fixture.settings), datetime.fromisoformat(fixture.now)
    match fixture.hook:
        case "nodepool":
            return _with_memory(Watched(settings, live.within, lambda: now), fixture)
        case "deployment":
            return DeploymentSync(settings, live.within, lambda: now)
        case "eviction":
            return EvictionReview(settings, live.within, lambda: now)
        case _:
            return lambda body, **_: sync(body, now)


def _with_memory(hook: Watched, fixture: Fixture) -> Watched:
    if not fixture.memory:
        return hook
    uid = fixture.request["object"]["metadata"]["uid"]
    if claim := fixture.memory.get("search stopped at"):
        position = {f"position/{uid}": NodeCheckResult(resume_at=claim)}
        hook.examined.remember(position, hook.clock())
    for name, reason in fixture.memory.get("blocked", {}).items():
        blocked = fixture.request["related"]["NodeClaim.karpenter.sh/v1"][name]
        blocker = StartBlocker(Reason(reason), awaits_jobs=reason in JOB_REASONS)
        result = NodeCheckResult(hazard=blocker)
        hook.examined.remember({blocked["metadata"]["uid"]: result}, hook.clock())
    if time := fixture.memory.get("placeholder existed at"):
        hook.placeholder_not_missing_at.put((uid, 1), datetime.fromisoformat(time))
    return hook


def call(fixture: Fixture) -> Called:
    """Call the hook once on the world of a fixture."""
    live = live_of(fixture)
    hook = hook_of(fixture, live)
    answer, told = None, dict[str, Any]()
    with capture_logs() as lines:
        try:
            answer = hook(fixture.body, deadline=0.0)
        except ShapeError as error:
            told["raises"] = {"error": "WrongShape", "field": error.field, "message": error.message}
        except ClusterError as error:
            told["raises"] = {"error": type(error).__name__, "message": str(error)}
    if answer is not None:
        told["answer"] = json.loads(answer)
        if isinstance(hook, Watched):
            told["decision"] = hook.decision()
    # The fixtures of the graceful drain also list the reads.
    logged = live.writes if fixture.hook == NODEPOOL else live.calls
    writes = [_with_replace_as_add(write) for write in logged]
    told |= {"writes": writes, "log": _plain(lines), "metrics": shown(hook)}
    return Called(answer, told, live.reads)


def _with_replace_as_add(write: Json) -> Json:
    """Spell each ``replace`` of a patch as ``add``, which does the same to a key that exists."""
    if "ops" not in write:
        return write
    ops = [op | {"op": "add"} if op["op"] == "replace" else op for op in write["ops"]]
    return write | {"ops": ops}


def _plain(lines: Sequence[Mapping[str, object]]) -> Json:
    """Log lines as JSON, the event first."""
    plain: Json = json.loads(
        json.dumps([{"event": line["event"], **line} for line in lines], default=str)
    )
    return plain


def shown(hook: Hook) -> Json:
    """The series of a hook that aren't zero, without the buckets of histograms."""
    metrics = getattr(hook, "metrics", None) or Metrics()
    if hasattr(hook, "counts"):
        metrics.register(hook.counts)
    lines = metrics.exposition().decode().splitlines()
    series = (line.rpartition(" ") for line in lines if not line.startswith("#"))
    return {
        name.replace('"', ""): _number(value)
        for name, _, value in series
        if "_bucket{" not in name and float(value) != 0
    }


def _number(text: str) -> float | str:
    """A sample's value as JSON can hold it."""
    value = float(text)
    return text if math.isinf(value) else int(value) if value.is_integer() else value
