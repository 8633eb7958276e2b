"""Index the Pods and PodDisruptionBudgets of a snapshot, so that a look-up does not scan the cluster."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any

from hooks.rotation.health.controllers import workload_of
from hooks.rotation.model.pods import FINISHED_PHASES, Budget, Controller, Pod
from hooks.rotation.model.selectors import NO_PODS, Selector, matches

type _Label = tuple[str, str]
type ControllerKey = tuple[str, str, str]
"""The namespace, kind and name of a controller."""


class PodIndex:
    """The Pods of a snapshot, grouped by namespace, by label and by controller."""

    def __init__(
        self,
        by_node: Mapping[str, tuple[Pod, ...]],
        controllers: Mapping[ControllerKey, Controller],
    ) -> None:
        self.by_node = by_node
        self.controllers = controllers
        self.counted: dict[object, Any] = {}
        """The answers of :meth:`hooks.rotation.model.reader.Reader.once`."""
        self._selected: dict[tuple[str | None, Selector], tuple[Pod, ...]] = {}

    @cached_property
    def by_namespace(self) -> Mapping[str, tuple[Pod, ...]]:
        """The Pods of each namespace, including finished Pods."""
        groups = defaultdict(list)
        for pods in self.by_node.values():
            for pod in pods:
                groups[pod.namespace].append(pod)
        return {namespace: tuple(pods) for namespace, pods in groups.items()}

    @cached_property
    def _by_label(self) -> Mapping[tuple[str, _Label], Sequence[Pod]]:
        groups = defaultdict(list)
        for namespace, pods in self.by_namespace.items():
            for pod in pods:
                for label in pod.labels.items():
                    groups[namespace, label].append(pod)
        return groups

    def active(self, namespace: str | None, selector: Selector) -> tuple[Pod, ...]:
        """Return the unfinished Pods that match ``selector``, in one namespace or (for None) in all."""
        key = namespace, selector
        if key not in self._selected:
            self._selected[key] = tuple(
                pod
                for each in (self.by_namespace if namespace is None else (namespace,))
                for pod in self.possible_matches(each, selector)
                if pod.phase not in FINISHED_PHASES and matches(selector, pod.labels)
            )
        return self._selected[key]

    def possible_matches(self, namespace: str, selector: Selector) -> Sequence[Pod]:
        """Return some Pods of the namespace, which include all that match ``selector``."""
        groups = (self._by_label.get((namespace, label), ()) for label in selector.match_labels)
        return min(groups, key=len, default=self.by_namespace.get(namespace, ()))

    @cached_property
    def inferred_controllers(self) -> Mapping[ControllerKey, Controller]:
        """The controllers that the Pods name as their owners. Each is assumed to want the Pods it has."""
        groups = defaultdict(list)
        for pod in self.active(None, Selector()):
            if not pod.deleting and (workload := workload_of(pod)) is not None:
                groups[workload.identity].append(pod)
        return {key: _infer_controller(pods) for key, pods in groups.items()}


def _infer_controller(pods: Sequence[Pod]) -> Controller:
    shared_labels = set(pods[0].labels.items()).intersection(*(p.labels.items() for p in pods))
    ready = sum(pod.ready for pod in pods)
    return Controller(Selector(tuple(sorted(shared_labels))), len(pods), ready, len(pods) - ready)


class BudgetIndex:
    """The PodDisruptionBudgets (PDBs) of a snapshot, grouped by namespace and by a label they require."""

    def __init__(self, budgets: Iterable[Budget]) -> None:
        self.by_namespace: dict[str, list[Budget]] = {}
        self._by_label: dict[tuple[str, _Label | None], list[Budget]] = {}
        for budget in budgets:
            self.by_namespace.setdefault(budget.namespace, []).append(budget)
            if budget.selector != NO_PODS:
                label = min(budget.selector.match_labels, default=None)
                self._by_label.setdefault((budget.namespace, label), []).append(budget)

    def possibly_selecting(self, pods: Iterable[Pod]) -> tuple[Budget, ...]:
        """Return the PDBs that might select one of ``pods``, sorted by namespace and name."""
        keys = {(pod.namespace, label) for pod in pods for label in (None, *pod.labels.items())}
        labels = {label for _, label in keys}
        found = (
            budget
            for key in keys
            for budget in self._by_label.get(key, ())
            if labels.issuperset(budget.selector.match_labels)
        )
        return tuple(sorted(found, key=lambda budget: (budget.namespace, budget.name)))
