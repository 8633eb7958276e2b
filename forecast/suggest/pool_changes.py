"""Describe the changes to NodePools that go with the suggested policies, as kubectl commands."""

from __future__ import annotations

import json
import shlex
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from forecast.model.fleet import Fleet
from forecast.suggest.needs import GIB, Needs, disruption_of
from forecast.suggest.selectors import POLICY_LABEL
from forecast.wording import counted
from hooks.rotation.model.codes import Code
from hooks.rotation.model.durations import format_manifest_duration
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.policy.schedule import ASSUMED_GRACE_PERIOD

_GRACE: Final = format_manifest_duration(ASSUMED_GRACE_PERIOD)


@dataclass(frozen=True, slots=True)
class PoolChange:
    """One change to some NodePools."""

    purpose: str
    """A phrase that says why, and that can follow "Run this"."""
    patch: Mapping[str, object]
    """The change as a JSON merge patch."""
    pools: tuple[str, ...] = ()
    required: bool = True
    """Whether the forecast assumes the change."""
    drifts: bool = False
    """Whether the change alters the template, so that Karpenter replaces the existing nodes."""
    label: str = ""
    """The argument of ``kubectl label``, if the change concerns only a label."""
    fixes: Code | None = None
    """The finding that ``check`` reports until this optional change is made."""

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


def pool_changes(needs: Sequence[Needs], changed: Fleet) -> list[PoolChange]:
    """Return the changes that turn each NodePool into its counterpart in ``changed``, and optional ones.

    The changes are in the order in which to make them. A label comes after the change that it relies on.
    """
    alike: defaultdict[str, list[tuple[PoolChange, str]]] = defaultdict(list)
    outside = sum(each.outside_windows for each in needs if each.takes_over_drift)
    for each in (each for each in needs if not each.left_out):
        for change in _changes_of(each, changed, outside):
            alike[change.command].append((change, each.pool.name))
    merged = [replace(same[0][0], pools=tuple(name for _, name in same)) for same in alike.values()]
    return sorted(
        merged, key=lambda change: (not change.required, bool(change.label), change.purpose)
    )


def _changes_of(needs: Needs, changed: Fleet, outside: int) -> Iterator[PoolChange]:
    old = needs.pool
    new = changed.node_pools[needs.pool.name]
    if needs.takes_over_drift:
        # A merge patch replaces the whole list.
        budgets = list(disruption_of(changed, new.name).budgets)
        purpose = (
            f"so that Karpenter does not replace {counted(outside, 'Drifted node')} outside the"
            " maintenance windows"
        )
        yield PoolChange(purpose, {"spec": {"disruption": {"budgets": budgets}}})
    limits = {
        name: f"{amount // GIB}Gi" if amount >= GIB else format_quantity(amount)
        for name, amount in new.limits.items()
        if amount != old.limits[name]
    }
    if limits:
        yield PoolChange(
            "so that the NodePool's limits allow a new node", {"spec": {"limits": limits}}
        )
    value = new.labels.get(POLICY_LABEL)
    if value != old.labels.get(POLICY_LABEL):
        yield PoolChange(
            "so that the right RotationPolicy selects the NodePool",
            {"metadata": {"labels": {POLICY_LABEL: value}}},
            label=f"{POLICY_LABEL}={value}",
        )
    if old.termination_grace_period is None:
        purpose = f"so that future drains force-delete Pods after {_GRACE} instead of hanging"
        patch = {"spec": {"template": {"spec": {"terminationGracePeriod": _GRACE}}}}
        yield PoolChange(purpose, patch, required=False, drifts=True, fixes=Code.TGP_UNSET)
