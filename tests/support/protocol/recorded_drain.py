"""What a real API server and a real Metacontroller sent about evictions of a single-replica Deployment.

Byte for byte what was on the wire; the rollout is kept compressed. The requests are the norm; the
answers came from stubs.
"""

import gzip
import json
from functools import lru_cache
from typing import Any

from tests.support.checkout import FIXTURES

Json = dict[str, Any]

FOLDER = FIXTURES / "recorded"
REVIEWS = FOLDER / "eviction-reviews.jsonl"
ROLLOUT = FOLDER / "deployment-rollout.jsonl.gz"


@lru_cache(maxsize=1)
def review_lines() -> bytes:
    """The reviews, one exchange a line."""
    return REVIEWS.read_bytes()


@lru_cache(maxsize=1)
def rollout_lines() -> bytes:
    """The sync calls, one exchange a line."""
    return gzip.decompress(ROLLOUT.read_bytes())


def reviews() -> tuple[Json, ...]:
    """The exchanges, each with ``step`` and ``request``."""
    return tuple(json.loads(line) for line in review_lines().splitlines())


def rollout() -> tuple[Json, ...]:
    """The exchanges, each with ``step``, ``request`` and ``response``."""
    return tuple(json.loads(line) for line in rollout_lines().splitlines())
