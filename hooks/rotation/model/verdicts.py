"""Defines the verdict on a Pod. :mod:`hooks.rotation.health.verdict` has the rules.

The values of :class:`Sign` and :class:`Cause` are stored in the records of moves.
"""

from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from hooks.rotation.model.pods import Pod


class State(StrEnum):
    """How a Pod is doing."""

    HEALTHY = "healthy"
    STARTING = "starting"
    FAILING = "failing"


class Sign(StrEnum):
    """What the Pod's status shows. It is the reason for the verdict."""

    READY = "Ready"
    NO_STATUS = "NoStatus"
    UNSCHEDULED = "Unscheduled"
    NOT_RUNNING = "NotRunning"
    NOT_READY = "NotReady"
    MISSING_OBJECT = "MissingObject"
    PULL_FAILED = "PullFailed"
    START_ERROR = "StartError"
    CRASHING = "Crashing"
    RELAPSED = "Relapsed"
    LOST = "Lost"

    @property
    def is_error(self) -> bool:
        """Whether the kubelet reports an error for a container."""
        return self in {Sign.MISSING_OBJECT, Sign.PULL_FAILED, Sign.START_ERROR, Sign.CRASHING}

    @property
    def may_lack_the_image(self) -> bool:
        """Whether the Pod may start on a node that has its image already."""
        return self in {Sign.MISSING_OBJECT, Sign.PULL_FAILED}


class Cause(StrEnum):
    """What a failure points to."""

    WORKLOAD = "workload"
    SURROUNDINGS = "surroundings"
    REVISION = "revision"
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class Verdict:
    """Whether one Pod is healthy, starting or failing, why, and since when."""

    pod: Pod
    state: State
    sign: Sign
    since: datetime
    deadline: datetime
    """From when the trouble is more than a slow or bumpy start. This is NEVER for a healthy Pod."""
    cause: Cause = Cause.UNKNOWN
    """What this Pod alone points to. :mod:`hooks.rotation.model.blame` weighs several Pods."""

    @property
    def is_healthy(self) -> bool:
        """Whether the Pod is Ready, and can be expected to stay so."""
        return self.state is State.HEALTHY

    @property
    def may_blame_its_node(self) -> bool:
        """Whether the Pod fails, and has no known fault of its own."""
        return self.is_failing and self.cause is not Cause.WORKLOAD

    @property
    def is_running_again(self) -> bool:
        """Whether the Pod is Ready after a crash, and so will soon be healthy or crash again."""
        return self.sign is Sign.CRASHING and self.pod.ready

    @property
    def is_failing(self) -> bool:
        """Whether the Pod reports an error, has relapsed, or has used up its time to start."""
        return self.state is State.FAILING
