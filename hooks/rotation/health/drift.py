"""Reads from the NodeClaims' drift whether a user has changed the image or the template."""

from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.trial import Halt, Trial

EARLY_DRIFT: Final = timedelta(minutes=10)
"""The age up to which the drift of a node is suspicious. Karpenter marks all nodes within this time too."""


def drifted_early(claim: Claim) -> bool:
    """Return whether the NodeClaim became Drifted within ten minutes of its creation."""
    return claim.drifted_at - claim.created <= EARLY_DRIFT


def is_newer_than_drift(claim: Claim, drifted: Claim) -> bool:
    """Return whether ``claim`` already has an image or template that the node ``drifted`` still awaits."""
    return claim.created > drifted.drifted_at


def is_outdated(obs: Observation, claim: Claim) -> bool:
    """Return whether a change has made the node Drifted. In a drift loop, nodes drift without one."""
    # Karpenter's condition is the judge, because it compares hashes only within one hash version.
    has_other_template = claim.revision.nodepool_hash != obs.pool.template_hash
    return claim.drifted and (has_other_template or not drifted_early(claim))


def failed_claims(obs: Observation, trial: Trial) -> list[Claim]:
    """Return the nodes that have failed the trial, and the others of their new revision."""
    return [
        claim
        for claim in obs.claims
        if claim.node_name in trial.nodes
        or (claim.revision.is_like(trial.new) and not trial.old.is_like(trial.new))
    ]


def new_claims(obs: Observation, trial: Trial) -> list[Claim]:
    """Return the nodes that have failed the trial, those that are like them, and those created since."""
    own = obs.of_pool(trial.pool)
    failed = {claim.name for claim in failed_claims(own, trial)}
    return [claim for claim in own.claims if claim.name in failed or claim.created >= trial.since]


def next_node_differs(obs: Observation, trial: Trial, failed_at: datetime) -> bool:
    """Return whether the NodePool's next node will differ from those that have failed the trial.

    Halts, returns, healing and ``status`` all ask this function.
    """
    # Karpenter no longer updates the conditions of a node that it drains.
    failed = [c for c in failed_claims(obs, trial) if c.drifted or not c.deleting]
    # A node can be Drifted for what its revision does not show, so those on which Pods failed come first.
    failed = [claim for claim in failed if claim.node_name in trial.nodes] or failed
    if not all(claim.drifted for claim in failed):
        return False
    if any(is_outdated(obs, c) or failed_at < c.drifted_at < NEVER for c in failed):
        return True
    current = [c for c in obs.remaining_claims if c.shows_next_revision]
    # After a pin, the old nodes are no longer Drifted.
    old = (claim for claim in current if claim.created < trial.since)
    if trial.changes_revision and any(claim.revision.is_like(trial.old) for claim in old):
        return True
    if failed or trial.new is None:
        return False
    # No failed node is left, so only the stored revision can be compared.
    is_rehashed = any(claim.revision.is_rehashed(trial.new) for claim in obs.claims)
    if obs.pool.template_hash not in {"", trial.new.nodepool_hash} and not is_rehashed:
        return True
    return any(c.created >= trial.since and not c.revision.is_like(trial.new) for c in current)


def is_corrected(obs: Observation, halt: Halt) -> bool:
    """Return whether the next node will differ from all nodes that the halt blames."""
    return next_node_differs(obs.of_pool(halt.trial.pool), halt.trial, halt.at)
