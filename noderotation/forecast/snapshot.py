"""Define the parsed objects of a cluster, from which a forecast is computed."""

from collections.abc import Collection
from dataclasses import dataclass, replace
from datetime import datetime

from hooks.rotation.model.policy import Policy
from noderotation.forecast.inputs import Inputs, as_drifted
from noderotation.forecast.liveness import Heartbeat
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.release import Release


@dataclass(frozen=True, slots=True)
class Proposal:
    """The user's manifests, as far as a comparison of before and after needs them."""

    before: Snapshot
    changes: tuple[str, ...]
    doubts: tuple[str, ...]
    """A message for each change that the forecast does not model."""
    drifted: frozenset[str]
    """The names of the NodeClaims that the manifests drift."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The parsed objects of a cluster at one point in time."""

    # The input of the forecast.
    fleet: Fleet
    # The input of `noderotation check`.
    inputs: Inputs
    # The latest timestamp in the objects, which shows roughly when a dump was taken. None if the objects
    # have no valid timestamp.
    newest: datetime | None
    # How noderotation is installed. None if the objects lack the Deployment of its hook server.
    release: Release | None = None
    # What the user's manifests have changed, or None if this is the cluster as it is.
    proposal: Proposal | None = None
    # What the RotationPolicies show about the last sync, or None if they show nothing.
    heartbeat: Heartbeat | None = None

    def with_drift(self, names: Collection[str], now: datetime) -> Snapshot:
        """Return the cluster after Karpenter has marked the named NodeClaims as Drifted."""
        claims = {
            name: as_drifted(claim, now) if name in names else claim
            for name, claim in self.fleet.claims.items()
        }
        inputs = self.inputs.with_drift(names, now)
        return replace(self, fleet=replace(self.fleet, claims=claims), inputs=inputs)

    def with_expected_budgets(
        self, now: datetime, *, read_at: datetime | None, is_proposal: bool
    ) -> Snapshot:
        """Return the cluster after the hook server has seen the objects that are not in it yet."""
        inputs = self.inputs.with_expected_budgets(now, read_at=read_at, is_proposal=is_proposal)
        fleet = replace(self.fleet, node_pools={pool.name: pool for pool in inputs.pools})
        return replace(self, fleet=fleet, inputs=inputs)

    def with_written_budgets(self, keys: Collection[str], now: datetime) -> Snapshot:
        """Return the cluster with the named PDBs written now. A rotation is patient with a new blocker."""
        budgets = (
            replace(each, written=now, changed=now) if each.key in keys else each
            for each in self.fleet.disruption_budgets
        )
        return replace(self, fleet=replace(self.fleet, disruption_budgets=tuple(budgets)))

    def with_graceful_drain(self, *, protect_last_replica: bool) -> Snapshot:
        """Return the cluster as if the graceful drain were installed."""
        rules = replace(self.fleet.drain_rules, is_preview=True)
        if protect_last_replica:
            rules = rules.keeping_last_replica()
        return replace(self, fleet=replace(self.fleet, graceful_drain=True, drain_rules=rules))

    def as_if_active(self) -> Snapshot:
        """Return the cluster without suspensions and dry runs."""
        policies = tuple(
            replace(policy, suspend=False, dry_run=False) if isinstance(policy, Policy) else policy
            for policy in self.fleet.policies
        )
        return replace(
            self,
            fleet=replace(self.fleet, policies=policies, suspended=False),
            inputs=replace(self.inputs, policies=policies, suspended=False),
        )
