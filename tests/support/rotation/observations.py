"""Builds the inputs of the rotation core for tests that need only a few of their fields."""

from collections.abc import Iterable
from datetime import datetime

from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation, RotationSettings, observe
from hooks.rotation.model.policy import InvalidPolicy, Policy
from hooks.rotation.model.writes import DeleteRotatedClaim

SUSPENDED = RotationSettings(suspended=True)


def observed(
    now: datetime,
    pool: Pool,
    policies: Iterable[Policy | InvalidPolicy] = (),
    claims: Iterable[Claim] = (),
) -> Observation:
    """Return the observation of a NodePool without marked Nodes or a placeholder."""
    settings = RotationSettings()
    return observe(
        now, pool, policies=policies, claims=claims, nodes=(), pods=(), settings=settings
    )


def surge_deletion(claim: str, uid: str, policy: Policy, now: datetime) -> DeleteRotatedClaim:
    """Return the request to delete a NodeClaim of the NodePool "api" after a surge."""
    return DeleteRotatedClaim(
        pool="api",
        claim=claim,
        uid=uid,
        mode=Mode.SURGE,
        policy=policy,
        before_move=False,
        suspended=False,
        now=now,
        successor=None,
        still_drains=None,
        policies=(),
        soon_ahead=frozenset(),
        left_behind=frozenset(),
    )
