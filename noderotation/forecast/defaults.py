"""Ask the parser for the settings of a RotationPolicy that has only a selector and windows."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from hooks import names
from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import InvalidPolicy, Policy, Window
from hooks.rotation.policy.windows import Windows, day_names, format_clock
from noderotation.forecast.nightly import DEFAULT_WINDOW


def window_fields(window: Window) -> dict[str, Any]:
    """Return the window as an entry of ``maintenanceWindows``."""
    return {
        "timezone": window.timezone,
        "days": day_names(window.days),
        "start": format_clock(window.start),
        "end": format_clock(window.end),
    }


def policy_object(name: str, spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return a RotationPolicy object."""
    return {
        "apiVersion": f"{names.POLICY_GROUP}/{names.POLICY_VERSION}",
        "kind": names.POLICY_KIND,
        "metadata": {"name": name},
        "spec": dict(spec),
    }


def minimal_policy(windows: Windows = (DEFAULT_WINDOW,)) -> Policy:
    """Return the nameless policy that selects every NodePool, and has the defaults for these windows."""
    spec = {"nodePoolSelector": {}, "maintenanceWindows": list(map(window_fields, windows))}
    policy = parse_policy(policy_object("minimal", spec))
    if isinstance(policy, InvalidPolicy):
        raise ValueError(policy.problems[0].message)  # noqa: TRY004
    return replace(policy, name="")
