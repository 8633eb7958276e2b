"""Defines label selectors, and matches them against labels by the rules of Kubernetes."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class Requirement:
    """A requirement on a label, as used in node affinity, label selectors and Karpenter's requirements.

    ``operator`` is In, NotIn, Exists, DoesNotExist, Gt, Lt, Gte or Lte.
    """

    key: str
    operator: str
    values: tuple[str, ...] = ()
    min_values: int = 1
    """Karpenter's ``minValues``: the number of values that a new NodeClaim must be able to choose from."""


@dataclass(frozen=True, slots=True)
class Selector:
    """A Kubernetes label selector, with its ``matchLabels`` and ``matchExpressions``."""

    match_labels: tuple[tuple[str, str], ...] = ()
    match_expressions: tuple[Requirement, ...] = ()


NO_PODS: Final = Selector((), (Requirement("any", "Exists"), Requirement("any", "DoesNotExist")))
"""Matches no labels, as a PodDisruptionBudget without a selector does."""


def _expression_matches(expression: Requirement, labels: Mapping[str, str]) -> bool:
    value = labels.get(expression.key)
    match expression.operator:
        case "In":
            return value in expression.values
        case "NotIn":
            return value not in expression.values
        case "Exists":
            return value is not None
        case "DoesNotExist":
            return value is None
        case _:
            # An operator that is not valid in a label selector matches nothing.
            return False


def matches(selector: Selector, labels: Mapping[str, str]) -> bool:
    """Return whether ``labels`` satisfy all ``matchLabels`` and ``matchExpressions`` of the selector."""
    return labels.items() >= set(selector.match_labels) and all(
        _expression_matches(expression, labels) for expression in selector.match_expressions
    )


def format_selector(selector: Selector) -> str:
    """Return the selector in the syntax of the API's ``labelSelector`` parameter."""
    templates = {
        "In": "{key} in ({values})",
        "NotIn": "{key} notin ({values})",
        "Exists": "{key}",
        "DoesNotExist": "!{key}",
    }
    # An invalid operator is left out, so the caller must still filter the result with `matches`.
    expressions = (
        templates[each.operator].format(key=each.key, values=",".join(each.values))
        for each in selector.match_expressions
        if each.operator in templates
    )
    return ",".join((*(f"{key}={value}" for key, value in selector.match_labels), *expressions))
