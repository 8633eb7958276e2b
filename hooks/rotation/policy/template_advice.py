"""Warns that advice to change a NodePool's template has a side effect: every existing node drifts."""

import re
from typing import Final

from hooks.rotation.model.nodepool import Pool

_TEMPLATE_CHANGE: Final = re.compile(
    r"\b(raise|lower|set|need an) (expireAfter|terminationGracePeriod)\b", re.IGNORECASE
)


def with_template_warning(advice: str, pool: Pool) -> str:
    """Return the advice, followed by its side effect if it proposes a change to the NodePool's template."""
    if not _TEMPLATE_CHANGE.search(advice):
        return advice
    if pool.drift_is_held:
        return f"{advice} A template change drifts every node."
    return f"{advice} A template change drifts every node, so first block Karpenter's drift."
