"""Keeps the lists that one NodePool sync has read, so that its lanes need not read them again.

Only decisions use these lists. The checks before a write always read from the API server.
"""

from collections.abc import Callable, Collection, Sequence
from typing import Any, NamedTuple

from hooks.cluster.resources import (
    NODECLAIMS,
    NODES,
    PODDISRUPTIONBUDGETS,
    PODS,
    UNFINISHED,
    Resource,
)
from hooks.rotation.model.decision import LogLine
from hooks.rotation.model.pods import Controller
from hooks.rotation.model.reader import LIST_LIMIT
from hooks.rotation.model.selectors import Selector, format_selector
from hooks.rotation.model.writes import (
    CloseNode,
    DeleteRotatedClaim,
    DeleteUnusedClaim,
    DeregisterNode,
    PatchClaim,
    ProtectNode,
    RestorePod,
    UndoRestarts,
    UnprotectNode,
    Write,
)


class ListQuery(NamedTuple):
    """A request for at most ``most`` objects of one kind. Without ``namespace``, all namespaces count."""

    kind: Resource
    most: int
    namespace: str | None = None
    fields: str = ""
    labels: str = ""


def active_pods_query(
    namespace: str | None, selector: Selector, most: int = LIST_LIMIT
) -> ListQuery:
    """Return the request for the unfinished Pods that match ``selector``."""
    return ListQuery(PODS, most, namespace, UNFINISHED, format_selector(selector))


class SharedLists:
    """The results of the list calls of one sync. A list that could not be read is not kept."""

    def __init__(self) -> None:
        self._results: dict[ListQuery, tuple[Any, ...]] = {}
        self._controllers: dict[tuple[str, str, str], Controller | None] = {}
        self._cut: list[ListQuery] = []
        self.is_request_stale = False
        """Whether a lane has found that one of the request's objects is out of date."""
        self.written: tuple[str, ...] = ()
        """The names of the Nodes and NodeClaims that the earlier lanes have written to."""

    def __contains__(self, query: ListQuery) -> bool:
        """Return whether this sync has a result for ``query``."""
        return query in self._results

    def add(self, query: ListQuery, result: tuple[object, ...]) -> None:
        """Keep a complete result for ``query`` that has been taken from a wider list."""
        self._results[query] = result

    def read[Value](
        self, query: ListQuery, fetch: Callable[[], tuple[Value, ...]]
    ) -> tuple[Value, ...]:
        """Return the result that this sync already has for ``query``, or else the result of ``fetch``."""
        if query in self._results:
            return self._results[query]
        result = fetch()
        if len(result) >= query.most:
            self._cut.append(query)
        # The lanes patch these two kinds, so a later lane must read them again.
        if query.kind not in {NODES, NODECLAIMS}:
            self._results[query] = result
        return result

    def controller(
        self, key: tuple[str, str, str], fetch: Callable[[], Controller | None]
    ) -> Controller | None:
        """Return the controller as this sync has read it, or else the result of ``fetch``."""
        if key not in self._controllers:
            self._controllers[key] = fetch()
        return self._controllers[key]

    def forget_before(self, writes: Sequence[Write]) -> None:
        """Note what ``writes`` change. Drop everything if one of them changes Pods, as a drain does."""
        for write in writes:
            if isinstance(write, PatchClaim | DeleteRotatedClaim):
                self.written += (write.claim,)
            if isinstance(write, ProtectNode | UnprotectNode | DeregisterNode | CloseNode):
                self.written += (write.node,)
            if isinstance(
                write, DeleteRotatedClaim | DeleteUnusedClaim | UndoRestarts | RestorePod
            ):
                self.forget_all()

    def forget_all(self) -> None:
        """Drop all lists and controllers."""
        self._results.clear()
        self._controllers.clear()

    def forget_evicted(self, uids: Collection[str]) -> None:
        """Take evicted Pods out of the lists. Otherwise each lane would list a large workload again."""
        for query, result in list(self._results.items()) if uids else ():
            if query.kind == PODDISRUPTIONBUDGETS:
                del self._results[query]
            # A list that has reached its limit must keep its length, which marks it as incomplete.
            elif query.kind == PODS and len(result) < query.most:
                self._results[query] = tuple(pod for pod in result if pod.uid not in uids)

    def take_log_lines(self) -> tuple[LogLine, ...]:
        """Return a log line for each list that has reached its limit since the previous call."""
        cut, self._cut = self._cut, []
        return tuple(map(_limit_line, cut))


def _limit_line(query: ListQuery) -> LogLine:
    fields = (
        ("resource", query.kind.plural),
        ("namespace", query.namespace or ""),
        ("selector", ",".join(filter(None, (query.labels, query.fields)))),
        ("limit", query.most),
    )
    return LogLine("list limit reached", fields, on_change=True, about=repr(fields))
