"""Put everything that the user has to do into an order in which no step makes Karpenter drain a node."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Final, Literal

from noderotation.forecast.ownership import KUBECTL
from noderotation.forecast.recommended import CHART_VALUES
from noderotation.forecast.release import INSTALL_COMMAND, Release
from noderotation.forecast.suggest.pool_changes import (
    ADD_RESERVE,
    BLOCK_AND_PAUSE,
    BLOCK_DRIFT,
    PAUSE,
    PoolChange,
)

POLICY_FILE: Final = "policies.yaml"


@dataclass(frozen=True, slots=True)
class Step:
    """One thing to do. It is safe to stop after any step."""

    action: Literal["changeNodePools", "install", "applyPolicies"]
    message: str
    commands: Sequence[str] = ()
    required: bool = True
    """Whether the suggested policies rely on the step."""
    helm_values: Mapping[str, object] = field(default_factory=dict)
    for_git: Sequence[PoolChange] = ()
    """The changes that belong in a manifest, because its next apply would revert a command."""


def steps_of(
    changes: Sequence[PoolChange], install: Step | None, *, applies: bool, manages: bool = False
) -> list[Step]:
    """Return the steps for the ordered ``changes``, the Helm values and the policies, where they are needed.

    The optional changes drift nodes, so they wait until drift is blocked and a policy rotates those nodes.
    With ``manages``, it is the hook server that blocks drift, which the user has to verify.
    """
    first = [each for each in changes if each.required and not each.follows_policies]
    steps = _pool_steps(first)
    if install is not None:
        steps.append(install)
    if applies:
        command = f"kubectl apply -f {POLICY_FILE}"
        message = f"Save the policies as {POLICY_FILE}, and apply them"
        if manages:
            message += '. Stop here if `noderotation status` says "not protected"'
        steps.append(Step("applyPolicies", message, (command,)))
    return steps + _pool_steps(change for change in changes if change not in first)


def install_step(release: Release | None) -> Step:
    """Return the step that installs the recommended set-up, or that adds it to the existing installation."""
    values: dict[str, object] = {"recommended": True, **CHART_VALUES}
    if release is None:
        return Step("install", "Install noderotation", (INSTALL_COMMAND,), helm_values=values)
    message = "Turn on the recommended set-up, unless you have done so"
    return _upgrade_step(release, message, "recommended=true", values)


def permission_step(release: Release | None) -> Step:
    """Return the step that lets an existing installation keep the disruption budgets."""
    message = "Allow noderotation to patch NodePools, unless you have done so"
    values: dict[str, object] = {"manageBudgets.enabled": True}
    return _upgrade_step(release, message, "manageBudgets.enabled=true", values)


def _upgrade_step(
    release: Release | None, message: str, flags: str, values: Mapping[str, object]
) -> Step:
    if release is not None and (command := release.upgrade_command(flags)):
        return Step("install", message, (command,), helm_values=values)
    return Step("install", f"{message}. Its chart value is {flags}", helm_values=values)


def _pool_steps(changes: Iterable[PoolChange]) -> list[Step]:
    steps = []
    for topic, group in groupby(changes, _topic):
        alike = list(group)
        purposes = {change.purpose for change in alike}
        message = alike[0].purpose if len(purposes) == 1 else topic
        # A user of kubectl can run the command, but has to change the file too.
        commands = [change.command for change in alike if change.manager in {"", KUBECTL}]
        for_git = [change for change in alike if change.manager]
        steps.append(Step("changeNodePools", message, commands, alike[0].required, for_git=for_git))
    return steps


def _topic(change: PoolChange) -> str:
    if change.adds_reserve:
        return ADD_RESERVE
    # One step adds all disruption budgets, even if some NodePools need only one kind.
    return BLOCK_AND_PAUSE if change.purpose in {BLOCK_DRIFT, PAUSE} else change.purpose
