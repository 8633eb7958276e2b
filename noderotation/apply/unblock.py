"""Hand drifted nodes back to Karpenter, for ``noderotation sweep``."""

from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime

from hooks import names
from hooks.cluster.admin import AdminClient
from hooks.cluster.bulk import Failure
from hooks.cluster.errors import ClusterError, NotServed, Refused
from hooks.cluster.parsing import parse_named
from hooks.cluster.responses import Json
from hooks.protocol.disruption import parse_disruption
from hooks.protocol.karpenter import parse_nodeclaim
from hooks.protocol.manifests.nodepool_file import parse_nodepool_file
from hooks.protocol.policy import parse_policy
from hooks.rotation.disruption.budgets import active_until, drift_budgets_of
from hooks.rotation.disruption.unrenewed import block_end, is_blocked_by_user
from hooks.rotation.model.disruption import BudgetPurpose, ManagedBudgets
from hooks.rotation.model.policy import Policy
from hooks.rotation.state.records import to_annotation
from noderotation.apply.edits import Edit
from noderotation.apply.writer import Writer
from noderotation.forecast.faulty_drains import faulty_drain_warning
from noderotation.forecast.static_budgets import unblocking_of
from noderotation.forecast.wording import local, named_pools
from noderotation.output.compact_yaml import yaml_line


@dataclass(slots=True)
class Unblocked:
    """What has happened to the disruption budgets of the NodePools, or would happen in a dry run."""

    edits: list[Edit] = field(default_factory=list)
    for_git: list[Edit] = field(default_factory=list)
    blocked: list[str] = field(default_factory=list)
    """The NodePools in which Karpenter still replaces no drifted node."""
    removable: list[str] = field(default_factory=list)
    """Those of the ``blocked`` NodePools in which ``--unblock-drift`` would end the block."""
    notes: list[str] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)


def find_blocked(cluster: AdminClient) -> Unblocked:
    """Return the NodePools whose drift is blocked, and change nothing."""
    # The sweep has listed the NodePools too, and reports if that fails.
    with suppress(ClusterError):
        pools = {each["metadata"]["name"]: each for each in cluster.list_nodepools()}
        result = Unblocked(blocked=[name for name, each in pools.items() if _blocks_drift(each)])
        policies: tuple[Policy, ...] = ()
        with suppress(ClusterError):
            policies = _remaining_policies(cluster) if result.blocked else ()
        for name in result.blocked:
            _explain_block(pools[name], policies, result)
        paused = (name for name, each in pools.items() if parse_disruption(each).own)
        if left := [name for name in paused if name not in result.blocked]:
            result.notes.append(
                f"The disruption budgets that noderotation added to {named_pools(left)} stay. To remove"
                " them, add --unblock-drift."
            )
        return result
    return Unblocked()


def _explain_block(stored: Json, policies: tuple[Policy, ...], result: Unblocked) -> None:
    """Add to ``result`` how the NodePool's drift block can end."""
    pool = parse_nodepool_file(stored).pool
    now = datetime.now(UTC)
    remaining = {"spec": {"disruption": {"budgets": unblocking_of(pool, policies, now).budgets}}}
    if _blocks_drift(remaining):
        result.notes.append(
            f"The disruption budget that blocks drift in NodePool {pool.name} seems to be your own. To"
            " remove it, edit the NodePool."
        )
        return
    result.removable.append(pool.name)
    end = block_end(pool, now)
    if end is not None and not is_blocked_by_user(pool):
        result.notes.append(
            f"noderotation's drift block in NodePool {pool.name} ends by itself on {local(end, UTC)}."
        )


def _blocks_drift(nodepool: object) -> bool:
    disruption = parse_disruption(nodepool)
    timed = disruption.own_for(BudgetPurpose.DRIFT)
    if timed is not None and active_until(timed.manifest, datetime.now(UTC)):
        return True
    return drift_budgets_of(disruption).always_block


def faulty_drain_warnings(cluster: AdminClient) -> list[str]:
    """Return a warning for each NodePool whose working nodes Karpenter would replace with faulty ones."""
    # The sweep lists the same objects, and reports if that fails.
    with suppress(ClusterError):
        pools = [parse_nodepool_file(each).pool for each in cluster.list_nodepools()]
        claims = [parse_named(parse_nodeclaim, "NodeClaim", c) for c in cluster.list_nodeclaims()]
        return list(filter(None, (faulty_drain_warning(pool, claims) for pool in pools)))
    return []


def unblock_drift(cluster: AdminClient, *, dry_run: bool) -> Unblocked:
    """Remove the disruption budgets for noderotation from each NodePool that no other tool manages."""
    try:
        pools = cluster.list_nodepools()
        policies = _remaining_policies(cluster)
    except NotServed:
        return Unblocked()
    except ClusterError as error:
        return Unblocked(failures=[Failure(names.NODEPOOL_KIND, "*", str(error))])
    result = Unblocked()
    for stored in pools:
        pool = parse_nodepool_file(stored).pool
        change = unblocking_of(pool, policies, datetime.now(UTC))
        is_blocked = _blocks_drift(stored)
        record = ManagedBudgets(()) if change.needs_record else None
        if change.removed or pool.disruption.managed != record:
            remaining = {"spec": {"disruption": {"budgets": change.budgets}}}
            patch: Json = dict(remaining) if change.removed else {}
            if pool.disruption.managed != record:
                text = None if record is None else to_annotation(record)
                patch["metadata"] = {"annotations": {names.MANAGED_BUDGETS: text}}
            edit = Edit(names.NODEPOOL_KIND, pool.name, stored, patch)
            if _make(cluster, edit, result, dry_run=dry_run):
                is_blocked = _blocks_drift(remaining)
            if not drift_budgets_of(parse_disruption(remaining)).budgets:
                result.notes.append(
                    f"No other disruption budget of NodePool {pool.name} applies to drift, so Karpenter can"
                    ' replace all drifted nodes at once. Add {nodes: "10%", reasons: [Drifted]}.'
                )
        if is_blocked:
            result.blocked.append(pool.name)
        result.notes += (
            f"NodePool {pool.name} keeps the disruption budget {yaml_line(each)}, because no annotation"
            " shows that noderotation added it. Unless it is your own, remove it."
            for each in pool.disruption.unrecorded
        )
        for budgets, effect in (
            (change.other_blocks, "blocks drift"),
            (change.other_pauses, "pauses consolidation"),
        ):
            result.notes += (
                f"NodePool {pool.name} keeps the disruption budget {yaml_line(each)}, which {effect},"
                " because it seems to be your own. To remove it, edit the NodePool."
                for each in budgets
            )
    return result


def _make(cluster: AdminClient, edit: Edit, result: Unblocked, *, dry_run: bool) -> bool:
    """Make the edit if possible, add the outcome to ``result``, and return whether it was made."""
    if edit.manager:
        result.for_git.append(edit)
        return False
    try:
        if not dry_run:
            Writer(cluster.connection).write(edit)
    except ClusterError as error:
        result.failures.append(Failure(edit.kind, edit.name, str(error)))
        return False
    result.edits.append(edit)
    return True


def _remaining_policies(cluster: AdminClient) -> tuple[Policy, ...]:
    # The CRD, or the permission to read its objects, may have been uninstalled already.
    with suppress(NotServed, Refused):
        parsed = map(parse_policy, cluster.list_policies())
        return tuple(policy for policy in parsed if isinstance(policy, Policy))
    return ()
