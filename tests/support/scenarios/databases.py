"""Plays the operator of a database, which labels its primary and protects that Pod with a PDB."""

from tests.support.scenarios.apps import budget_over
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.stage import Object, Stage


def set_role(stage: Stage, pod: str, role: str) -> Object:
    """Give the Pod the role ``primary`` or ``replica``, and return the changed Pod."""
    return stage.api.patch("Pod", pod, {"metadata": {"labels": {"role": role}}}, NAMESPACE)


def protect_primary(stage: Stage, app: str, pod: str) -> None:
    """Make the Pod the primary of the app, and create the PDB ``<app>-primary``, which follows that role."""
    name = f"{app}-primary"
    spec = {"minAvailable": 1, "selector": {"matchLabels": {"app": app, "role": "primary"}}}

    def has_counted() -> bool:
        status = stage.api.get("PodDisruptionBudget", name, NAMESPACE).get("status", {})
        return bool(status.get("currentHealthy") == 1)

    set_role(stage, pod, "primary")
    stage.api.apply_objects(budget_over(name) | {"spec": spec})
    stage.wait_until("the PDB has counted the primary", has_counted)
