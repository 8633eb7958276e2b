"""The random clusters in which noderotation is known to break a rule.

As with any known failure, the run fails if such a cluster breaks a rule in another way, or if it passes.
A change to the catalogue or to the drawing gives the seeds other clusters, so this list must then be renewed.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from tests.support.known_failures import KnownFailure

KNOWN_BREACHES: Mapping[tuple[str, int], KnownFailure] = {}
"""The only breach that each of these clusters may have, by the variant's name and the seed."""


def unexpected(breaches: Sequence[str], known: KnownFailure | None) -> list[str]:
    """Return what is wrong with a cluster's breaches, given its known failure."""
    if known is None:
        return list(breaches)
    if not breaches:
        return [f"the cluster keeps all rules, so remove its known failure: {known.cause}"]
    if known.explains(breaches):
        return []
    return [f"{text} (the known failure is another: {known.cause})" for text in breaches]
