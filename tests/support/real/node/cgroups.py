"""Child cgroups for a run, so that the containers stay within the caller's limits."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.support.waiting import wait_until


@contextmanager
def child_cgroups(name: str) -> Iterator[list[Path]]:
    """Create a child of this process's cgroup in every hierarchy, and remove the children afterwards."""
    with ExitStack() as created:
        children = [parent / name for parent in _own_cgroups()]
        for child in children:
            child.mkdir()
            created.callback(_remove, child)
            for setting in ("cpuset.cpus", "cpuset.mems"):
                # A new cpuset is empty, and accepts no process.
                if (child / setting).exists():
                    (child / setting).write_text((child.parent / setting).read_text())
        yield children


def _own_cgroups() -> Iterator[Path]:
    mounts = [line.split() for line in Path("/proc/self/mounts").read_text().splitlines()]
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        for _, target, kind, options, *_ in mounts:
            is_v1 = kind == "cgroup" and {*controllers.split(",")} <= {*options.split(",")}
            if is_v1 or (kind == "cgroup2" and not controllers):
                yield Path(target + path)


def _remove(cgroup: Path) -> None:
    for child in cgroup.iterdir():
        if child.is_dir():
            _remove(child)
    tasks = cgroup / "tasks" if (cgroup / "tasks").exists() else cgroup / "cgroup.threads"
    wait_until(f"the processes in {cgroup} have exited", lambda: not tasks.read_text(), 60)
    cgroup.rmdir()
