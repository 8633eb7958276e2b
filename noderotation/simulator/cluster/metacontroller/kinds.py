"""The kinds of controllers that can be applied: DecoratorController and CompositeController.

Owns where their objects are found, and which engine a controller gets.
"""

from typing import Final

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.metacontroller.composite import Composite
from noderotation.simulator.cluster.metacontroller.controllerspec import ControllerSpec
from noderotation.simulator.cluster.metacontroller.decorator import Decorator
from noderotation.simulator.cluster.metacontroller.syncloop import (
    ControllerContext,
    Hooks,
    SyncLoop,
)

_VERSION: Final = "metacontroller.k8s.io/v1alpha1"
DECORATORS: Final = Resource(
    _VERSION, "decoratorcontrollers", "DecoratorController", namespaced=False
)
COMPOSITES: Final = Resource(
    _VERSION, "compositecontrollers", "CompositeController", namespaced=False
)
CONTROLLERS: Final = (DECORATORS, COMPOSITES)


def engine(spec: ControllerSpec, hooks: Hooks, context: ControllerContext) -> SyncLoop:
    """Return what runs a controller; raises ClusterError when it can't be run."""
    if spec.kind == "CompositeController":
        return Composite(spec, hooks, context)
    return Decorator(spec, hooks, context)
