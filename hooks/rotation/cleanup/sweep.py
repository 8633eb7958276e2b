"""Which annotations and markers a sweep may remove, at the start of the hook server or at uninstall."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from hooks import names
from hooks.rotation.model.objects import Node, Pool
from hooks.rotation.successor.placeholder import label_value

POOL_KEYS: Final = (
    *names.CLEARED_AT_THE_END,
    names.LAST_ROTATION_AT,
    names.LAST_WORKLOADS,
    names.LAST_FAILURE_AT,
    names.DUE_BEFORE,
    names.RENEWED_BEFORE,
    names.AWAITED,
    *names.LANE_KEYS,
)
"""All that this software writes on NodePools. A freeze is the operator's own word and stays."""


CLAIM_KEYS: Final = (
    names.STATE,
    names.STARTED_AT,
    names.FAILED_AT,
    names.RETRY_COUNT,
    names.OTHER_FAILURES,
    names.FROZEN_ATTEMPT,
    names.SURGE_CLAIM,
    names.DUE,
)
"""All that this software writes on NodeClaims: once it is gone there is no backoff to keep."""


@dataclass(frozen=True, slots=True)
class Mark:
    """What a marked Node or placeholder says of the rotation that it belongs to.

    ``claim`` is the full name from the annotation, ``label`` the value of the label (cut and hashed
    when long), ``pool`` the NodePool; each is None where it says nothing.
    """

    claim: str | None
    label: str | None
    pool: str | None


def mark_of(node: Node) -> Mark:
    """Give the mark of a Node."""
    return Mark(node.surge_for, node.surge_for_label, node.labels.get(names.NODEPOOL_LABEL))


def is_stale(mark: Mark, pools: Sequence[Pool]) -> bool:
    """Whether no anchor of ``pools``, which must be read after the artifact, refers to it.

    What names no claim belongs to whatever its pool rotates; what doesn't even name a pool is
    stale only while nothing rotates at all: in doubt it stays.
    """
    anchors = [pool.anchor for pool in pools if pool.anchor is not None]
    if mark.claim is not None:
        return mark.claim not in anchors
    if mark.label is not None:
        return mark.label not in {label_value(anchor) for anchor in anchors}
    if mark.pool is None:
        return not anchors
    return not any(pool.anchor is not None for pool in pools if pool.name == mark.pool)
