"""Stores the bucket counts and the sum of a Prometheus histogram.

prometheus_client's own Histogram is not used, for two reasons. It cannot be dropped from a scrape
together with the other series of a deleted NodePool, and it also exports its creation time.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import accumulate


class Distribution:
    """The bucket counts and the sum of one histogram series.

    ``bounds`` are the inclusive upper bounds of the buckets, in ascending order.
    """

    def __init__(self, bounds: tuple[float, ...]) -> None:
        self._labels = [*(repr(float(bound)) for bound in bounds), "+Inf"]
        self._bounds = bounds
        self._counts = [0] * len(self._labels)
        self.total = 0.0

    def observe(self, value: float) -> None:
        """Count a value in its histogram bucket, and add the value to the sum."""
        self._counts[bisect_left(self._bounds, value)] += 1
        self.total += value

    def buckets(self) -> list[tuple[str, float]]:
        """Return each bucket's ``le`` label and cumulative count, ending with the ``+Inf`` bucket."""
        return list(zip(self._labels, map(float, accumulate(self._counts)), strict=True))
