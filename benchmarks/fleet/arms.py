"""Replaces all nodes of the fleet on a new control plane, with Surge, MoveFirst or Karpenter alone.

These three ways are the arms of the comparison. All start from the same cluster with consolidation enabled,
and all react to the same change of the NodePool's template.
"""

import shutil
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from benchmarks.fleet import pool
from benchmarks.fleet.filling import fill, pods_are_ready
from benchmarks.fleet.observer import Figures, observe
from noderotation.simulator.verdict.history import Object
from tests.support.real.e2e.audit import calls
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.server import GracefulDrain
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.programs import programs
from tests.support.scenarios.policies import ALWAYS_OPEN
from tests.support.seed_settings import surge_only
from tests.support.waiting import wait_until

NODEROTATION: Final = "noderotation"
"""The arm with the strategy Surge."""
MOVE_FIRST: Final = "move-first"
KARPENTER: Final = "karpenter"
LONGEST: Final = 1800
"""The seconds after which a replacement of all nodes counts as hung."""

RECORDED: Final = ("Pod", "Node", "NodeClaim", "NodePool", "Event")
"""The kinds in the history. The RotationPolicy is left out, because Karpenter's arm lacks that kind."""

POLICY: Final[Object] = {
    "apiVersion": "noderotation.io/v1alpha1",
    "kind": "RotationPolicy",
    "metadata": {"name": pool.NAME},
    "spec": {
        "nodePoolSelector": {"matchLabels": {"pool": pool.NAME}},
        "maintenanceWindows": [ALWAYS_OPEN],
        "rotateDrifted": True,
        "surge": {"parallelism": 4, "cooldownAfter": "30s"},
        "safety": {"canarySoak": "30s"},
    },
}
TEMPLATE_CHANGE: Final[Object] = {"spec": {"template": {"metadata": {"labels": {"image": "new"}}}}}


@contextmanager
def _karpenter_alone(plane: ControlPlane) -> Iterator[None]:
    """Let Karpenter disrupt nodes for any reason, within its default NodePool disruption budget."""
    _set_budgets(plane)
    yield


@contextmanager
def _noderotation(strategy: str, plane: ControlPlane) -> Iterator[None]:
    """Run noderotation and the graceful drain, with budgets that block drift and consolidation."""
    installation = Installation(plane)
    installation.install()
    if strategy == "MoveFirst":
        installation.allow_evictions()
    drain = GracefulDrain(plane, installation)
    drain.install()
    _set_budgets(plane, {"nodes": "0", "reasons": ["Drifted", "Underutilized"]})
    with installation.controller(), installation.hooks(), drain.serving():
        plane.api.apply_objects(
            POLICY | {"spec": surge_only(POLICY["spec"] | {"strategy": strategy})}
        )
        # The status shows that Metacontroller has started, which must not count as rotation time.
        wait_until(
            "the RotationPolicy has a status",
            lambda: plane.api.get("RotationPolicy", pool.NAME).get("status"),
            LONGEST,
        )
        yield


ARMS: Final[Mapping[str, Callable[[ControlPlane], AbstractContextManager[None]]]] = {
    NODEROTATION: partial(_noderotation, "Surge"),
    MOVE_FIRST: partial(_noderotation, "MoveFirst"),
    KARPENTER: _karpenter_alone,
}


def run_arm(arm: str, records: Path) -> Figures:
    """Replace all nodes once, and return the figures. The history and the logs are left in ``records``."""
    with ControlPlane(programs()) as plane:
        fill(plane.api)
        with ARMS[arm](plane), Recorder(plane.api, RECORDED) as history:
            try:
                earlier_reads = _reads(plane)
                started = _replace_nodes(plane)
                figures = observe(history.changes, started)
                return replace(figures, reads=_reads(plane) - earlier_reads)
            finally:
                history.write(records / "history.jsonl")
                for log in plane.logs.glob("*.log"):
                    if log != plane.audit_log:
                        shutil.copy(log, records)


def _reads(plane: ControlPlane) -> int:
    """Return how many get and list calls the hook server has made so far."""
    # The log is created for the first call of one of noderotation's ServiceAccounts.
    if not plane.audit_log.exists():
        return 0
    return sum(not call.writes for call in calls(plane.audit_log))


def _set_budgets(plane: ControlPlane, *more: Object) -> None:
    disruption = {"budgets": [pool.KARPENTERS_BUDGET, *more]}
    plane.api.patch("NodePool", pool.NAME, {"spec": {"disruption": disruption}})


def _replace_nodes(plane: ControlPlane) -> float:
    """Change the template, wait until the workloads run on new nodes, and return the time of the change."""
    api = plane.api

    def claims() -> set[str]:
        return {claim["metadata"]["name"] for claim in api.find("NodeClaim")}

    old, started = claims(), time.monotonic()
    api.patch("NodePool", pool.NAME, TEMPLATE_CHANGE)
    wait_until("all old nodes are gone", lambda: not old & claims(), LONGEST, every=2)
    wait_until("all Pods are Ready", lambda: pods_are_ready(api), LONGEST, every=2)
    # The watches may be slightly behind the lists.
    time.sleep(2)
    return started
