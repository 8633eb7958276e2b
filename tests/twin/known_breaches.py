"""The random clusters in which noderotation is known to break a rule.

As with any known failure, the run fails if such a cluster breaks a rule in another way, or if it passes.
A change to the catalogue or to the drawing gives the seeds other clusters, so this list must then be renewed.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from tests.support.known_failures import KnownFailure

_HOURS_TO_START = KnownFailure(
    "A Deployment's only Pod that needs four hours to become Ready causes a return in every attempt.",
    r"returned: .* although crashing-\S+ would have become Ready",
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
    ("", 4): [_HOURS_TO_START] * 4,
    ("", 9): [_weak_image(2)],
    ("", 14): [_HOURS_TO_START] * 6,
    ("", 20): [_weak_image(2)],
    ("", 32): [_HOURS_TO_START] * 6,
    ("", 38): [_HOURS_TO_START] * 5,
    ("", 72): [_UNRESTARTABLE],
    ("", 101): [_HOURS_TO_START] * 2,
    ("", 112): [_HOURS_TO_START],
    ("", 114): [_weak_image(2)],
    ("", 130): [_HOURS_TO_START] * 5,
    ("", 149): [_HOURS_TO_START] * 3,
    ("", 158): [_weak_image(6), _HOURS_TO_START, _HOURS_TO_START],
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
