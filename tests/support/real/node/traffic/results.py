"""The cells of the table, each of which is stored in its own file. As a program, this prints the table."""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from enum import Enum
from pathlib import Path

from tests.support.real.node import layout


class Arm(Enum):
    """What replaces the node. The values of noderotation's arms are their strategies."""

    EXPIRY = "Karpenter's expiry"
    DRIFT = "Karpenter's drift"
    SURGE = "Surge"
    MOVEFIRST = "MoveFirst"

    @property
    def is_noderotation(self) -> bool:
        """Whether the arm has a RotationPolicy and the graceful drain."""
        return self in (Arm.SURGE, Arm.MOVEFIRST)


class Situation(Enum):
    """What happens in the night."""

    HEALTHY = "A healthy night"
    REGISTRY = "The registry is down"
    CRASH = "The servers crash on new nodes"
    PAUSE = "The registry is down, and a user pauses"


WORKLOAD_TITLES = {
    "single": "A single replica",
    "two": "Two replicas on one node",
    "three": "Three replicas with a PDB",
    "protected": "Two replicas with minAvailable: 2",
    "stateful": "A single StatefulSet",
    "by-single": "A bystander Deployment",
    "by-stateful": "A bystander StatefulSet",
}


@dataclass(frozen=True)
class Result:
    """One night. ``sent`` counts the requests to each Service, and ``failed`` is by workload."""

    commit: str
    sent: int
    failed: dict[str, int]
    is_replaced: bool
    outages: list[str]
    events: list[str]


def cell_name(arm: Arm, situation: Situation) -> str:
    """Return the name of a cell's test, NodePool and file."""
    return f"{arm.name}-{situation.name}".lower()


def protected_cell_name(arm: Arm, situation: Situation) -> str:
    """Return the name of the night on which only the workload ``protected`` runs on the old node."""
    return f"{cell_name(arm, situation)}-pdb"


def save(cell: str, result: Result) -> None:
    """Write a result to the folder from which the launcher copies it to the checkout."""
    folder = layout.folder() / layout.RESULTS
    folder.mkdir(exist_ok=True)
    (folder / f"{cell}.json").write_text(json.dumps(asdict(result), indent=2))


def load(folder: Path) -> dict[str, Result]:
    """Return the stored result of each cell."""
    return {file.stem: Result(**json.loads(file.read_text())) for file in folder.glob("*.json")}


def table(results: Mapping[str, Result]) -> str:
    """Return the failed requests as a Markdown table, in which a cell without a result has a dash."""
    if not results:
        return "No night has been measured."
    rows = [["Situation", "Workload", *(arm.value for arm in Arm)], ["---"] * (len(Arm) + 2)]
    for situation in Situation:
        nights = [results.get(cell_name(arm, situation)) for arm in Arm]
        own_nights = [results.get(protected_cell_name(arm, situation)) for arm in Arm]
        heading = situation.value
        for workload, title in WORKLOAD_TITLES.items():
            measured = own_nights if workload == "protected" else nights
            counts = [_describe_count(night, workload) for night in measured]
            rows.append([heading, title, *counts])
            heading = ""
        rows.append(["", "*Was the node replaced?*", *map(_describe_replacement, nights)])
    sent = " or ".join(sorted({f"{result.sent:,}" for result in results.values()}))
    commits = ", ".join(sorted({result.commit for result in results.values()}))
    lines = [f"| {' | '.join(row)} |" for row in rows]
    return "\n".join([f"Failed requests of {sent} to each Service, at {commits}:", "", *lines])


def _describe_count(night: Result | None, workload: str) -> str:
    # A result from an earlier commit can lack the workload.
    if night is None or workload not in night.failed:
        return "-"
    return f"{night.failed[workload]:,}"


def _describe_replacement(night: Result | None) -> str:
    if night is None:
        return "-"
    return "yes" if night.is_replaced else "no"


if __name__ == "__main__":
    print(table(load(layout.KEPT_RESULTS)))
