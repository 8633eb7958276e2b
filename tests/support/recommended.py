"""The recommended set-up, in the form in which a user writes it."""

from typing import Any

from noderotation.forecast.recommended import RECOMMENDED_POLICY
from noderotation.output.suggest.manifest import manifest_of


def settings_of(spec: dict[str, Any]) -> dict[str, Any]:
    """Return a policy's ``spec`` without the fields that every user has to choose."""
    chosen = {"nodePoolSelector", "maintenanceWindows", "maxAge"}
    return {k: v for k, v in spec.items() if k not in chosen}


RECOMMENDED_SPEC = settings_of(manifest_of(RECOMMENDED_POLICY)["spec"])
