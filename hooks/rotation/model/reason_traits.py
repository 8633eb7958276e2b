"""Defines the columns of the table of reasons, which is in :mod:`hooks.rotation.model.reasons`."""

from dataclasses import KW_ONLY, dataclass
from enum import Enum, Flag, auto
from typing import Literal, NamedTuple


class Topic(Enum):
    """The heading under which ``docs/reference/reasons.md`` lists a reason."""

    POOL = "Why no rotation starts in a NodePool"
    NODE = "Why a node is skipped"
    PROGRESS = "While a rotation is in progress"
    SUCCESSOR = "Why the successor is not accepted yet"
    END = "How a rotation ended"
    SYNC = "Why a sync stopped early"


class OnDelete(Enum):
    """What happens if the check before the old NodeClaim's deletion fails for a reason."""

    STOP = auto()
    """Only the sync stops. This is also the value of a reason that the check never gives."""
    STEP_BACK = auto()
    """A surge goes back to waiting for its successor, and any other rotation is withdrawn."""
    POSTPONE = auto()
    """As ``STEP_BACK``, but the successor is not at fault, so the pre-pull uses the time."""


class Delay(Enum):
    """The cause that ``plan`` gives for a node that is late because it has waited for a reason."""

    OWN = auto()
    """The reason itself."""
    NONE = auto()
    """The reason blocks no node, so the rotation records do not name it either."""
    QUEUE = auto()
    """``WindowsFull``, because the node has waited for its turn."""
    FAILURES = auto()
    """``AttemptsFailed``."""


class Detail(Enum):
    """How the commands show the detail that a start check gives with a reason."""

    SENTENCE = auto()
    """The detail is a sentence of its own."""
    NAME = auto()
    """The detail only names an object, so ``status`` puts the meaning and the advice around it."""
    STATUS_ONLY = auto()
    """The detail is a sentence that ``plan`` does not repeat for each node."""


class On(Flag):
    """The object that an Event is about, and what emits the Event."""

    BLOCKED_POOL = auto()
    """A NodePool that the reason blocks gets the Event, once for each version of its policy."""
    SKIPPED_CLAIM = auto()
    """A NodeClaim that is skipped for the reason gets the Event, once a day."""
    SLOW_SURGE = auto()
    """The NodeClaim gets the Event if its surge waits unusually long. A short wait is normal."""
    POOL = auto()
    """A step builds the Event for the NodePool."""
    CLAIM = auto()
    """A step builds the Event for the NodeClaim."""


class Event(NamedTuple):
    """The Event that is named after a reason."""

    on: On
    type: Literal["Normal", "Warning"]


class Harm(Enum):
    """How the drain of a node that is skipped for a reason would harm its Pods."""

    KILLS_JOB = auto()
    """A protected Job would be killed, so the node is skipped even on its last chance."""
    REFUSED = auto()
    """An eviction would be refused, and Karpenter would force-delete the Pod."""
    EVICTABLE = auto()
    """No eviction is known to be refused."""


@dataclass(frozen=True, slots=True)
class Traits:
    """Everything that depends on one reason. Only optional texts have a default."""

    name: str
    topic: Topic
    on_delete: OnDelete
    delay: Delay
    detail: Detail
    _: KW_ONLY
    warns: bool
    """Whether the block lasts until the user fixes something, so that it is logged as a warning."""
    intended: bool
    """Whether users block rotations this way on purpose, so that NodeRotationNothingCompleted is silent."""
    timed: bool
    """Whether the NodePool's wait ends at a known time, which the page shows."""
    harm: Harm | None
    """Set only if the reason is the result of a check of the Pods' safety."""
    event: Event | None
    meaning: str
    """A clause that fits after "because"."""
    advice: str
    """What the commands advise. It is empty if the user need not act, as after a normal wait."""
    event_advice: str = ""
    """The advice in the Event about a ``harm``, if it differs from ``advice``."""
    note: str = ""
    """What ``status`` prints if the reason's name is unclear or misleading alone."""
    title: str = ""
    """The heading on the page, if ``meaning`` is not a good one."""

    @property
    def forcible(self) -> bool:
        """Whether the reason stops blocking a node on its last chance."""
        return self.harm in {Harm.REFUSED, Harm.EVICTABLE}

    @property
    def evictable(self) -> bool:
        """Whether the node is skipped although no eviction is known to be refused."""
        return self.harm is Harm.EVICTABLE

    def emits(self, on: On) -> bool:
        """Return whether the reason has an Event of the given kind."""
        return self.event is not None and on in self.event.on


def stage(
    name: str,
    topic: Topic,
    on_delete: OnDelete,
    *,
    event: Event | None,
    meaning: str,
    note: str = "",
) -> Traits:
    """Return the traits of a reason that describes a running rotation, and that no start check gives."""
    return Traits(
        name, topic, on_delete, Delay.OWN, Detail.SENTENCE,
        warns=False, intended=False, timed=False, harm=None, event=event,
        meaning=meaning, advice="", note=note,
    )  # fmt: skip
