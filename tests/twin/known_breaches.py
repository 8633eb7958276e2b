"""The random clusters in which noderotation is known to break a rule.

As with any known failure, the run fails if such a cluster breaks a rule in another way, or if it passes.
A change to the catalogue or to the drawing gives the seeds other clusters, so this list must then be renewed.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from tests.support.known_failures import KnownFailure

_STOPPED_MOVE = KnownFailure(
    "A pause or an abort sends no failed Pod back, so a database is down until the registry recovers.",
    r"evicted: stopped-move-\d+ was down for 5:30:",
)
_NEIGHBOUR = KnownFailure(
    "Karpenter consolidates a healthy node into a successor on which Pods cannot start.",
    "neighbour: Karpenter consolidated ",
)
_LOST_DATABASE = KnownFailure(
    "An app that has lost its database halts the rollout of a good image.",
    "halted: NodePool twin was halted on ",
)
_CLOSED_NODE = KnownFailure(
    "Karpenter consolidates a node that is closed for its Jobs, and kills a worker that is shutting down.",
    "killed: Pod worker-.* because Karpenter consolidated the closed node",
)
_UNRESTARTABLE = KnownFailure(
    "Without the graceful drain, a move evicts a single Pod that can start on no node.",
    "evicted: unrestartable-2 was down for 1:15:",
)


def _weak_image(nodes: int) -> KnownFailure:
    return KnownFailure(
        "An image that fails only under the day's load reaches several nodes in one night.",
        f"spread: a bad revision cost {nodes} nodes: ",
    )


KNOWN_BREACHES: Mapping[tuple[str, int], Sequence[KnownFailure]] = {
    ("", 9): [_weak_image(2)],
    ("", 20): [_weak_image(2)],
    ("", 24): [_STOPPED_MOVE],
    ("", 26): [_STOPPED_MOVE],
    ("", 29): [_STOPPED_MOVE],
    ("", 36): [_LOST_DATABASE],
    ("", 37): [_CLOSED_NODE],
    ("", 52): [_NEIGHBOUR],
    ("", 62): [_weak_image(3)],
    ("", 64): [_STOPPED_MOVE],
    ("", 72): [_UNRESTARTABLE],
    ("", 85): [_LOST_DATABASE],
    ("", 92): [_STOPPED_MOVE, _NEIGHBOUR],
    ("", 100): [_STOPPED_MOVE],
    ("", 114): [_weak_image(2)],
    ("", 117): [_STOPPED_MOVE],
    ("", 124): [_weak_image(2)],
    ("", 136): [_LOST_DATABASE],
    ("", 156): [_weak_image(2)],
    ("", 158): [_weak_image(7)],
}
"""The only breaches that each of these clusters may have, by the variant's name and the seed."""


def unexpected(breaches: Sequence[str], known: Sequence[KnownFailure]) -> list[str]:
    """Return what is wrong with a cluster's breaches. Each known failure must explain exactly one."""
    left = list(breaches)
    missing = []
    for failure in known:
        explained = next((text for text in left if failure.explains([text])), None)
        if explained is None:
            missing.append(f"this known failure did not occur, so remove it: {failure.cause}")
        else:
            left.remove(explained)
    return [*left, *missing]
