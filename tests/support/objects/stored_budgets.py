"""NodePool disruption budgets as the API server stores them."""

from typing import Any

STORED_REASONS: dict[str, Any] = {"reasons": ["Empty", "Drifted", "Underutilized"]}
"""What the API server adds to a budget that lists no reasons, since Karpenter 1.16."""


def stored_budget(nodes: str) -> dict[str, Any]:
    """Return the budget for which a manifest has only ``nodes``."""
    return {"nodes": nodes} | STORED_REASONS
