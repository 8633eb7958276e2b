"""The random clusters in which noderotation is known to break a rule.

As with any known failure, the run fails if such a cluster breaks a rule in another way, or if it passes.
A change to the catalogue or to the drawing gives the seeds other clusters, so this list must then be renewed.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from tests.support.known_failures import KnownFailure

KNOWN_BREACHES: Mapping[tuple[str, int], KnownFailure] = {
    ("", 127): KnownFailure(
        "A faulty new node is interrupted before it counts as faulty, so a second rotation follows.",
        "spread: a bad revision cost 2 nodes: ",
    ),
    ("move-first", 3008): KnownFailure(
        "Two moved workloads keep crashing, so the watch drains no node in another node's last window.",
        "expired: NodeClaim ",
    ),
    ("move-first", 3029): KnownFailure(
        "The node waits for a Job in its last window, and its move then goes back from a bad image.",
        "expired: NodeClaim ",
    ),
    ("move-first", 3058): KnownFailure(
        "The image is repaired in the same window, and the trial replaces the faulty new node at once.",
        "timing: NodeClaim ",
    ),
    ("recommended", 4026): KnownFailure(
        "The node waits for Jobs in its last window, and its move then goes back from a deleted tag.",
        "expired: NodeClaim ",
    ),
}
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
