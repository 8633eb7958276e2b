"""Define the parsed objects of a cluster, from which a forecast is computed."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime

from forecast.inputs import Inputs
from forecast.model.fleet import Fleet
from hooks.rotation.model.policy import Policy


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
