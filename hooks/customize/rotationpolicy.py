"""The customize hook that tells Metacontroller which related objects to send with each RotationPolicy sync.

The related objects are the NodePools that the policy selects, and all RotationPolicies, which are
needed to detect conflicts between policies. NodeClaims are left out, because every change to one would
make Metacontroller send all of them again.

Metacontroller caches the response by UID and generation. That is safe because the selector is part of
the spec, so changing it changes the generation.
"""

import json
import re
from typing import Final

from hooks import names
from hooks.protocol.placement import selector_json
from hooks.protocol.policy_request import parse_policy_customize
from hooks.rotation.model.selectors import Selector

_SUBDOMAIN: Final = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*")
_MAX_SUBDOMAIN_LENGTH: Final = 253


def customize(body: bytes) -> bytes:
    """Return the JSON response that tells Metacontroller which objects to send with a RotationPolicy.

    The same NodePool selector always gives identical bytes. Raise ShapeError if the request contains no
    RotationPolicy.
    """
    policies = {
        "apiVersion": f"{names.POLICY_GROUP}/{names.POLICY_VERSION}",
        "resource": "rotationpolicies",
    }
    rules = [policies, *map(_nodepool_rule, parse_policy_customize(body))]
    return json.dumps({"relatedResources": rules}, separators=(",", ":")).encode()


def _nodepool_rule(selector: Selector | None) -> dict[str, object]:
    rule: dict[str, object] = {"apiVersion": "karpenter.sh/v1", "resource": "nodepools"}
    # If the selector is invalid, or Metacontroller would reject it, select all NodePools so that the
    # policy still gets a status.
    if selector is None:
        return rule
    keys = [*dict(selector.match_labels), *(each.key for each in selector.match_expressions)]
    if not all(map(_has_valid_prefix, keys)):
        return rule
    if label_selector := selector_json(selector):
        rule["labelSelector"] = label_selector
    return rule


def _has_valid_prefix(key: str) -> bool:
    """Return whether the label key has no prefix, or a prefix that Kubernetes accepts as a DNS subdomain."""
    prefix, slash, _ = key.rpartition("/")
    if not slash:
        return True
    # The RotationPolicy's own validation is less strict: it accepts misplaced dots in the prefix.
    return len(prefix) <= _MAX_SUBDOMAIN_LENGTH and _SUBDOMAIN.fullmatch(prefix) is not None
