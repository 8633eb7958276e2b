"""Defines what is reported about a NodePool that is not protected."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from hooks.rotation.disruption.managed import Obstacle
from hooks.rotation.model.durations import format_timestamp


@dataclass(frozen=True, slots=True)
class Gap:
    """What Karpenter can do to a NodePool that is not protected, why, and what the user should do."""

    obstacle: Obstacle
    drift: bool
    """Whether Karpenter's drift is not blocked, or its block is running out."""
    consolidation: bool
    why: str
    advice: str
    """A sentence. If there are ``budgets``, it ends with a colon."""
    budgets: tuple[Mapping[str, object], ...] = ()
    """The disruption budgets that the user can add to the NodePool's manifest."""
    drift_from: datetime | None = None
    """When the drift block runs out, if it is still active."""

    @property
    def cause(self) -> str:
        """The risk, and why it exists."""
        risks = []
        if self.drift:
            later = (
                "" if self.drift_from is None else f" from {format_timestamp(self.drift_from)} on"
            )
            risks.append(f"replace Drifted nodes at any hour{later}")
        if self.consolidation:
            risks.append("consolidate nodes during a rotation")
        return f"Karpenter can {' and '.join(risks)}. {self.why}"

    @property
    def lines(self) -> list[str]:
        """Each of the ``budgets`` as one line of YAML."""
        return [_yaml(each) for each in self.budgets]

    @property
    def fix(self) -> str:
        """The advice with its ``budgets``, on one line."""
        return f"{self.advice} {', '.join(self.lines)}." if self.budgets else self.advice

    @property
    def message(self) -> str:
        """The whole text on one line."""
        return f"{self.cause} {self.fix}"


def _yaml(budget: Mapping[str, object]) -> str:
    members = (
        f"{key}: [{', '.join(value)}]" if isinstance(value, list) else f"{key}: {json.dumps(value)}"
        for key, value in budget.items()
    )
    return f"{{{', '.join(members)}}}"
