"""Records what a rotation moves, and lets only one node at a time be drained onto an unproven revision.

A rotation onto an unproven revision is a canary. From the decision to delete the canary's node until its
verification has ended, no other node of the NodePool is drained. No other rotation starts beside a canary
either, so that few successors stand idle in the meantime.

A node with Metacontroller's only Pod is the last choice for a canary, and so is one that runs only the Pods
of Metacontroller and noderotation. Those Pods prove no revision. A node that was created after the first
candidate became Drifted is not chosen, so that frequent images starve no node.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from hooks.rotation.health.controllers import ready_pods_to_move, workloads_of_pods
from hooks.rotation.health.departures import Departure, with_departed_workloads
from hooks.rotation.health.recovery import count_before_drain, slow_startups
from hooks.rotation.health.revisions import expected_revision, proven_at
from hooks.rotation.health.verdict import is_unsteady
from hooks.rotation.health.versions import version_hashes, workload_hash
from hooks.rotation.model.lane import Lane, Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.state.sharing import ready_before_other_drains


def plan_verification(
    obs: Observation,
    reader: Reader,
    policy: Policy,
    claim: Claim,
    mode: Mode,
    successor: Claim | None = None,
    departures: Sequence[Departure] = (),
) -> VerificationRecord | None:
    """Return the workloads that a drain of the NodeClaim's Node would move, or None if there are none.

    Without ``successor``, the record assumes the revision that the NodePool's next node is expected to have.
    The workloads of ``departures`` are included, although their Pods have left the Node.
    """
    workloads = tuple(count_before_drain(reader, claim.node_name, policy.safety, obs.now))
    if not workloads and not departures:
        return None
    awaited = ready_before_other_drains(reader, policy, claim.name)
    workloads = tuple(each.awaiting(awaited.get(each.identity, 0)) for each in workloads)
    revision = expected_revision(obs) if successor is None else successor.revision
    proven = proven_at(
        reader,
        obs.all_claims,
        revision,
        policy.safety,
        obs.now,
        first=claim.name,
        counts_own_pods=False,
    )
    unproven = proven is None or proven > obs.now
    # After a workload has not recovered, nodes are drained one at a time until a rotation succeeds.
    canary = unproven or obs.pool.is_under_suspicion
    pods = ready_pods_to_move(reader.pods_on(claim.node_name))
    timeout = policy.safety.recovery_timeout
    unsteady = workloads_of_pods(pod for pod in pods if is_unsteady(pod, obs.now, timeout))
    record = VerificationRecord(
        claim=claim.name,
        started=obs.now.replace(microsecond=0),
        workloads=workloads,
        old=claim.revision,
        surge=mode is Mode.SURGE,
        canary=canary,
        proven=None if canary == unproven else not unproven,
        outdated=claim.drifted and revision in {None, claim.revision},
        startups=slow_startups(pods),
        versions=version_hashes(pods),
        unsteady=tuple(map(workload_hash, unsteady)),
    )
    if successor is not None:
        record = replace(
            record,
            started=min(claim.started_at, obs.now).replace(microsecond=0),
            new=successor.revision,
            successor=successor.node_name,
            pool="" if successor.pool == obs.pool.name else successor.pool,
        )
    if departures and obs.lane.to_verify is not None:
        return with_departed_workloads(record, obs.lane.to_verify, departures)
    return record


def first_canary(records: Iterable[VerificationRecord | None]) -> str | None:
    """Return the old NodeClaim's name of the first record that is a canary's, or None."""
    return next((record.claim for record in filter(None, records) if record.canary), None)


def canary_ahead(reader: Reader, pool: Pool, own: Lane) -> str | None:
    """Return the old NodeClaim's name of a rotation that must be verified before this lane's drain, or None.

    Every lane waits for a canary. A canary in turn waits for Pods that other lanes have moved, because those
    Pods may have landed on the unproven revision too.
    """
    is_decided_canary = own.record.canary and own.delete_decided
    # A forceful fallback has no time to wait for a rotation that is no canary.
    is_surging_canary = own.record.canary and own.record.surge
    for lane in pool.other_lanes(own):
        record = lane.verifying
        if record is not None and (record.canary or (is_surging_canary and record.pending)):
            return record.claim
        if not (lane.record.canary and lane.delete_decided):
            continue
        # Two lanes can decide in the same sync. The lower lane then goes first, unless the other lane's
        # delete may have happened already.
        if not is_decided_canary or lane.number < own.number:
            return lane.record.claim
        claim = reader.claim(lane.record.claim)
        if claim is None or claim.state in {ClaimState.MOVING, ClaimState.DRAINING}:
            return lane.record.claim
    return None


def canary_message(claim: str) -> str:
    """Return the explanation for a rotation that waits for the canary whose old NodeClaim is ``claim``."""
    return (
        f"This rotation waits until noderotation has rotated NodeClaim {claim} and checked that "
        "workloads run on the NodePool's new nodes"
    )
