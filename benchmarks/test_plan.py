"""What ``noderotation plan`` and ``suggest`` cost, from the start of their process to the last line.

Seconds depend on the machine, so each bound on time is a ratio. It compares a command with a reference
workload that runs just before it, or with the same command on a smaller cluster. A bound leaves room
for a machine that shares its cores, on which single ratios differ by a factor of two.

Two clusters have far too short windows, so that ``suggest`` tries many stronger settings. Their benchmarks
bound the number of simulations, and only print the time.
"""

import json
import sys
from pathlib import Path
from subprocess import run
from typing import Any, NamedTuple

import pytest

from benchmarks.runs import median_of_runs
from tests.support.forecast.dumps import Object, at, budget, dump, fleet, pod
from tests.support.forecast.large_fleet import large_fleet

# A process inherits the peak memory of the one that starts it, so a small one stands in between.
MEASURE = """
import resource, subprocess, sys
subprocess.run([sys.executable, "-c", *sys.argv[1:]])
used = resource.getrusage(resource.RUSAGE_CHILDREN)
unit = 1 if sys.platform == "darwin" else 1024
print(used.ru_utime + used.ru_stime, used.ru_maxrss * unit / 1e6, file=sys.stderr)
"""
COMMAND = "import noderotation; noderotation.main()"
COUNTING_COMMAND = f"""
import atexit
from noderotation.forecast.model.engine import simulation
simulate = simulation.simulate
count = 0
def counted(*arguments, **options):
    global count
    count += 1
    return simulate(*arguments, **options)
simulation.simulate = counted
atexit.register(lambda: print(count))
{COMMAND}
"""
"""Runs the command, and prints the number of its simulations as the last line."""
REFERENCE = """
import copy
objects = [{"name": f"node-{n}", "labels": {"zone": n % 3}, "pods": [n, n + 1]} for n in range(1000)]
for _ in range(150):
    sorted(copy.deepcopy(objects), key=lambda each: (each["labels"]["zone"], each["name"]))
"""
"""Work for the interpreter that uses no code of noderotation. Changing it changes every bound."""
COMMON_FLAGS = ("--at", at("0s"), "--output", "json")
SHORT_HOURS = "--days Tue,Sat --start 02:00 --end 02:30"


class Usage(NamedTuple):
    """The CPU time and the peak memory of a process, and its output."""

    seconds: float
    megabytes: float
    output: str


def usage_of(program: str, *arguments: str) -> Usage:
    """Run a Python program in a new process."""
    command = [sys.executable, "-c", MEASURE, program, *arguments]
    done = run(command, capture_output=True, text=True, check=True)
    seconds, megabytes = map(float, done.stderr.split()[-2:])
    return Usage(seconds, megabytes, done.stdout)


def measured(command: str, file: Path, *flags: str) -> tuple[dict[str, float], dict[str, Any]]:
    """Run the reference and then a command. Return the command's figures and its JSON output."""
    reference = usage_of(REFERENCE)
    used = usage_of(COMMAND, command, str(file), *COMMON_FLAGS, *flags)
    figures = {
        "seconds": used.seconds,
        "megabytes": used.megabytes,
        "seconds of the reference": reference.seconds,
        "time / reference": used.seconds / reference.seconds,
    }
    return figures, json.loads(used.output)


def simulations_of_suggest(folder: Path, objects: list[Object], *flags: str) -> int:
    """Run ``suggest`` once, print its CPU time, and return the number of its simulations."""
    file = folder / "dump.json"
    file.write_text(dump(*objects))
    used = usage_of(COUNTING_COMMAND, "suggest", str(file), *COMMON_FLAGS, *flags)
    result, count = used.output.rsplit(maxsplit=1)
    print(f"\n{count} simulations in {used.seconds:.3g} seconds")
    assert json.loads(result)["policies"]
    return int(count)


def measured_plan(folder: Path, objects: list[Object], span: str) -> dict[str, float]:
    """Return the figures of one plan."""
    file = folder / "dump.json"
    file.write_text(dump(*objects))
    figures, result = measured("plan", file, "--for", span)
    print(f"\n{file.stat().st_size / 1e6:.1f} MB for {span}: {result['summary']}")
    assert result["summary"]["rotations"] > 0
    return figures


@pytest.mark.parametrize("spread", [0.95, 0], ids=["of all ages", "born together"])
def test_a_year_of_1000_nodes(tmp_path: Path, spread: float) -> None:
    def measure() -> dict[str, float]:
        small = measured_plan(tmp_path, fleet(250, 60, spread=spread), "365d")
        large = measured_plan(tmp_path, fleet(1000, 60, spread=spread), "365d")
        return large | {"time / 250 nodes": large["seconds"] / small["seconds"]}

    used = median_of_runs(measure)
    assert used["time / reference"] < 9
    # Work that grows with the square of the nodes would take up to 16 times as long.
    assert used["time / 250 nodes"] < 4
    assert used["megabytes"] < 120


@pytest.mark.parametrize("spread", [0.95, 0], ids=["of all ages", "born together"])
def test_a_month_of_100_nodes(tmp_path: Path, spread: float) -> None:
    objects = fleet(100, 14, spread=spread)
    used = median_of_runs(lambda: measured_plan(tmp_path, objects, "30d"))
    assert used["time / reference"] < 3


def with_large_pods(nodes: int) -> list[Object]:
    """Return a cluster with 20 Pods of 5 KB on each node."""
    ballast = {f"example.com/key-{n}": "x" * 65 for n in range(50)}
    pods = [pod(f"app{n % 499}", f"api-{n // 20:04}", ballast) for n in range(nodes * 20)]
    budgets = [budget(f"app{n}", 1) for n in range(200)]
    return [*fleet(nodes, 60), *pods, *budgets]


def test_a_dump_of_100_megabytes(tmp_path: Path, *, brief: bool) -> None:
    if brief:
        pytest.skip("a brief run leaves out the largest input")

    def measure() -> dict[str, float]:
        small = measured_plan(tmp_path, with_large_pods(250), "30d")
        large = measured_plan(tmp_path, with_large_pods(1000), "30d")
        return large | {"time / 250 nodes": large["seconds"] / small["seconds"]}

    used = median_of_runs(measure)
    assert used["time / reference"] < 16
    assert used["time / 250 nodes"] < 6


def sharing_all_workloads(objects: list[Object]) -> list[Object]:
    """Spread the Pods of each Deployment over all NodePools, so that all rotations wait for each other."""
    nodes = [each["metadata"]["name"] for each in objects if each["kind"] == "Node"]
    for n, each in enumerate(objects):
        if each["kind"] == "Pod" and "pod-template-hash" in each["metadata"]["labels"]:
            each["spec"]["nodeName"] = nodes[n * 37 % len(nodes)]
    return objects


@pytest.mark.parametrize(
    ("hours", "shared"),
    [("", False), ("", True), (SHORT_HOURS, False)],
    ids=["separate pools", "linked pools", "separate pools with short hours"],
)
def test_suggest_for_150_nodes(tmp_path: Path, hours: str, *, shared: bool, brief: bool) -> None:
    if brief and (shared or not hours):
        pytest.skip("a brief run measures only one of the clusters")
    file, objects = tmp_path / "dump.json", large_fleet()
    file.write_text(dump(*(sharing_all_workloads(objects) if shared else objects)))

    def measure() -> dict[str, float]:
        figures, result = measured("suggest", file, *hours.split())
        assert result["policies"]
        return figures

    assert median_of_runs(measure)["time / reference"] < 10


def test_suggest_for_overloaded_linked_pools(tmp_path: Path, *, brief: bool) -> None:
    if brief:
        pytest.skip("a brief run measures only one of the clusters")
    objects = sharing_all_workloads(large_fleet())
    assert 0 < simulations_of_suggest(tmp_path, objects, *SHORT_HOURS.split()) <= 13


def multiplied(objects: list[Object], times: int, *, in_own_pools: bool) -> list[Object]:
    """Return so many copies of a cluster. The copies share the NodePools, or each has its own."""
    result = []
    for n in range(times):
        for each in json.loads(json.dumps(objects)):
            meta, suffix = each["metadata"], f"-{n}"
            if each["kind"] == "NodePool" and not in_own_pools:
                if "replicas" in each["spec"]:
                    each["spec"]["replicas"] *= times
                result += [] if n else [each]
                continue
            meta["namespace" if "namespace" in meta else "name"] += suffix
            for part in (each["spec"], each.get("status", {})):
                if "nodeName" in part:
                    part["nodeName"] += suffix
            if in_own_pools and "karpenter.sh/nodepool" in meta.get("labels", {}):
                meta["labels"]["karpenter.sh/nodepool"] += suffix
            result.append(each)
    return result


def test_suggest_for_overloaded_pools_of_ten_times_the_size(tmp_path: Path, *, brief: bool) -> None:
    if brief:
        pytest.skip("a brief run leaves out the largest input")
    objects = multiplied(large_fleet(), 10, in_own_pools=False)
    assert 0 < simulations_of_suggest(tmp_path, objects) <= 18


def test_suggest_for_ten_times_the_pools(tmp_path: Path, *, brief: bool) -> None:
    if brief:
        pytest.skip("a brief run leaves out the largest input")
    small, large = tmp_path / "small.json", tmp_path / "large.json"
    small.write_text(dump(*large_fleet()))
    large.write_text(dump(*multiplied(large_fleet(), 10, in_own_pools=True)))

    def measure() -> dict[str, float]:
        few, _ = measured("suggest", small)
        many, result = measured("suggest", large)
        assert result["policies"]
        return many | {"time / 150 nodes": many["seconds"] / few["seconds"]}

    assert median_of_runs(measure)["time / 150 nodes"] <= 10
