"""Parsing of a NodePool's ``spec.disruption``, and of the signs that a manifest lists its ``budgets``.

Nothing here raises an error. The API server accepts many budgets that Karpenter cannot parse, and a manifest
in a file has not been validated at all.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from hooks import names
from hooks.protocol.records import parse_record
from hooks.rotation.model.disruption import (
    AKS,
    DEFAULT_BUDGETS,
    MANIFEST,
    Disruption,
    ManagedBudgets,
)

_AKS_RELEASES: Final = "aks-managed-"
"""The prefix of the Helm releases with which Azure installs its default NodePools."""


def parse_disruption(nodepool: object) -> Disruption:
    """Return the disruption settings of a NodePool manifest."""
    meta = _at(nodepool, "metadata")
    return disruption_from(
        _at(nodepool, "spec", "disruption"),
        _mapping(_at(meta, "annotations")),
        _at(meta, "managedFields"),
        is_stored=bool(_at(meta, "uid")),
    )


def disruption_from(
    settings: object, annotations: Mapping[str, Any], managed_fields: object, *, is_stored: bool
) -> Disruption:
    """Return the disruption settings from the parts of a NodePool. ``settings`` is ``spec.disruption``."""
    budgets = _at(settings, "budgets")
    record = annotations.get(names.MANAGED_BUDGETS)
    if is_stored:
        listed_by = _listed_by(annotations, managed_fields)
    else:
        listed_by = MANIFEST if isinstance(budgets, list) else ""
    return Disruption(
        consolidates=_at(settings, "consolidationPolicy") != "WhenEmpty"
        and _at(settings, "consolidateAfter") != "Never",
        budgets=tuple(budgets) if isinstance(budgets, list) else DEFAULT_BUDGETS,
        listed_by=listed_by,
        managed=None if record is None else parse_record(ManagedBudgets, str(record)),
        refusal=str(annotations.get(names.BUDGETS_REFUSED) or ""),
    )


def is_installed_by_aks(annotations: Mapping[str, Any]) -> bool:
    """Return whether Azure has installed the object, so that the user has no manifest of it."""
    return str(annotations.get(names.HELM_RELEASE_NAME)).startswith(_AKS_RELEASES)


def _listed_by(annotations: Mapping[str, Any], managed_fields: object) -> str:
    """Return the tool whose next apply would remove added budgets or fail because of them, or ""."""
    for entry in managed_fields if isinstance(managed_fields, list) else ():
        # A manager with the operation Update proves nothing, because it also owns the CRD's default.
        if _at(entry, "operation") != "Apply":
            continue
        if _at(entry, "fieldsV1", "f:spec", "f:disruption", "f:budgets") is not None:
            return AKS if is_installed_by_aks(annotations) else str(_at(entry, "manager"))[:128]
    last_applied = str(annotations.get(names.LAST_APPLIED))
    if '"budgets"' in last_applied:
        with suppress(ValueError, RecursionError):
            if _at(json.loads(last_applied), "spec", "disruption", "budgets") is not None:
                return MANIFEST
    return ""


def _at(value: object, *path: str) -> object:
    for key in path:
        value = _mapping(value).get(key)
    return value


def _mapping(value: object) -> Mapping[str, Any]:
    return value if isinstance(value, dict) else {}
