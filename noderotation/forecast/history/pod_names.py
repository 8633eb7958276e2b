"""Tell from the name of a Pod which workload it belonged to. The records do not list Pods."""

import re
from collections.abc import Iterable
from typing import Final

_GENERATED: Final = "[bcdfghjklmnpqrstvwxz2456789]"
"""The characters of the hashes and random endings that Kubernetes adds to names."""
_RANDOM_LENGTH: Final = 5
_RANDOM: Final = f"{_GENERATED}{{{_RANDOM_LENGTH}}}"
_MAX_GENERATED_LENGTH: Final = 63
"""Kubernetes shortens the beginning of a generated name, so that the name is not longer than this."""
_ENDINGS: Final = {
    "Deployment": f"-{_GENERATED}{{1,10}}-{_RANDOM}",
    "StatefulSet": r"-\d+",
}
_OTHER_ENDINGS: Final = rf"-\d+|(-\d+|-{_GENERATED}{{1,10}})?-{_RANDOM}"


def owners_of_pod(pod: str, workloads: Iterable[str]) -> list[str]:
    """Return those workloads, such as "Deployment shop/web", whose Pods have names like ``pod``.

    ``pod`` is written as NAMESPACE/NAME. Of the workloads "web" and "web-2", only the longer name counts.
    """
    pod = pod.removeprefix("Pod ")
    owners = {workload for workload in workloads if _could_own(workload, pod)}
    longest = max((len(_name_of(owner)) for owner in owners), default=0)
    return sorted(owner for owner in owners if len(_name_of(owner)) == longest)


def _name_of(workload: str) -> str:
    return workload.rpartition(" ")[2]


def _could_own(workload: str, pod: str) -> bool:
    kind, _, name = workload.rpartition(" ")
    ending = _ENDINGS.get(kind, _OTHER_ENDINGS)
    if pod.startswith(name) and re.fullmatch(ending, pod.removeprefix(name)):
        return True
    if len(pod.partition("/")[2]) != _MAX_GENERATED_LENGTH or kind == "StatefulSet":
        return False
    # The name was shortened, somewhere in the hash or in the workload's own name.
    beginning = pod[:-_RANDOM_LENGTH]
    if name.startswith(beginning):
        return True
    return re.fullmatch(f"{re.escape(name)}-{_GENERATED}*", beginning) is not None
