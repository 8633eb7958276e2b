"""The result of one cluster, in a form that can be saved and read again."""

import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

from noderotation.simulator.cluster.scheduling.resources import amounts_of
from tests.support.twin.clusters import Group, Setup
from tests.support.twin.finishing_rules import hours_to_patch_movable_nodes, unfinished_business
from tests.support.twin.measures import (
    MISSING,
    Outage,
    harm_by_workload,
    long_outages,
    measure,
    missing_pod_hours,
)
from tests.support.twin.move_rules import limit_of
from tests.support.twin.standstill import has_missed_a_page, measure_standstill
from tests.support.twin.timeline import Timeline, is_work, node_of
from tests.support.twin.verdict import (
    breaches,
    healthy_pods_stopped_by_day,
    unrequested_starts_outside_windows,
)


@dataclass(frozen=True)
class Result:
    seed: int
    group: str
    arrivals: list[str]
    pools: int
    nodes: int
    """The number of nodes with stock Karpenter at the end."""
    requested_share: float
    """The share of those nodes' CPUs that the workloads request."""
    windows_a_week: int
    default_consolidation: bool
    breaches: list[str]
    measures: dict[str, dict[str, float]]
    """The value of each measure, by set-up."""
    harm: dict[str, dict[str, dict[str, int]]]
    """The measures that concern a single workload, by set-up and workload."""
    long_outages: list[str] = field(default_factory=list)
    """One sentence for each outage of over an hour in the run with noderotation."""
    follows_status: bool = False
    starts_outside_windows: int = 0
    """The rotations that noderotation started outside the windows without a user's request."""
    stopped_by_day: int = 0
    """The Ready Pods that those rotations stopped."""
    hours_to_patch: float = 0
    """The longest time for which noderotation left a node that could be moved on an outdated image."""
    missed_page: bool | None = None
    """Whether noderotation paged too late for a bad image, or never. It is None without such an image."""
    missing_with_good_image: float | None = None
    """The Pod-hours that the same cluster lacks with noderotation if its bad image is a good one."""

    def has(self, name: str) -> bool:
        return all(name in each for each in self.measures.values())

    def value(self, setup: Setup, name: str) -> float:
        return self.measures[setup.value][name]

    @property
    def misses_more_pods(self) -> bool:
        """Whether the cluster lacks over a tenth more Pod-hours than with stock Karpenter."""
        return self.value(Setup.NODEROTATION, MISSING) > 1.1 * self.value(Setup.ALONE, MISSING)

    def to_line(self) -> str:
        return json.dumps(asdict(self)) + "\n"


def result_of(runs: Mapping[Setup, Timeline], with_good_image: Timeline | None = None) -> Result:
    ours = runs[Setup.NODEROTATION]
    alone = runs[Setup.ALONE]
    cluster = alone.cluster
    nodes = alone.before("Node", cluster.end)
    pods = (pod for pod in alone.before("Pod", cluster.end) if is_work(pod) and node_of(pod))
    requests = (pod["spec"]["containers"][0]["resources"]["requests"] for pod in pods)
    requested = sum(amounts_of(each)["cpu"] for each in requests)
    allocatable = sum(amounts_of(node["status"]["allocatable"])["cpu"] for node in nodes)
    unfinished = unfinished_business(ours) if cluster.group.is_ordinary else []
    anyway = None if with_good_image is None else sum(missing_pod_hours(with_good_image).values())
    return Result(
        seed=cluster.seed,
        group=cluster.group.value,
        arrivals=[arrival.name for arrival in cluster.arrivals],
        pools=len(cluster.pools),
        nodes=len(nodes),
        requested_share=float(requested / allocatable),
        windows_a_week=len(cluster.days),
        default_consolidation=cluster == cluster.with_default_consolidation(),
        breaches=breaches(ours, alone) + unfinished,
        measures={
            setup.value: {**measure(run), **measure_standstill(run)} for setup, run in runs.items()
        },
        harm={setup.value: harm_by_workload(run) for setup, run in runs.items()},
        long_outages=[_describe(ours, outage) for outage in long_outages(ours)],
        follows_status=ours.cluster.follows_status,
        starts_outside_windows=len(unrequested_starts_outside_windows(ours)),
        stopped_by_day=len(healthy_pods_stopped_by_day(ours)),
        hours_to_patch=hours_to_patch_movable_nodes(ours),
        missed_page=has_missed_a_page(ours),
        missing_with_good_image=anyway,
    )


def _describe(run: Timeline, outage: Outage) -> str:
    limit = limit_of(run, outage)
    return f"{outage} (a known limit: {limit})" if limit else str(outage)


def read_results(files: Iterable[Path]) -> list[Result]:
    """Return the saved results. If several files have the same seed, the last file counts."""
    lines = (line for file in files for line in file.read_text().splitlines())
    by_seed = {result.seed: result for result in (Result(**json.loads(line)) for line in lines)}
    return [by_seed[seed] for seed in sorted(by_seed)]


def by_group(results: Sequence[Result]) -> dict[Group, list[Result]]:
    """Return the results of each group that has any."""
    groups = {group: [each for each in results if each.group == group.value] for group in Group}
    return {group: members for group, members in groups.items() if members}


def costs_of_bad_images(results: Iterable[Result]) -> tuple[float, float]:
    """Return the Pod-hours that the bad images have cost with noderotation, and with stock Karpenter.

    Both leave out what the same clusters lack with a good image, such as the Pods of each scale-up.
    """
    compared = [each for each in results if each.missing_with_good_image is not None]
    anyway = sum(each.missing_with_good_image or 0 for each in compared)
    ours, alone = (sums(compared, each)[MISSING] for each in (Setup.NODEROTATION, Setup.ALONE))
    return ours - anyway, alone - anyway


def sums(results: Iterable[Result], setup: Setup) -> Counter[str]:
    total = Counter[str]()
    for result in results:
        total.update(result.measures[setup.value])
    return total
