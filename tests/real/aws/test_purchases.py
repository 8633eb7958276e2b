"""noderotation launches no more instances than Karpenter's drift, and gets the same capacity type.

Each situation has two equal NodePools. In a shortage, each has its own zones, so that both runs have to
discover the shortage themselves.
"""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

import pytest

from tests.support.real.aws.mock.cloud import Instance
from tests.support.real.aws.mock.images import NEW_RELEASE
from tests.support.real.aws.night import AwsNight
from tests.support.real.aws.purchases import SITUATIONS, Situation
from tests.support.real.e2e.progress import Say


@dataclass(slots=True)
class Run:
    situation: Situation
    night: AwsNight
    error: BaseException | None = None


def _create_old_node(run: Run) -> None:
    night = run.night
    situation = run.situation
    night.add_node_class(private_network=situation.shortage is not None)
    half = situation.pods // 2
    apps = (
        night.app("a", situation.cpu, half, situation.memory),
        night.app("b", situation.cpu, situation.pods - half, situation.memory),
    )
    for app in apps if situation.spreads_by_host else ():
        spread = {
            "topologyKey": "kubernetes.io/hostname",
            "maxSkew": situation.pods,
            "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": app["spec"]["selector"],
        }
        app["spec"]["template"]["spec"]["topologySpreadConstraints"] = [spread]
    departing = []
    if situation.departed_cpu is not None:
        departing.append(night.app("departing", situation.departed_cpu))
    # If the NodePool came first, Karpenter could launch a node before it has seen all Pods.
    night.api.apply_objects(*apps, *departing)
    pods = situation.pods + len(departing)
    night.wait_until("all Pods are unschedulable", lambda: _count_unschedulable(night) == pods)
    night.add_pool(*situation.requirements)
    night.run(*apps, *departing)
    for workload in departing:
        night.remove_workload(workload)
    (old,) = night.old_instances
    if situation.shortage is not None:
        night.cloud.sell_out(night.network, partial(situation.shortage, old.offering))


def _count_unschedulable(night: AwsNight) -> int:
    conditions = [one for pod in night.world.pods() for one in pod["status"].get("conditions", ())]
    return sum(condition.get("reason") == "Unschedulable" for condition in conditions)


def _let_karpenter_replace(run: Run) -> None:
    run.night.allow_karpenters_drift()
    run.night.pin(NEW_RELEASE)
    run.night.await_rotation()


def _let_noderotation_replace(run: Run) -> None:
    run.night.govern()
    run.night.pin(NEW_RELEASE)
    run.night.await_rotation()
    run.night.verify_safety()


def _side_by_side(step: Callable[[Run], None], *runs: Run) -> None:
    """Take the step in each run that has not failed, and keep any error for that run's test."""
    with ThreadPoolExecutor(len(runs)) as threads:
        started = [(run, threads.submit(step, run)) for run in runs if run.error is None]
    for run, future in started:
        run.error = future.exception()


@pytest.fixture(scope="module")
def runs(
    selected: list[str], new_night: Callable[[str], AwsNight]
) -> Iterator[dict[str, tuple[Run, Run]]]:
    """Yield the finished runs of Karpenter and of noderotation, by situation."""
    drifts = {name: Run(SITUATIONS[name], new_night(f"{name}-drift")) for name in selected}
    moves = {name: Run(SITUATIONS[name], new_night(f"{name}-move")) for name in selected}
    _side_by_side(_create_old_node, *drifts.values(), *moves.values())
    # Karpenter's drift also launches nodes for the pending Pods of other NodePools, such as a placeholder.
    _side_by_side(_let_karpenter_replace, *drifts.values())
    _side_by_side(_let_noderotation_replace, *moves.values())
    yield {name: (drifts[name], moves[name]) for name in selected}
    for run in (*drifts.values(), *moves.values()):
        run.night.remove()


@pytest.mark.parametrize("name", SITUATIONS)
def test_the_purchase_matches_karpenters(
    name: str, runs: dict[str, tuple[Run, Run]], say: Say
) -> None:
    drift, move = runs[name]
    lines = (
        f"{name}:",
        f"  old node      {_describe(move.night.old_instances)}",
        f"  Karpenter     {_describe(drift.night.launched())}",
        f"  noderotation  {_describe(move.night.launched())}",
    )
    say("\n".join(lines))
    for run in (drift, move):
        if run.error is not None:
            raise run.error
    assert _describe(move.night.old_instances) == _describe(drift.night.old_instances)
    if drift.situation.shortage is not None:
        assert _has_met_the_shortage(drift.night)
        assert _has_met_the_shortage(move.night)
    launched_for_move = len(move.night.launched())
    launched_for_drift = len(drift.night.launched())
    assert launched_for_move <= launched_for_drift
    assert _capacity_types(move.night) == _capacity_types(drift.night)
    assert move.night.attempts() == 1


def _has_met_the_shortage(night: AwsNight) -> bool:
    return any(offering.zone in night.network.zones for offering in night.cloud.refused)


def _capacity_types(night: AwsNight) -> set[str]:
    return {instance.offering.capacity_type for instance in night.launched()}


def _describe(instances: list[Instance]) -> str:
    offerings = [instance.offering for instance in instances]
    names = [
        f"{one.instance_type.name} ({one.capacity_type}, zone {one.zone[-1]})" for one in offerings
    ]
    price = sum(offering.price for offering in offerings)
    return f"${price:.4f}/h  {' + '.join(names)}"
