"""Verifies the Pods that others have taken off the old node during an attempt that ends without a drain."""

from contextlib import suppress

from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.reader import ReadError
from hooks.rotation.state.annotations import Changes, begin_verification


def verify_departures(rotation: GovernedRotation) -> Changes:
    """Return the annotation that awaits the Pods which left during the attempt, as after a drain.

    Otherwise each attempt's cordon could cost another node's Pods, and nothing would notice their failure.
    """
    # A move has watched these Pods itself.
    if rotation.claim.has_begun_move:
        return {}
    # A slow API server must not delay the rollback.
    with suppress(ReadError):
        if rotation.read_departures(rotation.brief_reader):
            return begin_verification(rotation.lane, rotation.now)
    return {}
