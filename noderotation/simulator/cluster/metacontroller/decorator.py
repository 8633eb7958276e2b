"""One DecoratorController at work: what one sync does, in order.

Owns the order of the steps and the wake-up by an attachment. Leaves the rest of a controller's life
to :mod:`noderotation.simulator.cluster.metacontroller.syncloop`.
"""

import logging
from typing import override

from noderotation.simulator.cluster.metacontroller.attachments import manage, observed, wanted
from noderotation.simulator.cluster.metacontroller.clientgo.informer import Informer
from noderotation.simulator.cluster.metacontroller.controllerspec import ControllerSpec
from noderotation.simulator.cluster.metacontroller.parents import ParentKey
from noderotation.simulator.cluster.metacontroller.parentupdate import update_parent
from noderotation.simulator.cluster.metacontroller.syncloop import (
    ControllerContext,
    Hooks,
    SyncLoop,
)
from noderotation.simulator.cluster.objects import Obj, is_same_version, is_terminating

_log = logging.getLogger(__name__)


class Decorator(SyncLoop):
    """A DecoratorController."""

    def __init__(self, spec: ControllerSpec, hooks: Hooks, context: ControllerContext) -> None:
        super().__init__(spec, hooks, context)
        find, watch = context.discovery.by_plural, context.open_informer
        children = [find(rule.api_version, rule.resource) for rule in spec.attachments]
        self._children = [watch(each, self.on_attachment) for each in children]

    @property
    @override
    def first_needed(self) -> list[Informer]:
        return [*super().first_needed, *self._children]

    def on_attachment(self, old: Obj | None, new: Obj | None) -> None:
        """Queue the parent that owns an attachment, whoever created it."""
        if is_same_version(old, new):
            return
        attachment = old if new is None else new
        parent = None if attachment is None else self._parents.owner_of(attachment)
        if parent is not None:
            self._enqueue(parent)

    @override
    def _sync_parent(self, key: ParentKey, parent: Obj) -> None:
        api, discovery, name = self._context.api, self._context.discovery, self.spec.name
        there = observed(parent, name, self._children)
        request = {
            "controller": self.spec.document,
            "object": parent,
            "attachments": there,
            "related": self._related_to(parent),
            "finalizing": False,
        }
        answer = self._ask(request, "sync hook failed")
        self._look_again(key, answer)
        resource = discovery.by_kind(key.api_version, key.kind)
        outcome = update_parent(api, resource, parent, answer)
        if outcome == "stopped":
            _log.info("%s %s: gone meanwhile, stopped", name, key.shown)
            return
        if is_terminating(parent):
            # Without a finalize hook its attachments are the garbage collector's.
            return
        done = manage(api, discovery, parent, there, wanted(answer.attachments, name))
        _log.info(
            "%s %s: %s, deleted %s, created %s, again in %gs",
            *(name, key.shown, outcome, done.deleted, done.created, answer.resync_after),
        )
