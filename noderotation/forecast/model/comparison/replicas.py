"""Group the Pods of a snapshot by workload, and find out what limits the eviction of each Pod."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta
from typing import NamedTuple

from hooks import names
from hooks.rotation.checks.may_move.budgets import is_operator_managed, is_role_pdb
from hooks.rotation.health.controllers import workload_of
from hooks.rotation.model.eviction import refuses_eviction
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import FINISHED_PHASES, Budget, Pod, pdb_selects_pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Workload
from hooks.rotation.state.workloads import workloads_of
from noderotation.forecast.model.engine.evictions import POD_START
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.movable import usual_start_time
from noderotation.forecast.model.engine.nodes import workloads_in_motion
from noderotation.forecast.model.engine.provisioning import may_strand, why_stranded


class Replica(NamedTuple):
    """One Pod of a workload, with its node and its PodDisruptionBudgets (PDBs)."""

    pod: Pod
    # None if the Pod has no node, or if Karpenter does not manage the node.
    claim: Claim | None
    # The PDBs that limit the Pod's eviction. PDBs that an operator opens during a drain are left out.
    budgets: tuple[Budget, ...] = ()
    # Whether a PDB protects this Pod and none of its peers, as is usual for the primary of a database.
    has_role_pdb: bool = False
    # Whether a rotation in progress has used up the PDB, which therefore opens again by itself.
    is_recovering: bool = False
    # Why no NodePool provisions a node for the Pod's replacement, or "" if one does.
    stranded: str = ""
    # How long the Pod's replacement takes to become Ready once it has a node.
    start_time: timedelta = POD_START

    @property
    def blocker(self) -> str:
        """What refuses the eviction of a Pod that blocks a drain."""
        budgets = (f"PodDisruptionBudget {each.name}" for each in self.budgets)
        return self.lasting_blocker or next(budgets, names.DO_NOT_DISRUPT)

    @property
    def lasting_blocker(self) -> str:
        """What refuses every eviction of the Pod, however long the drain waits, or "" if nothing does."""
        if self.pod.do_not_disrupt == names.TRUE and not self.is_kept_from_moving_by_pdb:
            return names.DO_NOT_DISRUPT
        return self._lasting_pdb_blocker

    @property
    def is_kept_from_moving_by_pdb(self) -> bool:
        """Whether the Pod has ``move-in-window``, so that its PDB is the blocker to remove first."""
        return self.pod.consents_to_move and bool(self._lasting_pdb_blocker)

    @property
    def _lasting_pdb_blocker(self) -> str:
        if len(self.budgets) > 1:
            return f"{len(self.budgets)} overlapping PodDisruptionBudgets"
        if self.budgets and self.budgets[0].never_allows:
            return f"PodDisruptionBudget {self.budgets[0].name}"
        return ""

    @property
    def exhausted_budget(self) -> Budget | None:
        """The Pod's PDB if it allows no eviction now, but would allow one if all its Pods were healthy."""
        budget = self.budgets[0] if len(self.budgets) == 1 else None
        is_exhausted = budget and budget.allowed <= 0 and not (budget.never_allows or budget.stale)
        return budget if is_exhausted and not self.is_recovering else None


Replicas = Mapping[Workload, Sequence[Replica]]


def replicas_of(fleet: Fleet, safety: Mapping[str, Safety]) -> Replicas:
    """Return the running and pending Pods of each workload. A Pod without an owner is its own workload.

    ``safety`` has the ``spec.safety`` of each NodePool's RotationPolicy. Pods that belong to their node,
    such as those of DaemonSets, are left out.
    """
    groups: defaultdict[Workload, list[Pod]] = defaultdict(list)
    for pods in fleet.pods.values():
        for pod in pods:
            is_over = pod.deleting or pod.phase in FINISHED_PHASES
            if not (is_over or pod.is_daemon or pod.mirror or pod.surge_for or pod.unreadable):
                owner = workload_of(pod)
                identity = owner.identity if owner else (pod.namespace, "Pod", pod.name)
                # The Deployment of a streaming job's manager also owns workers that never restart.
                groups[Workload(*identity, finite=pod.runs_to_completion)].append(pod)
    claims = {claim.node_name: claim for claim in fleet.claims.values() if claim.node_name}
    moving = workloads_in_motion(fleet)
    return {
        workload: tuple(_with_budgets(fleet, groups[workload], claims, safety, moving))
        for workload in sorted(groups, key=lambda each: (each.identity, each.finite))
    }


def _with_budgets(
    fleet: Fleet,
    pods: Sequence[Pod],
    claims: Mapping[str, Claim],
    safety: Mapping[str, Safety],
    moving: frozenset[str],
) -> Iterator[Replica]:
    near = fleet.pdbs_near(pods)
    # A new node has yet to pull the images, however fast the last start was.
    start_time = max(usual_start_time(pods), POD_START)
    for pod in pods:
        claim = claims.get(pod.node_name)
        selecting = (pdb for pdb in near if pdb_selects_pod(pdb, pod))
        budgets: tuple[Budget, ...] = ()
        if pod.ready:
            budgets = tuple(selecting)
        elif pod.phase == "Running":
            # A PDB that lacks healthy Pods also protects the running Pods that are not Ready.
            budgets = tuple(pdb for pdb in selecting if refuses_eviction(pdb, pod))
        stranded = ""
        is_recreated = pod.controller_kind and not pod.runs_to_completion
        if claim is not None and is_recreated and may_strand(fleet, claim):
            stranded = why_stranded(fleet, claim, pod)
        if len(budgets) != 1 or claim is None:
            yield Replica(pod, claim, budgets, stranded=stranded, start_time=start_time)
            continue
        has_role = is_role_pdb(fleet, budgets[0], pod)
        is_managed = claim.pool in safety and is_operator_managed(safety[claim.pool], budgets[0])
        is_recovering = bool(moving and moving & workloads_of((pod,), budgets))
        limiting = () if has_role or is_managed else budgets
        yield Replica(pod, claim, limiting, has_role, is_recovering, stranded, start_time)
