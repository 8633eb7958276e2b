"""Define the recommended set-up, which the guides describe and ``noderotation suggest`` starts from.

The defaults of a RotationPolicy differ from it, because they must not change under existing policies.
The set-up also pauses consolidation around the windows, which :mod:`forecast.consolidation_pause` computes.
"""

from __future__ import annotations

from dataclasses import replace
from types import MappingProxyType
from typing import Final

from hooks import names
from hooks.rotation.model.policy import DEFAULT_POLICY

RECOMMENDED_POLICY: Final = replace(
    DEFAULT_POLICY,
    move_first=True,
    by_calendar=True,
    rotate_ahead=True,
    rotate_drifted=True,
    # A node that fell back to on-demand can then be replaced by a spot node, as it is after an expiry.
    required=tuple(key for key in DEFAULT_POLICY.required if key != names.CAPACITY_TYPE_LABEL),
)
"""The settings of the recommended RotationPolicy. It has no name, selector or windows."""
DRIFT_BUDGET: Final[dict[str, object]] = {"nodes": "0", "reasons": ["Drifted"]}
"""The NodePool disruption budget that leaves Drifted nodes to noderotation."""
CHART_VALUES: Final = MappingProxyType(
    {"moveFirst.enabled": True, "drain.enabled": True, "drain.protectLastReplica": True}
)
"""The Helm values that allow moves, and that install the graceful drain."""
