"""The kinds of controllers that can be applied: DecoratorController and CompositeController.

Owns where their objects are found, and which engine a controller gets.
"""

from typing import Final

from noderotation.simulator.cluster.metacontroller.composite import Composite
from noderotation.simulator.cluster.metacontroller.controllerspec import ControllerSpec
from noderotation.simulator.cluster.metacontroller.decorator import Decorator
from noderotation.simulator.cluster.metacontroller.syncloop import (
    ControllerContext,
    Hooks,
    SyncLoop,
)
from noderotation.simulator.cluster.store.kinds import COMPOSITECONTROLLERS, DECORATORCONTROLLERS

CONTROLLERS: Final = (DECORATORCONTROLLERS, COMPOSITECONTROLLERS)


def engine(spec: ControllerSpec, hooks: Hooks, context: ControllerContext) -> SyncLoop:
    """Return what runs a controller; raises ClusterError when it can't be run."""
    if spec.kind == "CompositeController":
        return Composite(spec, hooks, context)
    return Decorator(spec, hooks, context)
