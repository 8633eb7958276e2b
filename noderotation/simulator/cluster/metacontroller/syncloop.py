"""What every controller does: which parents are queued, and what becomes of a sync that fails.

Owns the queue, the parents, the related objects and the treatment of failures. Leaves the steps of
one sync to :mod:`.decorator` and :mod:`.composite`. Has no thread, socket or clock of its own, so that
tests drive it step by step; the threads that work on ``queue`` are in :mod:`.manager`.
"""

import logging
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass

from noderotation.simulator.cluster.apiclient import ApiClient, Resource
from noderotation.simulator.cluster.errors import (
    ClusterError,
    HookCallError,
    ParentConflictError,
    RelatedNotSyncedError,
    StoppedError,
)
from noderotation.simulator.cluster.metacontroller.answers import RelatedRule, SyncAnswer
from noderotation.simulator.cluster.metacontroller.clientgo.discovery import Discovery
from noderotation.simulator.cluster.metacontroller.clientgo.events import EventRecorder
from noderotation.simulator.cluster.metacontroller.clientgo.informer import Handler, Informer
from noderotation.simulator.cluster.metacontroller.clientgo.workqueue import WorkQueue
from noderotation.simulator.cluster.metacontroller.controllerspec import ControllerSpec
from noderotation.simulator.cluster.metacontroller.customize import Grouped, RelatedObjects
from noderotation.simulator.cluster.metacontroller.parents import ParentKey, Parents
from noderotation.simulator.cluster.metacontroller.webhook import Hook
from noderotation.simulator.cluster.objects import Obj, is_same_version

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class ControllerContext:
    """What a controller works with; ``clock`` counts seconds and never goes back."""

    api: ApiClient
    discovery: Discovery
    recorder: EventRecorder
    open_informer: Callable[[Resource, Handler], Informer]
    clock: Callable[[], float]


@dataclass(frozen=True, slots=True)
class Hooks:
    """The hooks of one controller."""

    sync: Hook[SyncAnswer]
    customize: Hook[tuple[RelatedRule, ...]] | None


class SyncLoop(ABC):
    """A controller; its informers are opened, and raise ClusterError, when it is made."""

    def __init__(self, spec: ControllerSpec, hooks: Hooks, context: ControllerContext) -> None:
        self.spec = spec
        self.queue: WorkQueue[ParentKey] = WorkQueue(context.clock)
        self._hooks = hooks
        self._context = context
        self._related = None
        if hooks.customize is not None:
            self._related = RelatedObjects(
                spec.document,
                hooks.customize,
                context.discovery,
                context.open_informer,
                context.clock,
            )
        find, watch = context.discovery.by_plural, context.open_informer
        parents = [(rule, find(rule.api_version, rule.resource)) for rule in spec.parents]
        self._parents = Parents([(rule, watch(each, self.on_parent)) for rule, each in parents])

    @property
    def first_needed(self) -> list[Informer]:
        """Return the informers whose first list must be there before the first sync."""
        return list(self._parents.informers)

    def resync(self) -> None:
        """Tell every parent again, as the resync period does."""
        for informer in self._parents.informers:
            informer.resync()

    # --- What wakes a parent ---

    def on_parent(self, old: Obj | None, new: Obj | None) -> None:
        """Queue a parent that was created, changed, deleted or told again."""
        ignored = old is not None and new is not None and self._parents.ignores(old, new)
        parent = old if new is None else new
        if parent is not None and not ignored:
            self._enqueue(parent)

    def on_related(self, old: Obj | None, new: Obj | None) -> None:
        """Queue the parents whose rules select an object as it was or as it is."""
        if self._related is None or is_same_version(old, new):
            return
        states = [state for state in (old, new) if state is not None]
        selected = [each for each in self._parents.all() if self._parents.selects(each)]
        for parent in self._related.parents_woken_by(states, selected):
            self._enqueue(parent)

    def _enqueue(self, parent: Obj) -> None:
        if self._parents.selects(parent):
            self.queue.add(ParentKey.of(parent))

    # --- Work ---

    def work_on(self, key: ParentKey) -> None:
        """Sync a parent that the queue handed out, and queue it again as its outcome demands."""
        try:
            self._sync(key)
        except ParentConflictError, RelatedNotSyncedError, StoppedError:
            self.queue.add_rate_limited(key)
        except ClusterError as error:
            _log.warning("%s %s: failed to sync: %s", self.spec.name, key.shown, error)
            self.queue.add_rate_limited(key)
        else:
            self.queue.forget(key)
        finally:
            self.queue.done(key)

    def _sync(self, key: ParentKey) -> None:
        parent = self._parents.get(key)
        if parent is None or not self._parents.selects(parent):
            return
        try:
            self._sync_parent(key, parent)
        except ParentConflictError, RelatedNotSyncedError, StoppedError:
            raise
        except ClusterError as error:
            self._context.recorder.warn(parent, "SyncError", f"Sync error: {error}")
            raise

    @abstractmethod
    def _sync_parent(self, key: ParentKey, parent: Obj) -> None:
        """Ask the sync hook about a parent, and do what it answers."""

    def _related_to(self, parent: Obj) -> Grouped:
        return {} if self._related is None else self._related.select(parent, self.on_related)

    def _ask(self, request: Obj, complaint: str) -> SyncAnswer:
        try:
            return self._hooks.sync.call(request)
        except HookCallError as error:
            raise HookCallError(f"{complaint}: {error}") from error

    def _look_again(self, key: ParentKey, answer: SyncAnswer) -> None:
        """Schedule what the answer asks for, before anything that may end the pass."""
        if answer.resync_after > 0:
            self.queue.add_after(key, answer.resync_after)
