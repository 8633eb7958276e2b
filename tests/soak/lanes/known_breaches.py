"""The storms in which noderotation is known to break an invariant, because of a documented limit."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from tests.support.known_failures import KnownFailure

_RELEASE_IN_MID_MOVE = KnownFailure(
    "The Pods of a release in mid-move are not sent back from a faulty node, so the old node is not kept.",
    r"stops_keep_the_way_back: Node kwok-storm-a-zszpt-\S+ lost do-not-disrupt",
)
KNOWN_BREACHES: Mapping[int, Sequence[KnownFailure]] = {171: [_RELEASE_IN_MID_MOVE]}
"""The only breaches that each of these storms may have, by its seed."""
