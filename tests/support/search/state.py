"""A state of the search: the world, what the caches may still show, and the passes in flight.

Owns the shape, and what follows from any change of the world: the version before it becomes what a
stale cache shows, and a pass that rested on the NodePool's version loses its claim to write it.
"""

from collections.abc import Mapping
from functools import cache
from typing import Any, NamedTuple

from hooks.cluster.lists import SharedLists
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.writes import Write
from tests.support.search.things import Interned, Thing

WRITING, ANSWERED, ATTACHING = "writing", "answered", "attaching"


class PatchBudgets(NamedTuple):
    """The patch of the NodePool's disruption budgets, as the request and the reads from which it follows."""

    request: Groups
    shown_policy: Thing | None
    pool: Thing | None
    policy: Thing | None
    phase: int
    seconds: int


class Job(Interned):
    """One write that a pass has still to send."""

    def __init__(self, _key: str, write: Write | PatchBudgets) -> None:
        self.write = write


class Results(Interned):
    """What the hook server remembers of the Nodes that it has checked."""

    def __init__(self, _key: str, examined: Mapping[str, NodeCheckResult]) -> None:
        self.examined = examined


def results_of(examined: Mapping[str, NodeCheckResult]) -> Results:
    return Results(repr(sorted(examined.items())), examined)


NO_RESULTS = results_of({})


class Plan(Interned):
    """What becomes of a pass when its writes have landed: everything that its answer rests on.

    ``update``: the annotations that the answer changes on the NodePool as the request showed it.
    ``observed``: name and UID of each placeholder of the request.
    ``earlier``, ``later``: what the lanes before this one answer, and those whose turn is to come.
    ``lists``: what the later lanes need not list again.
    """

    def __init__(
        self,
        _key: str,
        decision: Decision,
        obs: Observation,
        observed: tuple[tuple[str, str], ...],
        update: tuple[tuple[str, str | None], ...],
        *,
        request: Groups,
        earlier: tuple[Decision, ...],
        lanes: tuple[Observation, ...],
        lists: SharedLists,
    ) -> None:
        self.decision = decision
        self.obs = obs
        self.earlier = earlier
        self.lanes = lanes
        self.later = lanes[len(earlier) + 1 :]
        self.lists = lists
        self.request = request
        self.observed = observed
        self.update = update


class Seen(NamedTuple):
    """The NodePool and the Pods when a pass began. Its later lanes may use lists that are that old."""

    pool: Thing | None = None
    apps: tuple[Thing, ...] = ()


class Flight(NamedTuple):
    """A pass under way: cut after what it has done so far."""

    stage: str
    jobs: tuple[Job, ...]
    plan: Plan
    update: tuple[tuple[str, str | None], ...] = ()
    """What is left to be changed on the NodePool; empty: Metacontroller sends no update."""
    current: bool = True
    """Whether the NodePool is still the one that the request showed."""
    listed: tuple[str, ...] = ()
    """The placeholders of the answer, by name."""
    fresh: tuple[Thing, ...] = ()
    """Those that the answer wants created."""
    held: frozenset[str] = frozenset()
    """Of which S4 held when the create guard let them pass."""
    stopped: Decision | None = None
    """What a guard's refusal has made of the decision."""
    evicted: frozenset[str] = frozenset()
    """The UIDs of the Pods that it has evicted, if a later lane has yet to decide."""
    seen: Seen = Seen()
    """This is only kept for :mod:`.shared_judge`."""
    budget_notes: tuple[tuple[str, str | None], ...] = ()
    """The annotations with which the answer records or forgets a refused patch of the budgets."""
    policy: Thing | None = None
    """The policy of the request. This is only kept for :mod:`.budget_judge`."""


class Groups(NamedTuple):
    """What of the world a request shows, group by group."""

    pool: Thing | None
    claims: tuple[Thing, ...]
    nodes: tuple[Thing, ...]
    pods: tuple[Thing, ...]


class MoveFacts(NamedTuple):
    """What the current move has done, as :mod:`tests.support.search.move_judge` has seen it."""

    began: str = ""
    replaced: frozenset[str] = frozenset()
    """The names of the Pods that the move has evicted. Their replacements have the same names."""
    had_worked: frozenset[str] = frozenset()
    """Those of them that were Ready on the old node. A hung Pod has nothing to go back to."""
    sent_back: frozenset[str] = frozenset()
    is_over: bool = False
    """Whether the NodeClaim has ever recorded that this move has stopped, goes back, or has ended."""
    needs_way_back: bool = False
    """Whether a moved Pod was neither healthy nor back when a sync could last have read it."""
    is_damaged: bool = False
    """Whether a user has removed or garbled a record of this move."""
    lacks_image: frozenset[str] = frozenset()
    """The workloads that had a failed pull and no Ready Pod when a sync could last have read them."""


class SharedFacts(NamedTuple):
    """What the moves of a shared workload have done, as :mod:`.shared_judge` has seen it."""

    ready_before: int = 0
    """The number of Ready Pods when a sync could last have counted them before the first move."""
    evicted: frozenset[tuple[str, str]] = frozenset()
    """The NodeClaim and the name of each healthy Pod that a move in progress has evicted."""
    sent_back: frozenset[str] = frozenset()
    over: frozenset[str] = frozenset()
    """The NodeClaims that have ever recorded that their present move has stopped, goes back, or has ended."""


class BudgetFacts(NamedTuple):
    """What the last patch of the budgets has done, as :mod:`.budget_judge` has seen it."""

    added: str = "[]"
    """The entries that are not the user's, as JSON."""
    record: str | None = None
    is_refused: bool = False
    """Whether a later patch has been refused."""


class State(NamedTuple):
    """Everything that may still make a difference."""

    pool: Thing | None
    claims: tuple[Thing, ...]
    nodes: tuple[Thing, ...]
    pods: tuple[Thing, ...]
    policy: Thing | None
    phase: int
    before: Groups
    flight: Flight | None = None
    old: Flight | None = None
    lived_on: frozenset[str] = frozenset()
    """Fresh Nodes on which some workload has landed."""
    planted: frozenset[tuple[str, str]] = frozenset()
    """(Node, mark) that an operator put there."""
    events: frozenset[tuple[str, str, str]] = frozenset()
    """(name, outcome, UID of the claim) of the Events that count."""
    ours: frozenset[str] = frozenset()
    """UIDs of the claims that we deleted."""
    raced: frozenset[str] = frozenset()
    """Of those, the ones whose outcome may be told wrongly: :func:`tests.support.search.judge.deleted`."""
    decided: frozenset[str] = frozenset()
    """UIDs of the claims whose delete was decided."""
    tries: tuple[tuple[str, int], ...] = ()
    """How many attempts have begun, by claim."""
    apps: tuple[Thing, ...] = ()
    """The Pods whose health can change. See :mod:`tests.support.search.apps`."""
    moved: frozenset[tuple[str, str]] = frozenset()
    """The lane and the name of each Pod that a rotation has evicted, unless its verification failed."""
    unproven: bool = False
    """Whether a rotation has moved Pods onto a revision that may not have been proven."""
    jobs: tuple[Thing, ...] = ()
    """The Pods of Jobs that have not finished."""
    remembered: Results = NO_RESULTS
    seconds: int = 0
    """The time since the beginning of the phase."""
    move: MoveFacts = MoveFacts()
    deployment: Thing | None = None
    """The only Deployment. Its Pods are among the ``apps``."""
    has_bad_image: bool = False
    """Whether new Pods become Ready only on the old nodes."""
    is_registry_down: bool = False
    """Whether the Pods that cannot become Ready will report a failed pull."""
    shared: SharedFacts | None = None
    """This is None unless several moves may share the Deployment."""
    budgets: BudgetFacts | None = None
    """This is None unless a policy of the search has ``manageBudgets``."""
    min_available: int = 0
    """How many Ready Pods the Deployment's PDB requires. With 0, it has no PDB."""

    def flying(self, flight: Flight | None) -> State:
        """The same with another pass in flight: what most steps are, and cheaper than ``_replace``."""
        return tuple.__new__(State, (*self[:_FLIGHT], flight, *self[_FLIGHT + 1 :]))


_FLIGHT = State._fields.index("flight")


def shown(state: State) -> Groups:
    """What an up-to-date request shows."""
    return Groups(state.pool, state.claims, _related(state.nodes), state.pods)


@cache
def _related(nodes: tuple[Thing, ...]) -> tuple[Thing, ...]:
    return tuple(node for node in nodes if node.labelled)


def after(state: State, **changes: Any) -> State:
    """The state after a change of the world."""
    new = state._replace(**changes)
    was, now = shown(state), shown(new)
    if was == now:
        return new
    before = Groups(
        pool=was.pool if was.pool is not now.pool else state.before.pool,
        claims=was.claims if was.claims != now.claims else state.before.claims,
        nodes=was.nodes if was.nodes != now.nodes else state.before.nodes,
        pods=was.pods if was.pods != now.pods else state.before.pods,
    )
    flight, old = new.flight, new.old
    if was.pool is not now.pool:
        flight = flight._replace(current=False) if flight is not None else None
        old = old._replace(current=False) if old is not None else None
    return new._replace(before=before, flight=flight, old=old)


@cache
def put(things: tuple[Thing, ...], *new: Thing) -> tuple[Thing, ...]:
    """The group with these in it, instead of those of the same names."""
    taken = {one.name for one in new}
    kept = [one for one in things if one.name not in taken]
    return tuple(sorted([*kept, *new], key=lambda one: one.name))


def drop(things: tuple[Thing, ...], *gone: str) -> tuple[Thing, ...]:
    """The group without those of these names."""
    return tuple(one for one in things if one.name not in gone)


def find(things: tuple[Thing, ...], name: str | None) -> Thing | None:
    """The one of that name."""
    return _by_name(things).get(name)


@cache
def _by_name(things: tuple[Thing, ...]) -> dict[str | None, Thing]:
    return {one.name: one for one in things}
