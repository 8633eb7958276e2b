"""The settings with which a policy only surges for age, one node at a time, and leaves the budgets alone.

A test of one feature begins with these and turns that feature on, so that no other explains its outcome.
"""

from copy import deepcopy
from typing import Any

type Spec = dict[str, Any]

SURGE_ONLY: Spec = {
    "strategy": "Surge",
    "ageThreshold": "auto",
    "rotateDrifted": False,
    "manageBudgets": False,
    "rotateAhead": False,
    "drift": {"soak": "0s", "deadline": "Never", "repairOutsideWindows": False},
    "safety": {"detachPods": False},
    "surge": {
        "maxUnavailable": 1,
        "parallelism": 1,
        "matchNodeRequirements": {
            "required": [
                "topology.kubernetes.io/zone",
                "kubernetes.io/arch",
                "karpenter.sh/capacity-type",
            ]
        },
    },
}


def surge_only(spec: Spec, settings: Spec = SURGE_ONLY) -> Spec:
    """Return a policy's ``spec`` with ``SURGE_ONLY`` in each field that it leaves out, at any depth."""
    filled = dict(spec)
    for key, value in settings.items():
        written = spec.get(key)
        if written is None:
            filled[key] = deepcopy(value)
        elif isinstance(written, dict) and isinstance(value, dict):
            filled[key] = surge_only(written, value)
    return filled
