"""What ``noderotation plan`` costs, from the start of its process to the last line."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from subprocess import run

import pytest

from benchmarks.runs import median_of_runs, require_below
from tests.forecast.dumps import Object, at, budget, dump, fleet, pod
from tests.forecast.large_fleet import large_fleet

# A process inherits the peak memory of the one that starts it, so a small one stands in between.
MEASURE = """
import resource, subprocess, sys
subprocess.run([sys.executable, "-c", "from noderotation.commands.main import main; main()", *sys.argv[1:]])
used = resource.getrusage(resource.RUSAGE_CHILDREN)
unit = 1 if sys.platform == "darwin" else 1024
print(used.ru_utime + used.ru_stime, used.ru_maxrss * unit / 1e6, file=sys.stderr)
"""


def measured(folder: Path, objects: list[Object], span: str) -> dict[str, float]:
    """Seconds of processor time, and megabytes."""
    file = folder / "dump.json"
    file.write_text(dump(*objects))
    flags = ["plan", str(file), "--for", span, "--at", at("0s"), "--output", "json"]
    done = run([sys.executable, "-c", MEASURE, *flags], capture_output=True, text=True, check=True)
    seconds, megabytes = map(float, done.stderr.split()[-2:])
    summary = json.loads(done.stdout)["summary"]
    print(
        f"\n{file.stat().st_size / 1e6:.1f} MB for {span}: {seconds:.2f} s, {megabytes:.0f} MB; {summary}"
    )
    assert summary["rotations"] > 0
    return {"seconds": seconds, "megabytes": megabytes}


@pytest.mark.parametrize("spread", [0.95, 0], ids=["of all ages", "born together"])
def test_a_year_of_1000_nodes(tmp_path: Path, spread: float) -> None:
    used = median_of_runs(lambda: measured(tmp_path, fleet(1000, 60, spread=spread), "365d"))
    assert used["seconds"] < 10
    assert used["megabytes"] < 500


@pytest.mark.parametrize("spread", [0.95, 0], ids=["of all ages", "born together"])
def test_a_month_of_100_nodes(tmp_path: Path, spread: float) -> None:
    objects = fleet(100, 14, spread=spread)
    # On a virtual machine, the same work can take almost twice the CPU time for several seconds.
    require_below({"seconds": 1}, lambda: measured(tmp_path, objects, "30d"), lead=9, most=61)


def test_a_dump_of_100_megabytes(tmp_path: Path, *, brief: bool) -> None:
    size = 100 if brief else 1000
    ballast = {f"example.com/key-{n}": "x" * 65 for n in range(50)}
    pods = [pod(f"app{n % 499}", f"api-{n // 20:04}", ballast) for n in range(size * 20)]
    budgets = [budget(f"app{n}", 1) for n in range(200)]
    objects = [*fleet(size, 60), *pods, *budgets]
    assert median_of_runs(lambda: measured(tmp_path, objects, "30d"))["seconds"] < 30


def sharing_all_workloads(objects: list[Object]) -> list[Object]:
    """Spread the Pods of each Deployment over all NodePools, so that all rotations wait for each other."""
    nodes = [each["metadata"]["name"] for each in objects if each["kind"] == "Node"]
    for n, each in enumerate(objects):
        if each["kind"] == "Pod" and "pod-template-hash" in each["metadata"]["labels"]:
            each["spec"]["nodeName"] = nodes[n * 37 % len(nodes)]
    return objects


@pytest.mark.parametrize("shared", [False, True], ids=["separate pools", "linked pools"])
@pytest.mark.parametrize(
    "hours", ["", "--days Tue,Sat --start 02:00 --end 02:30"], ids=["default hours", "overloaded"]
)
def test_suggest_for_150_nodes(tmp_path: Path, hours: str, *, shared: bool, brief: bool) -> None:
    if brief and (shared or not hours):
        pytest.skip("a brief run measures only one of the clusters")
    file, objects = tmp_path / "dump.json", large_fleet()
    file.write_text(dump(*(sharing_all_workloads(objects) if shared else objects)))
    flags = ["suggest", str(file), "--at", at("0s"), "--output", "json", *hours.split()]

    def measure() -> dict[str, float]:
        command = [sys.executable, "-c", MEASURE, *flags]
        done = run(command, capture_output=True, text=True, check=True)
        assert json.loads(done.stdout)["policies"]
        return {"seconds": float(done.stderr.split()[-2])}

    assert median_of_runs(measure)["seconds"] < 10
