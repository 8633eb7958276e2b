"""Put everything that the user has to do into an order in which no step makes Karpenter drain a node."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Final, Literal

from noderotation.forecast.ownership import KUBECTL
from noderotation.forecast.release import INSTALL_COMMAND
from noderotation.forecast.suggest.pool_changes import PoolChange

POLICY_FILE: Final = "policies.yaml"


@dataclass(frozen=True, slots=True)
class Step:
    """One thing to do. It is safe to stop after any step."""

    action: Literal["changeNodePools", "install", "applyPolicies"]
    message: str
    commands: Sequence[str] = ()
    for_git: Sequence[PoolChange] = ()
    """The changes that belong in a manifest, because its next apply would revert a command."""


def steps_of(changes: Sequence[PoolChange], *, installs: bool, applies: bool) -> list[Step]:
    """Return the steps for the ordered ``changes``, the chart and the policies, where they are needed."""
    later = [each for each in changes if each.follows_policies]
    steps = _pool_steps(each for each in changes if each not in later)
    if installs:
        steps.append(Step("install", "Install noderotation", (INSTALL_COMMAND,)))
    if applies:
        message = f"Save the policies as {POLICY_FILE}, and apply them"
        if later:
            message += '. Stop here if `noderotation status` says "not protected"'
        steps.append(Step("applyPolicies", message, (f"kubectl apply -f {POLICY_FILE}",)))
    return steps + _pool_steps(later)


def _pool_steps(changes: Iterable[PoolChange]) -> list[Step]:
    steps = []
    for purpose, group in groupby(changes, lambda change: change.purpose):
        alike = list(group)
        # A user of kubectl can run the command, but has to change the file too.
        commands = [change.command for change in alike if change.manager in {"", KUBECTL}]
        for_git = [change for change in alike if change.manager]
        steps.append(Step("changeNodePools", purpose, commands, for_git))
    return steps
