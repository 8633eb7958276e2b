"""Limits the placeholder Pod's requests to what Karpenter expects a new node to offer.

Karpenter plans with one allocatable figure for each instance type, and a real node can be slightly
larger. Without the limit, a node filled beyond that figure would produce a placeholder Pod that fits on
no new node.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from fractions import Fraction

from hooks.rotation.model.objects import Quantity, Resources

_ZERO = Fraction(0)


class ClampOutcome(StrEnum):
    """Whether the placeholder Pod's requests were reduced to fit on a new node.

    Every outcome except ``NONE`` is reported to the user.
    """

    NONE = "none"
    CLAMPED = "clamped"
    BAND_EXCEEDED = "bandExceeded"
    """The requests were reduced by more than the Node's allocatable exceeds its NodeClaim's.

    Karpenter's low estimate of the node size does not explain that, so something else is wrong too.
    """
    REFUSED = "refused"
    """The requests were not reduced, because the largest Pod would not fit on a node of the same type.

    The placeholder Pod requests the full sum, so that Karpenter provisions a larger node.
    """


@dataclass(frozen=True, slots=True)
class Cut:
    """A resource of which the old node's Pods request more than a new node of the same type offers.

    ``wanted`` is the sum of the Pods' requests, and ``limit`` is what the new node has left after its
    DaemonSets. ``band`` is the amount by which the Node's allocatable exceeds its NodeClaim's, or None
    unless both report the resource.
    """

    resource: str
    wanted: Quantity
    limit: Quantity
    band: Quantity | None = None

    @property
    def shortfall(self) -> Quantity:
        """The amount that the Pods request beyond what a new node of the same type offers."""
        return self.wanted - self.limit

    @property
    def exceeds_band(self) -> bool:
        """Whether the shortfall is larger than the Node's extra allocatable compared with its NodeClaim.

        This is also true if that difference is unknown.
        """
        return self.band is None or self.shortfall > self.band


@dataclass(frozen=True, slots=True)
class Clamp:
    """The result of reducing the placeholder Pod's requests to fit on a new node.

    ``cuts`` has one entry for each resource that did not fit, sorted by name. It is empty if everything
    fits.
    """

    outcome: ClampOutcome = ClampOutcome.NONE
    cuts: tuple[Cut, ...] = ()


def clamp(
    wanted: Resources,
    daemons: Resources,
    planned: Resources | None,
    actual: Resources | None,
) -> tuple[Resources, Clamp]:
    """Reduce the ``wanted`` requests to what a new node of the same type offers after its DaemonSets.

    Return the resulting requests and a record of what was reduced. ``planned`` is the old NodeClaim's
    allocatable, and ``actual`` is the old Node's. A resource that the NodeClaim does not report has no
    known limit and is left unchanged.

    If the DaemonSets leave nothing of a wanted resource, no request is reduced and the outcome is
    ``REFUSED``. A placeholder Pod without that request would fit anywhere and reserve nothing.
    """
    cuts = tuple(
        cut
        for name in sorted(wanted)
        if (cut := _cut_for_resource(name, wanted, daemons, planned, actual))
    )
    if not cuts:
        return wanted, Clamp()
    if any(cut.limit == _ZERO for cut in cuts):
        return wanted, Clamp(ClampOutcome.REFUSED, cuts)
    exceeded = any(cut.exceeds_band for cut in cuts)
    outcome = ClampOutcome.BAND_EXCEEDED if exceeded else ClampOutcome.CLAMPED
    return {**wanted, **{cut.resource: cut.limit for cut in cuts}}, Clamp(outcome, cuts)


def _cut_for_resource(
    name: str,
    wanted: Resources,
    daemons: Resources,
    planned: Resources | None,
    actual: Resources | None,
) -> Cut | None:
    if planned is None or name not in planned:
        return None
    limit = max(planned[name] - daemons.get(name, _ZERO), _ZERO)
    if wanted[name] <= limit:
        return None
    actual_amount = (actual or {}).get(name)
    band = None if actual_amount is None else actual_amount - planned[name]
    return Cut(name, wanted[name], limit, band)
