"""Define the recommended set-up, which the guides describe and ``noderotation suggest`` starts from.

The defaults of a RotationPolicy differ from it, because they must not change under existing policies.
:mod:`hooks.rotation.policy.max_age` computes the reserve between ``maxAge`` and ``expireAfter``.
"""

from dataclasses import replace
from datetime import datetime, timedelta
from types import MappingProxyType
from typing import Final

from hooks import names
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy, Safety
from hooks.rotation.policy.windows import Windows, window_figures

RECOMMENDED_POLICY: Final = replace(
    DEFAULT_POLICY,
    move_first=True,
    by_calendar=True,
    rotate_ahead=True,
    rotate_drifted=True,
    drift_soak=timedelta(hours=20),
    drift_deadline=timedelta(hours=120),
    repairs_outside_windows=True,
    manage_budgets=True,
    safety=Safety(detaches=True),
    parallelism_percent=10,
    unavailable_percent=10,
    # Karpenter then chooses the zone and the capacity type, as far as the Pods leave it the choice.
    required=(names.ARCH_LABEL,),
)
"""The settings of the recommended RotationPolicy. It has no name, selector, windows or ``maxAge``."""
CHART_VALUES: Final = MappingProxyType(
    {
        "moveFirst.enabled": True,
        "manageBudgets.enabled": True,
        "detachPods.enabled": True,
        "drain.enabled": True,
        "drain.protectLastReplica": True,
    }
)
"""The Helm values that allow moves and patches of NodePools and Pods, and that install the graceful drain."""
_LONGEST_WAIT_FOR_SOAK: Final = timedelta(days=3, hours=1)
"""Three days, and the hour that the end of daylight saving time adds."""


def recommended_policy(windows: Windows, now: datetime) -> Policy:
    """Return the recommended policy for these windows, which has no soak if the windows are rare."""
    policy = replace(RECOMMENDED_POLICY, windows=windows)
    return policy if suits_soak(windows, now) else replace(policy, drift_soak=None)


def suits_soak(windows: Windows, now: datetime) -> bool:
    """Return whether the next window is always so near that ``drift.soak`` delays a patch only a little."""
    return window_figures(windows, now).period <= _LONGEST_WAIT_FOR_SOAK
