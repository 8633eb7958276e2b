"""The record of an undisturbed journey: its passes, which step each took, and all its writes.

The points at which a fault can strike come from here: from what the real decision says and from
the calls that really went out, never from a list.
"""

from dataclasses import dataclass, field, replace
from typing import Final, override

from hooks import names
from hooks.cluster.lists import SharedLists
from hooks.cluster.reader import ApiReader
from hooks.cluster.verbs import ApiClient
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.holds import RunQueries
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import (
    CloseNode,
    DeletePlaceholder,
    DeleteRotatedClaim,
    DeleteUnusedClaim,
    DeregisterNode,
    EmitEvent,
    EvictPods,
    PatchClaim,
    ProtectNode,
    ReopenNode,
    UndoRestarts,
    UnprotectNode,
    Write,
)
from hooks.rotation.reconcile import decide
from hooks.sync.nodepool import NodePoolSync
from tests.support.journeys.mishaps import EVENT, Journey, Run
from tests.support.journeys.stage import CLIENT

TELL: Final = "tell "
"""How the kind of an Event that follows all writes begins; its reason comes after that."""
BESIDE: Final = "beside"
"""Instead of a step: what is told of a pool whatever it does."""
STRAYS: Final = "strays"
"""Instead of a step: what undoes the marks of dead rotations, beside any."""
OF_A_STEP: Final = frozenset(
    TELL + reason
    for reason in (
        names.ROTATION_STARTED,
        Reason.FORCEFUL_FALLBACK,
        Reason.SURGE_NOT_CREATED,
        Reason.SURGE_UNSCHEDULABLE,
        names.SURGE_CLAMPED,
        names.SURGE_CLAMP_REFUSED,
        names.SURGE_CLAMP_BAND_EXCEEDED,
        Reason.DRAIN_STUCK,
    )
)


@dataclass(frozen=True)
class Point:
    """One write of one pass of an undisturbed journey."""

    journey: str
    number: int
    """Of the pass."""
    step: str
    reason: str
    index: int
    """Of the write, those of the client and those of the answer in one sequence."""
    kind: str

    @override
    def __str__(self) -> str:
        """Say it for people."""
        where = f"{self.journey}: pass {self.number}, step {self.step} ({self.reason})"
        return f"{where}, write {self.index}: {self.kind}"


@dataclass
class Passed:
    """One pass of an undisturbed journey: from which world, by which step, with which writes."""

    before: Run
    decision: Decision
    points: list[Point] = field(default_factory=list)


class Noted(NodePoolSync):
    """The hook; what it is about to decide is noted first."""

    decided: Decision | None = None

    def forget(self) -> None:
        """Be ready for the next pass."""
        self.decided = None

    @override
    def decide_and_apply(
        self,
        obs: Observation,
        api: ApiClient,
        request_id: str,
        shared: SharedLists,
        run_queries: RunQueries,
    ) -> Decision:
        own, earlier = decide(obs, ApiReader(api, self.settings.namespace)), self.decided
        self.decided = (
            own if earlier is None else replace(earlier, writes=earlier.writes + own.writes)
        )
        return super().decide_and_apply(obs, api, request_id, shared, run_queries)


def record(journey: Journey) -> tuple[Run, list[Passed]]:
    """Go a journey undisturbed: where it ends, and all its passes."""
    run = Run(journey)
    run.hook = run.process(Noted)
    passes: list[Passed] = []
    while not run.ended:
        before = run.fork()
        noted = run.hook
        assert isinstance(noted, Noted)
        noted.forget()
        run.round()
        if noted.decided is not None and run.striking is not None:
            passed = Passed(before, noted.decided)
            passed.points = _points(run, noted.decided, before)
            passes.append(passed)
    return run, passes


def _points(run: Run, decision: Decision, before: Run) -> list[Point]:
    anchor = before.cluster.notes().get(names.ACTIVE_ROTATION)
    seen = run.striking.seen if run.striking is not None else []
    planned = iter(decision.writes)
    counting = {write.name for write in decision.writes if isinstance(write, EmitEvent)}
    found: list[Point] = []
    for index, (kind, name) in enumerate(seen):
        step, what = decision.step.value, kind
        if kind == EVENT and name not in counting:
            told = run.cluster.events.get(name)
            what = TELL + (str(told["reason"]) if told is not None else "nothing")
            step = decision.step.value if what in OF_A_STEP else BESIDE
        elif kind in CLIENT:
            write = next(w for w in planned if _may_be(w, kind, name))
            step, what = _step_of(write, decision, anchor), type(write).__name__
        reason = decision.reason.value
        found.append(Point(run.journey.name, run.passes, step, reason, index, what))
    return found


def _may_be(write: Write, kind: str, name: str) -> bool:
    match write:
        case PatchClaim(claim):
            return (kind, name) == (CLIENT[0], claim)
        case (
            ProtectNode(node)
            | UnprotectNode(node)
            | CloseNode(node)
            | ReopenNode(node)
            | DeregisterNode(node)
        ):
            return (kind, name) == (CLIENT[1], node)
        case DeleteRotatedClaim():
            return (kind, name) == (CLIENT[2], write.claim)
        case DeletePlaceholder():
            return (kind, name) == (CLIENT[4], write.name)
        case EmitEvent():
            return (kind, name) == (CLIENT[3], write.name)
        case _:
            return _may_be_one_of_several(write, kind, name)


def _may_be_one_of_several(write: Write, kind: str, name: str) -> bool:
    """Return whether the call can belong to a write that chooses its objects only when it is sent."""
    if isinstance(write, EvictPods):
        return kind == CLIENT[5] and any(name == f"{p.namespace}/{p.name}" for p in write.pods)
    if isinstance(write, UndoRestarts):
        return kind == CLIENT[6]
    return isinstance(write, DeleteUnusedClaim) and kind == CLIENT[2]


def _step_of(write: Write, decision: Decision, anchor: str | None) -> str:
    """Strays are undone beside any step: those writes are of claims that the anchor doesn't name."""
    match write:
        case PatchClaim() if not write.guard.anchored:
            return STRAYS
        case UnprotectNode(_, claim) if claim != anchor:
            return STRAYS
        case _:
            return decision.step.value
