"""Describe the changes to NodePools that go with the suggested policies, as kubectl commands."""

import json
import shlex
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from typing import Any, Final

from hooks import names
from hooks.rotation.disruption.budgets import budget_for, without_drift_block
from hooks.rotation.model.codes import Code
from hooks.rotation.model.disruption import DRIFTED, MAX_BUDGETS
from hooks.rotation.model.durations import format_human_duration, format_manifest_duration
from hooks.rotation.model.policy import DEFAULT_POLICY
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.policy.consolidation import ALWAYS, pauses_between
from hooks.rotation.policy.max_age import lowered_max_age
from hooks.rotation.policy.schedule import ASSUMED_GRACE_PERIOD
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.unrotatable import is_retired
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.ownership import KUBECTL, manager_of_fields
from noderotation.forecast.snapshot import Snapshot
from noderotation.forecast.suggest.budgets import Budgets
from noderotation.forecast.suggest.grace_period import offers_grace_period
from noderotation.forecast.suggest.needs import GIB, Needs, Request, longer_expire_after
from noderotation.forecast.suggest.selectors import POLICY_LABEL

BLOCK_DRIFT: Final = "Block Karpenter's drift, also in Git if the NodePools are there"
PAUSE: Final = "Pause consolidation around the windows, also in Git if the NodePools are there"
BLOCK_AND_PAUSE: Final = "Block Karpenter's drift and pause consolidation, also in Git"
ADD_RESERVE: Final = (
    "Lengthen expireAfter, so that a blocked node outlives maxAge instead of expiring. This drifts all"
    " nodes once. To keep expireAfter, run this again with a lower --max-age"
)
_GRACE: Final = format_manifest_duration(ASSUMED_GRACE_PERIOD)
_RETIRED: Final = "retired"
"""An annotation for the template. Its only purpose is to drift the nodes."""


@dataclass(frozen=True, slots=True)
class PoolChange:
    """One change to some NodePools."""

    purpose: str
    """An instruction that says why, and what else the change causes. It has no final period."""
    patch: Mapping[str, object]
    """The change as a JSON merge patch."""
    pools: tuple[str, ...] = ()
    required: bool = True
    """Whether the suggested policies rely on the change."""
    follows_policies: bool = False
    """Whether a required change is safe only once the hook server has blocked Karpenter's drift."""
    drifts: bool = False
    """Whether the change alters the template, so that the existing nodes become Drifted."""
    label: str = ""
    """The argument of ``kubectl label``, if the change concerns only a label."""
    fixes: Code | None = None
    """The finding that ``check`` reports until this optional change is made."""
    manager: str = ""
    """The tool that would revert ``command``, so that the change belongs in the manifests."""

    @property
    def adds_reserve(self) -> bool:
        """Whether the change lengthens ``expireAfter``."""
        return self.fixes is Code.MAX_AGE_WITHOUT_RESERVE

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


def pool_changes(
    needs: Sequence[Needs],
    cluster: Snapshot,
    budgets: Mapping[str, Budgets],
    request: Request,
    now: datetime,
) -> list[PoolChange]:
    """Return the changes that turn each NodePool into its counterpart in ``cluster``, and optional ones.

    The changes are in the order in which to make them. Drift is blocked first, because a higher limit or a
    changed template could otherwise let Karpenter replace nodes at once.
    """
    kinds = (
        partial(_add_budgets, budgets=budgets),
        partial(_raise_limits, budgets=budgets),
        _label,
        _limit_drains,
        partial(_add_reserve, request=request, now=now),
        partial(_retire, request=request, now=now),
    )
    manifests = {each["metadata"]["name"]: each for each in cluster.inputs.pool_manifests}
    changes: list[PoolChange] = []
    for kind in kinds:
        alike: defaultdict[tuple[str, ...], list[tuple[PoolChange, str]]] = defaultdict(list)
        for each in needs:
            if not each.is_skipped and (change := kind(each, cluster.fleet)):
                name = each.pool.name
                change = _with_manager(change, manifests[name])
                alike[change.purpose, change.command, change.manager].append((change, name))
        changes += (replace(same[0][0], pools=tuple(n for _, n in same)) for same in alike.values())
    return changes


def _with_manager(change: PoolChange, manifest: Mapping[str, Any]) -> PoolChange:
    manager = manager_of_fields(manifest, change.patch)
    # A handwritten file does not show how it is applied.
    if manager == KUBECTL and not manifest["metadata"].get("uid"):
        return change
    return replace(change, manager=manager)


def _add_budgets(needs: Needs, _: Fleet, *, budgets: Mapping[str, Budgets]) -> PoolChange | None:
    own = budgets[needs.pool.name]
    if own.is_managed or not (needs.takes_over_drift or own.adds_pause):
        return None
    # A merge patch replaces the whole list, so one patch has all budgets.
    patch = {"spec": {"disruption": {"budgets": list(own.disruption.budgets)}}}
    if not own.adds_pause:
        return PoolChange(BLOCK_DRIFT, patch)
    return PoolChange(BLOCK_AND_PAUSE if needs.takes_over_drift else PAUSE, patch)


def _raise_limits(
    needs: Needs, changed: Fleet, *, budgets: Mapping[str, Budgets]
) -> PoolChange | None:
    limits = {
        name: f"{amount // GIB}Gi" if amount >= GIB else format_quantity(amount)
        for name, amount in changed.node_pools[needs.pool.name].limits.items()
        if amount != needs.pool.limits[name]
    }
    if not limits:
        return None
    purpose = "Raise the limits, so that they allow a new node"
    patch = {"spec": {"limits": limits}}
    is_later = needs.takes_over_drift and budgets[needs.pool.name].is_managed
    return PoolChange(purpose, patch, follows_policies=is_later)


def _label(needs: Needs, changed: Fleet) -> PoolChange | None:
    value = changed.node_pools[needs.pool.name].labels.get(POLICY_LABEL)
    if value == needs.pool.labels.get(POLICY_LABEL):
        return None
    return PoolChange(
        "Label the NodePools, so that the right policy selects them",
        {"metadata": {"labels": {POLICY_LABEL: value}}},
        label=f"{POLICY_LABEL}={value}",
    )


def _limit_drains(needs: Needs, changed: Fleet) -> PoolChange | None:
    if not offers_grace_period(needs, changed):
        return None
    purpose = (
        f"Let future drains force-delete Pods after {_GRACE} instead of hanging ({Code.TGP_UNSET})."
        " This drifts all nodes, so noderotation rotates them"
    )
    patch = {"spec": {"template": {"spec": {"terminationGracePeriod": _GRACE}}}}
    return PoolChange(purpose, patch, required=False, drifts=True, fixes=Code.TGP_UNSET)


def _add_reserve(needs: Needs, _: Fleet, *, request: Request, now: datetime) -> PoolChange | None:
    # The template applies only to new nodes, and a retired NodePool gets none.
    if is_retired(needs.pool):
        return None
    longer = longer_expire_after(needs, request, now)
    if longer is None or needs.policy is None or needs.policy.max_age is None:
        return None
    expire_after = format_manifest_duration(longer)
    reserve = format_human_duration(longer - needs.policy.max_age)
    other_way = "remove maxAge"
    if lower := lowered_max_age(Timetable(needs.policy, needs.pool, now)):
        other_way = f"run this again with --max-age {format_manifest_duration(lower)}"
    purpose = (
        f"Lengthen expireAfter to {expire_after}, so that a blocked node outlives maxAge by up to"
        f" {reserve}. This drifts all nodes once. To keep expireAfter, {other_way}"
    )
    patch = {"spec": {"template": {"spec": {"expireAfter": expire_after}}}}
    return PoolChange(
        purpose, patch, required=False, drifts=True, fixes=Code.MAX_AGE_WITHOUT_RESERVE
    )


def _retire(needs: Needs, changed: Fleet, *, request: Request, now: datetime) -> PoolChange | None:
    """Return the change with which Karpenter moves the Pods to other NodePools, in the windows."""
    if needs.left_out != "retired" or not changed.claims_of(needs.pool.name):
        return None
    # Karpenter drains a node only when the new one is Ready, so it must stop before the window ends.
    pauses = pauses_between(request.windows_for(needs.current), DEFAULT_POLICY.ready_timeout, now)
    budgets = list(without_drift_block(changed.node_pools[needs.pool.name].disruption.of_user))
    budgets += (each for pause in pauses if (each := budget_for(pause, DRIFTED)) not in budgets)
    if ALWAYS in pauses or len(budgets) > MAX_BUDGETS:
        return None
    purpose = (
        "Let Karpenter empty the NodePool that has a limit of 0. This drifts all its nodes, and allows"
        " their replacement only in the windows"
    )
    if needs.current and any(each.end > now for each in needs.current.exclusions):
        purpose += ". Karpenter ignores the policy's exclusions, so wait until they are over"
    # One patch has both parts, so that the nodes never drift without the budgets.
    template = {"metadata": {"annotations": {_RETIRED: names.TRUE}}}
    patch = {"spec": {"disruption": {"budgets": budgets}, "template": template}}
    return PoolChange(purpose, patch, required=False, drifts=True)
