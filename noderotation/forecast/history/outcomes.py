"""Put the numbers of records with each outcome into words."""

from collections.abc import Mapping
from typing import Final

from hooks.history.model import Outcome
from noderotation.forecast.history.node_ages import NOT_RECORDED

_WORDS: Final[Mapping[str, str]] = {
    Outcome.ROTATED: "rotated",
    Outcome.FAILED: "failed",
    Outcome.CANCELLED: "cancelled",
    Outcome.EXPIRED: "expired",
    Outcome.CONSOLIDATED: "consolidated",
    Outcome.DRIFTED: "replaced by Karpenter for drift",
    Outcome.INTERRUPTED: "interrupted",
    Outcome.DELETED: "deleted",
    Outcome.UNKNOWN: "deleted for an unknown reason",
    NOT_RECORDED: "not recorded",
}


def describe_counts(counts: Mapping[str, int]) -> str:
    """Return a list such as "12 rotated, 2 expired"."""
    return ", ".join(f"{counts[key]:,} {word}" for key, word in _WORDS.items() if counts.get(key))
