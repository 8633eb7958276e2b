"""Define the parsed objects of a cluster, from which the check and the forecast are computed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from forecast.nodepool_budgets import Disruption
from hooks.rotation.model.codes import Finding
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import InvalidPolicy, Policy


@dataclass(frozen=True, slots=True)
class Inputs:
    """The RotationPolicies, NodePools and NodeClaims that a command works on, each sorted by name.

    ``notes`` are messages for the user, for example about ignored input or default values that were
    applied.
    """

    policies: tuple[Policy | InvalidPolicy, ...]
    pools: tuple[Pool, ...] = ()
    claims: tuple[Claim, ...] = ()
    notes: tuple[str, ...] = ()
    manifest_findings: tuple[tuple[str, Finding], ...] = ()
    """The problems found in NodePool manifests, as pairs of the NodePool's name and a finding."""
    suspended: bool = False
    """Whether the hook server is configured to start no rotations. See :func:`is_suspended`."""
    disruptions: tuple[Disruption, ...] = ()
    """The ``spec.disruption`` of each NodePool, in the order of ``pools``."""
    policy_warnings: tuple[tuple[str, Finding], ...] = ()
    """The problems found in RotationPolicy manifests, as pairs of the policy's name and a finding."""

    def manifest_findings_of(self, pool: str) -> Iterator[Finding]:
        """Return the problems found in the manifest of the NodePool with the given name."""
        return (finding for name, finding in self.manifest_findings if name == pool)
