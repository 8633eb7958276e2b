"""Defines the policy that the commands propose for a NodePool that has none."""

from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.model.policy import Policy, Safety, Window
from hooks.rotation.model.selectors import Selector

DEFAULT_WINDOW: Final = Window("UTC", frozenset(range(7)), 2 * 60, 6 * 60)
NIGHTLY_POLICY: Final = Policy(
    name="",
    selector=Selector(),
    windows=(DEFAULT_WINDOW,),
    by_calendar=True,
    required=(names.ARCH_LABEL,),
    successor_pools=Selector(),
    prefers_own_pool=True,
    parallelism_percent=10,
    unavailable_percent=10,
    move_first=True,
    rotate_drifted=True,
    drift_soak=timedelta(hours=20),
    drift_deadline=timedelta(hours=120),
    repairs_outside_windows=True,
    manage_budgets=True,
    rotate_ahead=True,
    safety=Safety(detaches=True),
)
"""What the parser makes of a selector and that window, for the model, which cannot use the parser."""
