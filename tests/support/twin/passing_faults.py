"""Faults that end by themselves. The administrator knows nothing of them, and runs no command."""

from collections.abc import Callable
from datetime import timedelta

from hooks.names import FREEZE
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES, UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from tests.support.scenarios.policies import stamp
from tests.support.twin.apps import REGISTRY, Action, App, annotated, image_of


def registry_outage(app: App, lasts: timedelta) -> None:
    app.after(lasts, app.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))


def deleted_tag(app: App, lasts: timedelta) -> None:
    """The workload's image is missing. The same tag is pushed again, so nothing shows the repair."""
    app.after(lasts, app.mark_nodes(MISSING_IMAGES, image_of(app.name)))


def broken_dependency(app: App, lasts: timedelta) -> None:
    """The workload's new Pods do not become Ready on any node."""
    end_watch = app.watch("Pod", "ADDED", lambda pod: app.annotate(pod, READY_AFTER, "never"))

    def recover() -> None:
        end_watch()
        for pod in app.pods():
            app.annotate(pod, READY_AFTER, None)

    app.after(lasts, recover)


def closed_budget(app: App, lasts: timedelta) -> None:
    app.budget(maxUnavailable=0)
    app.after(lasts, lambda: app.api.delete("PodDisruptionBudget", app.name, app.name))


def pause(app: App, lasts: timedelta) -> None:
    app.api.patch("NodePool", app.pool, annotated(FREEZE, stamp(app.now() + lasts)))


def bad_image(app: App, lasts: timedelta) -> None:
    """No Pod becomes Ready on the nodes of an image. A newer image follows, and the bad nodes stay bad."""
    _set_image(app, "bad")
    app.after(lasts, _break_new_nodes(app))
    app.after(lasts, lambda: _set_image(app, "newer"))


def broken_network(app: App, lasts: timedelta) -> None:
    """No Pod becomes Ready on a new node. That looks like a bad image, but no other image follows."""
    end_watch = _break_new_nodes(app)

    def recover() -> None:
        end_watch()
        for node in app.api.find("Node"):
            app.annotate(node, READY_AFTER, None)

    app.after(lasts, recover)


def _break_new_nodes(app: App) -> Action:
    return app.watch("Node", "ADDED", lambda node: app.annotate(node, READY_AFTER, "never"))


def _set_image(app: App, image: str) -> None:
    app.api.patch("KWOKNodeClass", app.pool, {"spec": {"image": image}})


FAULTS: tuple[Callable[..., None], ...] = (
    registry_outage,
    deleted_tag,
    broken_dependency,
    closed_budget,
    pause,
    bad_image,
    broken_network,
)
