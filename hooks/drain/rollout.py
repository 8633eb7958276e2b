"""Determines whether a Deployment can roll out without downtime, and how far its rollout has progressed.

The rounding of maxSurge and maxUnavailable and the definition of a complete rollout follow the
Deployment controller of Kubernetes v1.36.3. See ``pkg/controller/deployment/util/deployment_util.go``
(ResolveFenceposts, DeploymentComplete) and ``rolling.go``.
"""

import re
from enum import StrEnum
from typing import Final

from hooks import names
from hooks.drain.model import Deployment, IntOrPercent, Strategy

_ROLLING_UPDATE: Final = "RollingUpdate"
_DEFAULT_PERCENTAGE: Final = "25%"
_PERCENTAGE: Final = re.compile(r"([0-9]{1,9})%")


class Obstacle(StrEnum):
    """A Deployment field that can prevent a new Pod from becoming ready before the old Pod is removed."""

    PAUSED = "spec.paused"
    TYPE = "spec.strategy.type"
    SURGE = "spec.strategy.rollingUpdate.maxSurge"
    UNAVAILABLE = "spec.strategy.rollingUpdate.maxUnavailable"


def _obstacle_to_surge(strategy: Strategy, replicas: int, *, paused: bool) -> Obstacle | None:
    """Return the field because of which a Deployment's rollouts run no extra Pod, or None if they do."""
    if paused:
        return Obstacle.PAUSED
    if strategy.type != _ROLLING_UPDATE:
        return Obstacle.TYPE
    return None if _resolve(strategy.max_surge, replicas, up=True) else Obstacle.SURGE


def why_no_surge(strategy: Strategy, replicas: int, *, paused: bool) -> str:
    """Return why a Deployment's rollouts run no extra Pod, as a phrase that follows its name, or ""."""
    phrases = {
        None: "",
        Obstacle.PAUSED: "is paused",
        Obstacle.TYPE: f"has the strategy {strategy.type}",
        Obstacle.SURGE: "has a maxSurge of 0",
    }
    return phrases[_obstacle_to_surge(strategy, replicas, paused=paused)]


def find_obstacle(deployment: Deployment) -> Obstacle | None:
    """Return the Deployment field that prevents a zero-downtime rollout, or None if no field does."""
    strategy = deployment.strategy
    if obstacle := _obstacle_to_surge(strategy, deployment.replicas, paused=deployment.paused):
        return obstacle
    # With one replica, a maxUnavailable of at least 1 or of 100% lets the Deployment controller remove
    # the only Pod as soon as the new Pod is created.
    unavailable = _resolve(strategy.max_unavailable, deployment.replicas, up=False)
    return None if unavailable == 0 else Obstacle.UNAVAILABLE


def exclusive_volume(deployment: Deployment, of_pod: str = "") -> str:
    """Return the volume because of which no second Pod may start beside a Deployment's only Pod, or "".

    ``of_pod`` is the shared volume of that Pod, which an admission webhook may have added.
    """
    # An application with one replica may keep a database such as SQLite there, which a second Pod corrupts.
    # Its strategy proves nothing, because a rolling update is the default, and may never have run.
    consent = deployment.annotations.get(names.DRAIN_ALLOW_OVERLAP, "")
    if deployment.replicas != 1 or consent.strip().lower() == names.TRUE:
        return ""
    return deployment.shared_volume or of_pod


def why_no_overlap(deployment: Deployment, of_pod: str) -> str:
    """Return a clause that names the :func:`exclusive_volume` and the annotation that frees it, or ""."""
    volume = exclusive_volume(deployment, of_pod)
    return volume and (
        f"two Pods would write to the volume {volume}, and the Deployment lacks the annotation"
        f' {names.DRAIN_ALLOW_OVERLAP}: "true"'
    )


def expects_second_pod(deployment: Deployment) -> bool:
    """Return whether the Deployment has a second Pod or is about to create one, without any new rollout."""
    return deployment.total > 1 or deployment.replicas > 1


def is_scaling_up_from_one(deployment: Deployment) -> bool:
    """Return whether the Deployment wants several replicas, but has no second available Pod yet."""
    return deployment.replicas > 1 and deployment.available <= 1


def is_observed(deployment: Deployment) -> bool:
    """Return whether the Deployment controller has observed the current generation of the spec."""
    return deployment.observed_generation >= deployment.generation


def is_settled(deployment: Deployment) -> bool:
    """Return whether no rollout is running: the status is current and all Pods have the latest template."""
    return is_observed(deployment) and deployment.updated == deployment.total


def is_complete(deployment: Deployment) -> bool:
    """Return whether the rollout is complete: exactly the desired Pods exist, all updated and available."""
    counts = {deployment.updated, deployment.ready, deployment.total}
    return (
        is_observed(deployment) and counts == {deployment.replicas} and deployment.unavailable == 0
    )


def _resolve(value: IntOrPercent, total: int, *, up: bool) -> int | None:
    """Return maxSurge or maxUnavailable as a number of Pods, or None if the value is invalid."""
    # As in the Deployment controller, a percentage is rounded up for maxSurge and down for maxUnavailable.
    value = _DEFAULT_PERCENTAGE if value is None else value
    if isinstance(value, int):
        return value if value >= 0 else None
    match = _PERCENTAGE.fullmatch(value)
    if match is None:
        return None
    hundredths = int(match.group(1)) * total
    return -(-hundredths // 100) if up else hundredths // 100
