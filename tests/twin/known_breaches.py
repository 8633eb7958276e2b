"""The random clusters in which noderotation is known to break a rule.

As with any known failure, the run fails if such a cluster breaks a rule in another way, or if it passes.
A change to the catalogue or to the drawing gives the seeds other clusters, so this list must then be renewed.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from tests.support.known_failures import KnownFailure

_UNRESTARTABLE = KnownFailure(
    "Without the graceful drain, a move evicts a single Pod that can start on no node.",
    "evicted: unrestartable-2 was down for 1:15:",
)
_TAKEN_FOR_A_LOCK = KnownFailure(
    "The last chance stops a single Pod that can start on no node, because it seems to have a lock.",
    "evicted: unrestartable-(3 was down for 6|2 was down for 1):15:",
)
_OPTED_OUT = KnownFailure(
    "A node exceeds maxAge if a user's do-not-disrupt covers its last window before that age.",
    r"overdue: NodeClaim \S+ \(deleted Wed 23 Dec",
)
_LOST_SUCCESSOR = KnownFailure(
    "A move that loses its successor is repeated only in the next window, even if that is after maxAge.",
    r"overdue: NodeClaim \S+ \(deleted Fri 18 Dec",
)


def _weak_image(nodes: int) -> KnownFailure:
    return KnownFailure(
        "An image that fails only under the day's load reaches several nodes in one night.",
        f"spread: a bad revision cost {nodes} nodes: ",
    )


_OF_STILL_CLUSTERS: Mapping[int, Sequence[KnownFailure]] = {
    9: [_weak_image(2)],
    20: [_weak_image(2)],
    38: [_TAKEN_FOR_A_LOCK],
    72: [_UNRESTARTABLE],
    114: [_weak_image(2)],
    128: [_TAKEN_FOR_A_LOCK],
    133: [_OPTED_OUT],
    148: [_LOST_SUCCESSOR],
}
KNOWN_BREACHES: Mapping[tuple[str, int], Sequence[KnownFailure]] = {
    **{("still", seed): known for seed, known in _OF_STILL_CLUSTERS.items()},
    **{("", seed): _OF_STILL_CLUSTERS[seed] for seed in (9, 20, 72, 128, 148)},
}
"""The only breaches that each of these clusters may have, by the variant's name and the seed."""
