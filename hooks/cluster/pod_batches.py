"""Lists the Pods of several small workloads with one API call, instead of one call for each workload.

The results go into the sync's shared lists, where the rules find them. Whatever is not there, for example
after a failed read, is read by the rule that needs it, which then also handles the failure.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import batched
from typing import Final

from hooks.cluster.lists import SharedLists, active_pods_query
from hooks.cluster.reader import ApiReader
from hooks.rotation.health.controllers import controller_of
from hooks.rotation.model.reader import ListTooLongError, ReadError
from hooks.rotation.model.records import Workload
from hooks.rotation.model.selectors import Requirement, Selector, matches

_MAX_REPLICAS: Final = 10
"""The size above which a workload gets a list of its own."""
_MAX_WORKLOADS: Final = 20
"""The most workloads in one list. Even with twice the Pods that they want, it stays below the usual limit."""


def list_pods_together(
    reader: ApiReader, shared: SharedLists, workloads: Iterable[Workload]
) -> None:
    """Read the controllers of the workloads, and add the Pods of the small ones to ``shared``."""
    # A read that hangs must leave time for the lane's decision.
    reader = reader.briefly()
    # One selector can stand for several only if they have the same namespace and the same label keys.
    groups: dict[tuple[str, ...], dict[Selector, int]] = {}
    with suppress(ReadError):
        for workload in workloads:
            controller = controller_of(reader, workload)
            if controller is None or controller.wanted > _MAX_REPLICAS:
                continue
            selector = controller.selector
            if selector is None or selector.match_expressions or not selector.match_labels:
                continue
            if active_pods_query(workload.namespace, selector) not in shared:
                key = (workload.namespace, *sorted(dict(selector.match_labels)))
                groups.setdefault(key, {})[selector] = controller.wanted
        for (namespace, *_), wanted in groups.items():
            for selectors in batched(wanted, _MAX_WORKLOADS, strict=False):
                most = 2 * sum(wanted[each] + 1 for each in selectors)
                _list_together(reader, shared, namespace, selectors, most)


def _list_together(
    reader: ApiReader, shared: SharedLists, namespace: str, selectors: Sequence[Selector], most: int
) -> None:
    """Add the Pods of each selector to ``shared``, unless one list has ``most`` or more Pods."""
    if len(selectors) == 1:
        return
    values: dict[str, set[str]] = {}
    for selector in selectors:
        for key, value in selector.match_labels:
            values.setdefault(key, set()).add(value)
    # With several keys, this also matches other combinations of the values. The low limit bounds that waste.
    union = tuple(Requirement(key, "In", tuple(sorted(each))) for key, each in values.items())
    try:
        pods = replace(reader, shared=None).active_pods(namespace, Selector((), union), most)
    except ListTooLongError:
        return
    for selector in selectors:
        own = tuple(pod for pod in pods if matches(selector, pod.labels))
        shared.add(active_pods_query(namespace, selector), own)
