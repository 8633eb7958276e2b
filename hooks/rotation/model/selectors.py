"""Label selectors, matched the way Kubernetes matches them."""

from __future__ import annotations

from collections.abc import Mapping

from hooks.rotation.model.objects import Budget, Pod, Requirement, Selector


def _holds(expression: Requirement, labels: Mapping[str, str]) -> bool:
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
            # Not a label selector's operator: what can't be understood selects nothing.
            return False


def matches(selector: Selector, labels: Mapping[str, str]) -> bool:
    """Whether a selector matches labels, as Kubernetes does it."""
    return all(labels.get(key) == value for key, value in selector.match_labels) and all(
        _holds(expression, labels) for expression in selector.match_expressions
    )


def covers(budget: Budget, pod: Pod) -> bool:
    """Whether the budget counts for this Pod."""
    if budget.selector is None or budget.namespace != pod.namespace:
        return False
    return matches(budget.selector, pod.labels)
