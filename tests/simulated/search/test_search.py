"""The promises of docs/development/promises.md, on every state that a few disturbances lead to.

The real decide, the real writes and the real answers, on a pool with two claims that are due; see
:mod:`tests.support.search.explore`. ``make search`` runs it. ``NODEROTATION_SEARCH=1`` asks for one more
disturbance (about forty times as many states), and ``NODEROTATION_SEARCH_STATES`` for another
number of states at most; ``NODEROTATION_TRACE`` goes the steps of a trace.json again.
"""

import gc
import json
import multiprocessing
import os
import tempfile
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.hook_calls.calls import call
from tests.support.hook_calls.fixtures import NODEPOOL, made
from tests.support.objects.world import uid_of
from tests.support.search.apps import node_of, ready_since
from tests.support.search.around import helpful, rules
from tests.support.search.beginnings import beginnings
from tests.support.search.budget_beginnings import budget_beginnings
from tests.support.search.budget_edits import budgets_in
from tests.support.search.clock import now_of
from tests.support.search.detach_beginnings import detach_beginnings
from tests.support.search.detaching import scale_downs
from tests.support.search.evictions import placements
from tests.support.search.explore import Beginning, Search
from tests.support.search.fixture import again, dump, file_of, fixture_of
from tests.support.search.healing_beginnings import healing_beginnings
from tests.support.search.move_beginnings import move_beginnings, until
from tests.support.search.promises import Broken
from tests.support.search.rest import Rest, whole_pass
from tests.support.search.safety_beginnings import SAFETY, safety_beginnings
from tests.support.search.shared_beginnings import shared_beginnings
from tests.support.search.state import State, put

DISTURBANCES = {
    "idle": 2, "failed": 2, "running": 2, "a deadline is near": 2, "the window closes": 2,
    "two successors": 0, "two lanes, one workload": 1, "two lanes": 0,
    "a lane awaits recovery": 1, "drift": 1, "the last chance": 1, "a degraded workload": 1,
    "a verification times out": 0, "two lanes, a new image": 0,
    "a Job is running": 1, "a blocker that may end": 1, "a lasting blocker": 1,
    "a faulty node is Drifted": 0, "a drain only waits": 0, "a workload is slow": 1,
    "a workload is broken": 1, "a move is decided": 1, "a scout is late": 1,
    "a scout is starting": 1, "a restart is late": 1, "a surge is decided": 1,
    "a scout is failing": 1, "a canary soaks": 1,
    "an only Pod cannot pull": 1, "a replica cannot pull": 1,
    "a Pod is dead by day": 1, "a Pod is dead in a window": 1,
    "two shared Pods are starting": 1, "a shared Pod goes back": 0, "two moves share a workload": 0,
    "a share is full": 0, "a shared workload cannot pull": 0, "two shared Pods are slow": 0,
    "two shared Pods are late": 0, "a shared scout cannot start": 0,
    "a pause ends before a move": 1, "a pause is over": 2, "a NodePool has no budgets yet": 2,
    "a move needs a pause": 0, "a PDB keeps both Pods": 1, "a PDB keeps one Pod": 1,
    "the second Pod is late": 1, "an extra Pod is late": 1,
    "an only Pod is to be detached": 1, "an only Pod's replacement is late": 1,
    "a halt blames a dead Pod's node": 0,
    "a PDB keeps two dead Pods": 1, "a dead Pod may recover": 1, "a dead Pod's replacement fails too": 1,
}  # fmt: skip
"""How many there may be, by beginning; the longest search first."""
if os.environ.get("NODEROTATION_SEARCH_BRIEF"):
    # The beginnings with two disturbances take nine tenths of the time.
    DISTURBANCES = {name: min(count, 1) for name, count in DISTURBANCES.items()}
    # These differ little from "the last chance", "a degraded workload" and "a lane awaits recovery".
    DISTURBANCES |= {"a lasting blocker": 0, "a blocker that may end": 0}
    DISTURBANCES |= {"a workload is broken": 0, "a workload is slow": 0}
    # "A restart is late" stands for the disturbances of a move, and of its return.
    DISTURBANCES |= {"a move is decided": 0, "a scout is starting": 0, "a scout is late": 0}
    DISTURBANCES |= {"an only Pod cannot pull": 0, "two shared Pods are starting": 0}
    # "The second Pod is late" and "an only Pod's replacement is late" stand for those of a detached Pod.
    DISTURBANCES |= {
        "a PDB keeps both Pods": 0,
        "a PDB keeps one Pod": 0,
        "an extra Pod is late": 0,
        "an only Pod is to be detached": 0,
    }
MORE = int(os.environ.get("NODEROTATION_SEARCH", "0"))
CUSTOMARY = 1_500_000
MOST = int(os.environ.get("NODEROTATION_SEARCH_STATES", str(CUSTOMARY)))
"""From each beginning; beyond them the search is no longer exhaustive, and says so."""
EVERY = 8
"""Of the worlds one in so many is gone on from also with the policy gone, frozen, or deleted."""
FLOOR = 100_000
WORKERS = 2


@dataclass(frozen=True)
class Found:
    """What a worker has to say."""

    line: str
    states: frozenset[int]
    broken: str
    whole: bool


def _search(name: str) -> Found:
    gc.disable()  # Nothing here is garbage before the end, and looking for it takes most of the time.
    beginning = _named(name)
    search = Search(beginning, DISTURBANCES[name] + MORE, most=MOST, every=EVERY).run()
    end = "as far as it went" if search.stopped else "all of them"
    line = (
        f"{name}, {search.disturbances} disturbances: {len(search.seen)} states ({end}),"
        f" {search.edges} steps,"
        f" {len(search.cores)} worlds gone on from to rest in {search.rest.passes} passes"
    )
    broken = ""
    if search.broken is not None:
        trace = search.broken
        folder = Path(tempfile.mkdtemp(prefix="noderotation-trace-"))
        dump(beginning, trace.steps, trace.promise, folder)
        steps = "\n".join(f"  {number}. {step}" for number, step in enumerate(trace.steps, 1))
        broken = f"{trace.promise}\nfrom {name}:\n{steps}\nas fixtures: {folder}"
    return Found(line, frozenset(search.seen), broken, not search.stopped)


def _every_beginning() -> tuple[Beginning, ...]:
    return (
        *beginnings(),
        *safety_beginnings(),
        *move_beginnings(),
        *healing_beginnings(),
        *shared_beginnings(),
        *budget_beginnings(),
        *detach_beginnings(),
    )


def _named(name: str) -> Beginning:
    return next(one for one in _every_beginning() if one.name == name)


@pytest.mark.timeout(2400)
def test_the_promises_hold_in_every_state(capsys: pytest.CaptureFixture[str]) -> None:
    assert {one.name for one in _every_beginning()} == set(DISTURBANCES)
    # Forked workers hash alike, so that their states can be counted together.
    context = multiprocessing.get_context("fork")
    with ProcessPoolExecutor(WORKERS, mp_context=context) as workers:
        found = list(workers.map(_search, DISTURBANCES))
    states = frozenset[int]().union(*(one.states for one in found))
    with capsys.disabled():
        told = "\n".join(one.line for one in found)
        print(f"\n{len(states)} distinct states\n{told}")
    broken = [one.broken for one in found if one.broken]
    assert not broken, "\n\n".join(broken)
    assert len(states) >= FLOOR
    if not MORE and MOST >= CUSTOMARY:
        assert all(one.whole for one in found), "it is no longer exhaustive: look at the bounds"


HAPPY = (
    "a pass begins", "the NodePool is updated", "a pass begins", "the pass writes: PatchClaim",
    "the pass writes: ProtectNode", "a pass begins", "attachments are applied",
    "Karpenter brings a node", "noderotation-surge-old is bound to node-new-1",
    "a pass begins", "the pass writes: PatchClaim", "the pass writes: ProtectNode",
    "noderotation-surge-old runs", "a pass begins", "the NodePool is updated",
    "a pass begins", "the pass writes: PatchClaim", "the pass writes: DeleteRotatedClaim",
    "the pass writes: DeletePlaceholder", "attachments are applied", "old is gone", "a pass begins",
    "the pass writes: UnprotectNode", "the pass writes: EmitEvent", "the NodePool is updated",
)  # fmt: skip


def test_a_rotation_that_nothing_disturbs_is_among_what_is_searched() -> None:
    """So that the promises aren't kept by never doing anything; each step is a move that exists."""
    taken = list(again(_named("idle"), HAPPY))
    assert [one.move.name for one in taken] == list(HAPPY)
    end = taken[-1].move.happens()
    assert [claim.name for claim in end.claims] == ["new-1", "other"]
    assert [outcome for _, outcome, _ in end.events] == ["RotationCompleted"]


@pytest.mark.parametrize(
    ("name", "rotated"),
    [
        ("a lane awaits recovery", ["third"]),
        ("two lanes, a new image", ["old", "third"]),
        ("a degraded workload", ["old"]),
        ("the last chance", ["old"]),
        ("drift", ["old"]),
        ("a Job is running", ["old"]),
        ("a move is decided", ["old"]),
        ("a scout is starting", ["old"]),
        ("a canary soaks", ["old"]),
        ("two moves share a workload", ["east", "west"]),
        ("a share is full", ["east", "west", "north"]),
        ("a PDB keeps one Pod", ["old"]),
        ("a PDB keeps both Pods", ["old"]),
        ("an only Pod is to be detached", ["old"]),
    ],
)
def test_the_safety_promises_are_not_kept_by_doing_nothing(name: str, rotated: list[str]) -> None:
    """When everything helps, each due node of a beginning is rotated."""
    end = _settled(_named(name).state)
    assert end.ours == {uid_of(claim) for claim in rotated}


@pytest.mark.parametrize("name", ["a scout is failing", "a scout is late", "a restart is late"])
def test_the_promises_of_a_return_are_not_kept_by_doing_nothing(name: str) -> None:
    end = _settled(_named(name).state)
    assert {(node_of(pod), pod.value.ready) for pod in end.apps} == {("node-old", True)}
    assert [claim.name for claim in end.claims] == ["old"]
    assert end.pool is not None
    assert [each.node for each in end.pool.value.returns.moves] == ["node-old"]


@pytest.mark.parametrize(
    ("name", "host"),
    [("an only Pod cannot pull", "node-old"), ("a replica cannot pull", "node-new")],
)
def test_only_a_workload_that_is_down_goes_back_at_its_first_failed_pull(
    name: str, host: str
) -> None:
    end = _settled(_named(name).state, phases=1)
    assert [node_of(pod) for pod in end.apps if pod.name == "cart-of-old"] == [host]


@pytest.mark.parametrize("name", ["a shared Pod goes back", "two shared Pods are late"])
def test_the_promises_of_a_shared_return_are_not_kept_by_doing_nothing(name: str) -> None:
    state = _named(name).state
    end = _settled(state, phases=state.phase + 1)
    assert all(pod.value.ready for pod in end.apps)
    assert {"east", "west"} <= {claim.name for claim in end.claims if not claim.deleting}
    assert end.pool is not None
    assert not end.pool.value.active_lanes


@pytest.mark.parametrize(
    ("name", "hosts"),
    [
        ("an extra Pod is late", ["node-far", "node-old"]),
        ("the second Pod is late", ["node-old", "node-new"]),
        ("an only Pod's replacement is late", ["node-old"]),
    ],
)
def test_a_return_gives_the_detached_pod_back(name: str, hosts: list[str]) -> None:
    state = _named(name).state
    end = _settled(state, phases=state.phase + 1)
    assert [node_of(pod) for pod in end.apps] == hosts
    assert all(pod.value.ready and not pod.value.detached for pod in end.apps)


def test_a_detached_pod_is_given_back_if_the_policy_is_deleted_once_it_is_replaced() -> None:
    """The search deletes the policy for good in only one of ``EVERY`` worlds."""
    start = _named("a PDB keeps one Pod").state
    replaced = until(start, lambda state: [pod.value.ready for pod in state.apps] == [True] * 3)
    end = _synced(replaced._replace(policy=None))
    assert [pod.value.detached for pod in end.apps] == [False] * 3


def test_the_promises_about_the_budgets_are_not_kept_by_doing_nothing() -> None:
    end = _settled(_named("a pause ends before a move").state)
    assert end.ours == {uid_of("old")}
    assert end.pool is not None
    reasons = [each.get("reasons") for each in budgets_in(end.pool)]
    assert reasons == [None, ["Drifted"], ["Underutilized"]]


def test_the_promises_about_dead_pods_are_not_kept_by_doing_nothing() -> None:
    state = _named("a Pod is dead by day").state
    for _ in range(3):
        state = whole_pass(state)
    assert [node_of(pod) for pod in state.apps] == [""]
    assert [host.name for host in state.nodes if host.value.closed] == ["node-other", "node-third"]


@pytest.mark.parametrize(
    ("name", "hosts"),
    [
        ("a PDB keeps two dead Pods", ["", "node-third"]),
        ("a halt blames a dead Pod's node", ["", "node-third"]),
    ],
)
def test_healing_removes_one_dead_pod_and_rotates_no_node(name: str, hosts: list[str]) -> None:
    end = _synced(_named(name).state)
    assert [node_of(pod) for pod in end.apps] == hosts
    assert end.pool is not None
    assert not end.pool.value.active_lanes


@pytest.mark.parametrize("host", ["node-third", "node-new"])
def test_of_a_detached_dead_pod_and_its_replacement_the_first_to_work_stays(host: str) -> None:
    state = _synced(_named("a dead Pod may recover").state)
    assert [(node_of(pod), pod.value.detached) for pod in state.apps] == [
        ("node-third", True),
        ("", False),
    ]
    ((_, state),) = placements(state)
    (first,) = (pod for pod in state.apps if node_of(pod) == host)
    state = _synced(state._replace(apps=put(state.apps, ready_since(first, now_of(state)))))
    end = next((after for _, after in scale_downs(state)), state)
    assert [(pod.uid, pod.value.detached) for pod in end.apps] == [(first.uid, False)]


def test_on_its_last_chance_a_node_is_drained_although_its_workload_is_degraded() -> None:
    for name, is_drained in (
        ("the last chance", True),
        ("a degraded workload", False),
        ("a lasting blocker", True),
        ("a blocker that may end", False),
    ):
        state = _named(name).state
        for _ in range(3):
            state = whole_pass(state)
        assert bool(state.ours) is is_drained


@pytest.mark.parametrize(
    ("name", "anchors"),
    [
        ("a lane awaits recovery", []),
        ("a workload is broken", ["third"]),
        ("a workload is slow", ["third"]),
        ("a drain only waits", ["old", "third"]),
        ("a faulty node is Drifted", []),
    ],
)
def test_which_nodes_are_rotated_while_no_pod_moves_or_starts(
    name: str, anchors: list[str]
) -> None:
    state = _named(name).state
    for _ in range(5):
        state = whole_pass(state)
    assert state.pool is not None
    assert [lane.anchor for lane in state.pool.value.active_lanes] == anchors


def test_the_search_includes_a_pass_that_remembers_why_it_skipped_a_node() -> None:
    steps = ("a pass begins", "the NodePool is updated", "a pass begins with remembered results")
    first, _, last = again(_named("two lanes"), steps)
    assert first.state.remembered.examined == {}
    assert list(last.state.remembered.examined) == [uid_of("other")]


def test_a_lane_that_waits_for_a_canary_beyond_its_timeout_has_not_failed() -> None:
    """The soak ends between the two syncs of the rollback, and with it the reason for the wait."""
    short_timeout = rules(safety=SAFETY, cooldownAfter="0s", parallelism=2, readyTimeout="5m")
    end = _settled(_named("two lanes, a new image").state._replace(policy=short_timeout[0]))
    assert [outcome for _, outcome, _ in end.events] == ["RotationCompleted"] * 2


def _synced(state: State) -> State:
    """Return the state after the syncs are done, while nothing else happens."""
    return until(state, lambda each: whole_pass(each) == each)


def _settled(state: State, phases: int = 2) -> State:
    """Return the state after the syncs, Karpenter and the kubelets are done in the first phases."""
    for phase in range(state.phase, phases):
        before, state = None, state._replace(phase=phase)
        while before != state:
            before, state = state, whole_pass(state)
            if before == state:
                state = next((m.happens() for m in helpful(state) if m.cost == 0), state)
    return state


ONCE_BROKEN = {
    "an aborted fallback fails once, though a request doesn't show the abort": ("the window closes", (
        "a pass begins", "the NodePool is updated", "an operator aborts",
        "a pass begins", "the pass writes: PatchClaim", "the pass writes: UnprotectNode",
        "the pass writes: PatchClaim", "the pass writes: EmitEvent", "the answer is lost",
        "a pass begins, pool one version back", "the pass writes: PatchClaim",
    )),
}  # fmt: skip
"""Traces of three disturbances, which ``make search`` doesn't get to from every beginning."""


@pytest.mark.parametrize("trace", ONCE_BROKEN)
def test_what_once_broke_a_promise_comes_to_rest(trace: str) -> None:
    name, steps = ONCE_BROKEN[trace]
    taken = list(again(_named(name), steps))
    assert [one.move.name for one in taken] == list(steps)
    for last in taken:
        state = last.move.happens()
        Rest().comes(state)
        Rest().comes(state, helped=False)


def test_the_whole_hook_does_on_a_passs_fixture_what_the_steps_do() -> None:
    """The search cuts a pass in pieces: together they are what the hook does in one go."""
    taken = list(again(_named("idle"), HAPPY))
    starts = [at for at, one in enumerate(taken) if one.move.name == "a pass begins"]
    for start, end in zip(starts, [*starts[1:], len(taken)], strict=True):
        told = file_of(fixture_of(taken[start], "a pass of the undisturbed rotation"))
        found = call(made(NODEPOOL, "a pass", told)).told
        names = [one.move.name for one in taken[start:end]]
        written = [name for name in names if name.startswith("the pass writes")]
        cut = [write for write in found["writes"] if write.get("reason") != "RotationStarted"]
        assert len(cut) == len(written)
        updated = "annotations" in found["answer"]
        assert updated is ("the NodePool is updated" in names)


if "NODEROTATION_TRACE" in os.environ:

    def test_the_trace_that_was_given_goes_through() -> None:
        trace = json.loads(Path(os.environ["NODEROTATION_TRACE"]).read_text())
        steps = trace["steps"]
        try:
            taken = len(list(again(_named(trace["beginning"]), steps)))
            last = list(again(_named(trace["beginning"]), steps))[-1]
            last.move.happens()
        except Broken as broken:
            pytest.fail(str(broken))
        assert taken == len(steps), f"step {taken + 1} can't be taken: {steps[taken]}"
