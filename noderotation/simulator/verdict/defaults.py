"""Fills in what a RotationPolicy leaves out, as the policy's reference documents it.

The defaults are deliberately repeated here instead of being imported from ``hooks``.
"""

from datetime import timedelta

from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.times import DAYS, parse_duration

_PLAIN: Object = {"strategy": "MoveFirst", "ageThreshold": "calendar", "rotateDrifted": True}
_SECTIONS: dict[str, Object] = {
    "surge": {"maxUnavailable": "10%", "readyTimeout": "15m", "cooldownAfter": "10m"},
    "safety": {"recoveryTimeout": "15m", "canarySoak": "5m"},
    "drift": {"repairOutsideWindows": True},
    "prePull": {"timeout": "10m"},
}
_SOAK = timedelta(hours=20)


def with_defaults(spec: Object) -> Object:
    """Return a policy's spec with the default of each field that the checks read."""
    full = _PLAIN | spec
    for name, defaults in _SECTIONS.items():
        full[name] = defaults | spec.get(name, {})
    only_surges = full["strategy"] == "Surge" and not full["rotateDrifted"]
    full.setdefault("manageBudgets", not only_surges)
    full["safety"].setdefault("detachPods", not only_surges)
    surge, drift = full["surge"], full["drift"]
    surge.setdefault("parallelism", 1 if surge["maxUnavailable"] == 1 else "10%")
    if "soak" not in drift:
        deadline = parse_duration(drift.get("deadline", "Never")) or timedelta.max
        drift["soak"] = "20h" if _has_frequent_windows(spec) and deadline > _SOAK else "0s"
    if "deadline" not in drift:
        soak = max(parse_duration(drift["soak"]) or timedelta(), _SOAK)
        drift["deadline"] = f"{(soak + timedelta(hours=100)).total_seconds():.0f}s"
    return full


def _has_frequent_windows(spec: Object) -> bool:
    """Return whether each three days in a row have a window."""
    days = {day for window in spec.get("maintenanceWindows", ()) for day in window["days"]}
    return all(days.intersection((DAYS * 2)[first : first + 3]) for first in range(7))


def as_applied(spec: Object, pool: Object) -> Object:
    """Return the spec with its defaults, and with what it means for the NodePool.

    A static NodePool gives a placeholder no node. Unless the policy asks for ``Recreate``, Karpenter
    therefore keeps its drift, and a move becomes a ``Recreate`` for age.
    """
    full = with_defaults(spec)
    if "replicas" in pool.get("spec", {}) and full["strategy"] != "Recreate":
        full["rotateDrifted"] = False
        if full["strategy"] == "MoveFirst":
            full["strategy"] = "Recreate"
    if full["strategy"] == "Recreate":
        full["surge"] |= {"parallelism": 1, "maxUnavailable": 1}
    return full
