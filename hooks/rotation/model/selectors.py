"""Matches label selectors against labels, following the rules of Kubernetes."""

from __future__ import annotations

from collections.abc import Mapping

from hooks.rotation.model.objects import Budget, Pod, Requirement, Selector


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
    return all(labels.get(key) == value for key, value in selector.match_labels) and all(
        _expression_matches(expression, labels) for expression in selector.match_expressions
    )


def pdb_selects_pod(budget: Budget, pod: Pod) -> bool:
    """Return whether the PodDisruptionBudget is in the Pod's namespace and selects the Pod."""
    if budget.selector is None or budget.namespace != pod.namespace:
        return False
    return matches(budget.selector, pod.labels)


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
