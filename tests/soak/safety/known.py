"""The worlds of the safety soak that are known to break a promise."""

from __future__ import annotations

from typing import Final

from tests.support.known_failures import KnownFailure


def _second_bad_template(pool: str) -> KnownFailure:
    return KnownFailure(
        "a second change of the template ends the halt although the image is still bad",
        rf"bad_image_is_contained: .* by draining {pool}-\w+, {pool}-\w+, although failureThreshold is 1$",
    )


KNOWN_FAILURES: Final = {
    357: _second_bad_template("safety-a"),
    # In safety-a, a Pod that is stuck on the earlier bad revision must not excuse a failed verification.
    1010: _second_bad_template("safety-b"),
    1322: _second_bad_template("safety-a"),
}
