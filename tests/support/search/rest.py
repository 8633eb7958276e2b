"""L1 and L2: from any world, once faults end, the pool comes to rest in a bounded number of passes.

What is already known to come to rest is remembered, so that each world is gone on from only once.
"""

from operator import attrgetter
from typing import Final

from hooks import names
from hooks.cluster.lists import SharedLists
from hooks.sync.deciding import decide_lane
from tests.support.search import budget_judge, passes, shared_judge, stop_judge
from tests.support.search.around import delete_pool, helpful
from tests.support.search.budget_keeper import budget_reads, keep
from tests.support.search.clock import CLOCK, LAST, in_next_phase
from tests.support.search.hands import reads
from tests.support.search.healing_judge import is_drifted
from tests.support.search.judge import FROZEN, left
from tests.support.search.observations import observation
from tests.support.search.promises import expect
from tests.support.search.safety_judge import is_halted, must_stay_closed, synced
from tests.support.search.state import ANSWERED, NO_RESULTS, WRITING, State, after, shown
from tests.support.search.things import Thing, noted

CONSTANT: Final = 10
"""Passes after which a constant world is steady."""
LONGEST: Final = 90
"""Passes to rest, with everything that helps in between."""
AFTERMATH: Final = 2 * 3600
"""The seconds after the last phase by which the pause of consolidation after a rotation has ended."""
LAST_REPLACEMENT: Final = 4 * 3600
"""The seconds after which healing no longer awaits the replacement of a dead Pod."""
DAY: Final = 24 * 3600


def core(state: State) -> State:
    """The world alone: every cache is up to date, and nothing is in flight."""
    return state._replace(flight=None, old=None, before=shown(state), remembered=NO_RESULTS)


_OF_THE_CORE: Final = attrgetter(
    *sorted(set(State._fields) - {"flight", "old", "before", "remembered"})
)


def core_key(state: State) -> int:
    """What states with the same :func:`core` have in common."""
    return hash(_OF_THE_CORE(state))


def whole_pass(state: State) -> State:
    """A pass from its request to the last part of its answer, with nothing in its way."""
    state = passes.begin(core(state), shown(state))
    while (flight := state.flight) is not None:
        if flight.stage is WRITING:
            state = passes.write_on(state, flight)
        elif flight.stage is ANSWERED:
            state = passes.update(state, flight)
        else:
            state = passes.attach(state, flight)
    return core(state)


class Rest:
    """Whether worlds come to rest; ``helped`` or with nobody bringing or binding anything."""

    def __init__(self) -> None:
        self.known: set[tuple[int, bool]] = set()
        self.passes = 0

    def comes(self, state: State, *, helped: bool = True) -> list[str]:
        """Go on until rest; gives the names of the steps. Raises Broken."""
        state = core(state)
        path: list[tuple[int, bool]] = []
        steps: list[str] = []
        constant = 0
        while (key := (hash(state), helped)) not in self.known:
            path.append(key)
            expect(holds=len(path) < LONGEST, promise=f"L1: no rest after {steps[-12:]}")
            self.passes += 1
            new = whole_pass(state)
            synced(state, new)
            stop_judge.synced(state, new)
            shared_judge.synced(state, new)
            budget_judge.synced(state, new)
            steps.append("pass")
            constant = constant + 1 if new != state else 0
            expect(holds=constant < CONSTANT, promise=f"L2: steps undo each other: {steps[-12:]}")
            if new == state:
                moved = self._goes_on(state, helped=helped)
                if moved is None:
                    self._at_rest(state)
                    break
                new, step = moved
                steps.append(step)
            state = new
        self.known.update(path)
        return steps

    def _goes_on(self, state: State, *, helped: bool) -> tuple[State, str] | None:
        """What else happens when passes change nothing any more."""
        for move in helpful(state):
            ends = move.name.endswith(("is gone", "seconds pass"))
            if move.cost == 0 and (helped or ends):
                return core(move.happens()), move.name
        # Only a world with `apps` has verifications, which need the last phases.
        if state.phase < (len(CLOCK) - 1 if state.apps else LAST + 1):
            return in_next_phase(state), "time passes"
        if state.budgets is not None and state.seconds < AFTERMATH:
            return state._replace(seconds=AFTERMATH), "hours pass"
        is_marked = state.pool is not None and state.pool.note(names.HAS_DETACHED_PODS)
        if is_marked and state.seconds < LAST_REPLACEMENT:
            return state._replace(seconds=LAST_REPLACEMENT), "hours pass"
        return None

    def _at_rest(self, state: State) -> None:
        found = left(state) + budget_judge.left(state)
        expect(holds=not found, promise=f"L1: left at rest: {', '.join(found)}")
        expect(holds=not _reads_at_rest(state), promise="L2: a steady state asks")


def _after_the_trial(state: State, pool: Thing) -> State:
    """Return the state without its trial, which reads the new nodes for a day from the first one on."""
    if pool.note(names.TRIAL) is None or state.policy is None or not state.claims:
        return state
    later = whole_pass(state._replace(seconds=state.seconds + DAY + 1)).pool
    assert later is not None
    expect(holds=later.note(names.TRIAL) is None, promise="L1: the trial outlasts its day")
    return core(state._replace(pool=noted(pool, ((names.TRIAL, None),))))


def _reads_at_rest(state: State) -> bool:
    pool = state.pool
    if pool is None or pool.deleting:
        return False
    # Changes to Pods cause no sync. So a NodePool with a recorded failure keeps reading its workloads, and a
    # Node that is closed for a running Job is read until that Job has ended.
    if is_halted(pool) or pool.note(names.RETURNS) or pool.note(names.UNRECOVERED):
        return False
    # Drifted nodes are read for dead Pods, and the evictions are judged.
    if pool.note(names.REPAIR) or any(map(is_drifted, state.claims)):
        return False
    if any(must_stay_closed(state, pool, node) for node in state.nodes):
        return False
    if (
        state.budgets is not None
        and keep(budget_reads(state, shown(state), state.policy), pool).has_read
    ):
        return True
    state = _after_the_trial(state, pool)
    reader = reads(state)
    decide_lane(observation(state, shown(state)), reader, SharedLists(), passes.firing_queries)
    return bool(reader.api.looked_at)


def endings(state: State) -> dict[str, State]:
    """The same world, and what may become of it for good."""
    found = {"as it is": state, "policy deleted for good": state._replace(policy=None)}
    if state.pool is not None:
        frozen = noted(state.pool, ((names.FREEZE, FROZEN),))
        found["frozen for ever"] = after(state, pool=frozen)
        if not state.pool.deleting:
            found["NodePool deleted"] = delete_pool(state, state.pool)
    return found
