"""Select the records that ``noderotation history`` shows, by NodePool, node, workload and outcome."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from hooks.history.model import NodeFacts, RotationRecord
from hooks.protocol.manifests.suggestions import closest_names
from noderotation.forecast.history.archive import Archive
from noderotation.forecast.history.incidents import PoolIncident, incidents_of
from noderotation.forecast.history.node_ages import NodeAge, known_nodes, node_ages
from noderotation.forecast.history.period import Period
from noderotation.forecast.history.pod_names import owners_of_pod
from noderotation.forecast.history.unknowns import (
    MISSING_CLAIMS,
    MISSING_INPUT,
    NO_POLICY,
    Unknown,
    unknowns_of,
)
from noderotation.forecast.wording import counted, short_node_name


@dataclass(frozen=True, slots=True)
class Filters:
    """What the user asked for. An empty member selects everything."""

    pools: Sequence[str] = ()
    node: str = ""
    workload: str = ""
    outcomes: Collection[str] = ()

    def selects(self, record: RotationRecord) -> bool:
        """Return whether the record is of the wanted node, workload and outcome."""
        return (
            (not self.outcomes or record.outcome in self.outcomes)
            and (not self.node or self.node in node_names(record.node))
            and self.names_one_of(record.workloads)
        )

    def names_one_of(self, workloads: Sequence[str]) -> bool:
        """Return whether the wanted workload is among these, or no particular one is wanted."""
        return not self.workload or any(self.workload in workload_names(each) for each in workloads)


@dataclass(frozen=True, slots=True)
class History:
    """The result of ``noderotation history``."""

    archive: Archive
    period: Period
    filters: Filters
    records: Sequence[RotationRecord]
    """The selected records of the period, oldest first."""
    earlier: Sequence[RotationRecord]
    """The selected records from before the period, oldest first."""
    nodes: Sequence[NodeAge]
    """The nodes with the name that the user asked for. A Node's name can be used again."""
    unknowns: Sequence[Unknown]
    notes: Sequence[str]
    incidents: Sequence[PoolIncident]


def node_names(node: NodeFacts) -> tuple[str, ...]:
    """Return the names under which ``--node`` finds a node."""
    return node.node_claim, node.name, short_node_name(node.name)


def workload_names(workload: str) -> tuple[str, ...]:
    """Return the names under which ``--workload`` finds a workload such as "Deployment shop/web"."""
    return workload, workload.rpartition(" ")[2]


def similar_workloads(archive: Archive, wanted: str) -> str:
    """Return a sentence that names similar workloads, if there are any and no record has the wanted one."""
    # Only the form that the user has tried is suggested.
    form = 0 if " " in wanted else 1
    moved = {workload_names(each)[form] for record in archive.records for each in record.workloads}
    if not moved or wanted in moved:
        return ""
    return f"The closest names are {', '.join(map(repr, closest_names(wanted[:253], moved)))}."


def _workload_of_pod(archive: Archive, wanted: str) -> str | None:
    """Return the recorded workload that is meant if ``wanted`` is the name of a Pod, and otherwise None."""
    recorded = {each for record in archive.records for each in record.workloads}
    if any(wanted in workload_names(each) for each in recorded):
        return None
    owners = owners_of_pod(wanted, recorded)
    return owners[0] if len(owners) == 1 else None


def select_history(
    archive: Archive, period: Period, filters: Filters, notes: Sequence[str]
) -> History:
    """Return the records that the filters select, and the gaps in which such records can be missing."""
    if filters.workload and (owner := _workload_of_pod(archive, filters.workload)):
        notes = [f"{filters.workload} is named like a Pod of {owner}, which is shown.", *notes]
        filters = replace(filters, workload=owner)
    nodes = [
        age
        for age in (known_nodes(archive, period.until) if filters.node else ())
        if filters.node in node_names(age.node)
    ]
    selected = [record for record in archive.records if filters.selects(record)]
    claims = {record.node.node_claim for record in selected}
    cut = sum(r.more_workloads > 0 and r.times.ended_at in period for r in archive.records)
    if filters.workload and cut:
        notes = [*notes, f"The list of workloads is incomplete in {counted(cut, 'record')}."]
    if filters.workload and not any(filters.names_one_of(r.workloads) for r in archive.records):
        unlisted = (
            "Only rotations record their workloads. The history does not show the Pods that Karpenter"
            " moved by expiry, consolidation or drift."
        )
        if similar := similar_workloads(archive, filters.workload):
            notes = [f"No record has that workload. {similar}", *notes]
        notes = [unlisted, *notes]
    return History(
        archive,
        period,
        filters,
        [record for record in selected if record.times.ended_at in period],
        [record for record in selected if record.times.ended_at < period.since],
        nodes,
        [
            each
            for each in unknowns_of(archive, period, node_ages(archive, period))
            # A list of records does not depend on NodeClaims or on NodePools without a policy.
            if (each.code, each.objects) != (MISSING_INPUT, ("NodeClaim",))
            and each.code != MISSING_CLAIMS
            and (each.code != NO_POLICY or filters.pools)
        ],
        notes,
        [
            each
            for each in incidents_of(archive, period)
            if not (filters.node or filters.outcomes) or each.incident.node_claim in claims
            if filters.names_one_of(each.incident.workloads)
        ],
    )
