"""Describe the changes to NodePools, and order all steps so that none makes Karpenter drain a node."""

import json
import shlex
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Final, Literal

from hooks.rotation.model.quantity import format_quantity
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.ownership import KUBECTL, manager_of_fields
from noderotation.forecast.release import INSTALL_COMMAND
from noderotation.forecast.snapshot import Snapshot
from noderotation.forecast.suggest.needs import GIB, Needs
from noderotation.forecast.suggest.selectors import POLICY_LABEL

POLICY_FILE: Final = "policies.yaml"


@dataclass(frozen=True, slots=True)
class PoolChange:
    """One change to some NodePools."""

    purpose: str
    """An instruction that says why, and what else the change causes. It has no final period."""
    patch: Mapping[str, object]
    """The change as a JSON merge patch."""
    pools: tuple[str, ...] = ()
    follows_policies: bool = False
    """Whether the change is safe only once the hook server has blocked Karpenter's drift."""
    label: str = ""
    """The argument of ``kubectl label``, if the change concerns only a label."""
    manager: str = ""
    """The tool that would revert ``command``, so that the change belongs in the manifests."""

    @property
    def command(self) -> str:
        """The kubectl command that makes the change, quoted for a POSIX shell."""
        if self.label:
            return shlex.join(
                ["kubectl", "label", "--overwrite", "nodepool", *self.pools, self.label]
            )
        patch = json.dumps(self.patch, separators=(",", ":"))
        return shlex.join(
            ["kubectl", "patch", "nodepool", *self.pools, "--type=merge", "-p", patch]
        )


def pool_changes(needs: Sequence[Needs], cluster: Snapshot) -> list[PoolChange]:
    """Return the changes that turn each NodePool into its counterpart in ``cluster``, in their order."""
    manifests = {each["metadata"]["name"]: each for each in cluster.inputs.pool_manifests}
    changes: list[PoolChange] = []
    for kind in (_label, _raise_limits):
        alike: defaultdict[tuple[str, ...], list[tuple[PoolChange, str]]] = defaultdict(list)
        for each in needs:
            if not each.is_skipped and (change := kind(each, cluster.fleet)):
                name = each.pool.name
                manager = manager_of_fields(manifests[name], change.patch)
                # A handwritten file does not show how it is applied.
                if manager != KUBECTL or manifests[name]["metadata"].get("uid"):
                    change = replace(change, manager=manager)
                alike[change.purpose, change.command, change.manager].append((change, name))
        changes += (replace(same[0][0], pools=tuple(n for _, n in same)) for same in alike.values())
    return changes


def _raise_limits(needs: Needs, changed: Fleet) -> PoolChange | None:
    limits = {
        name: f"{amount // GIB}Gi" if amount >= GIB else format_quantity(amount)
        for name, amount in changed.node_pools[needs.pool.name].limits.items()
        if amount != needs.pool.limits[name]
    }
    if not limits:
        return None
    purpose = "Raise the limits, so that they allow a new node"
    # A higher limit could otherwise let Karpenter replace Drifted nodes at once.
    return PoolChange(purpose, {"spec": {"limits": limits}}, follows_policies=True)


def _label(needs: Needs, changed: Fleet) -> PoolChange | None:
    value = changed.node_pools[needs.pool.name].labels.get(POLICY_LABEL)
    if value == needs.pool.labels.get(POLICY_LABEL):
        return None
    return PoolChange(
        "Label the NodePools, so that the right policy selects them",
        {"metadata": {"labels": {POLICY_LABEL: value}}},
        label=f"{POLICY_LABEL}={value}",
    )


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
