"""Builds NodePools with a rotation in one of their lanes."""

from dataclasses import replace
from typing import Any

from hooks.rotation.model.nodepool import Pool


def with_lane(pool: Pool, number: int = 1, **fields: Any) -> Pool:
    lane = replace(pool.lane(number), **fields)
    lanes = sorted((lane, *pool.other_lanes(lane)), key=lambda each: each.number)
    return replace(pool, lanes=tuple(lanes))
