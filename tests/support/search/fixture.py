"""A trace of the search for people, and to be gone again: its steps, and each pass as a fixture.

A pass has the format of tests/fixtures/nodepool: what the request showed, what was live when the
pass began, and the time; copied there, it is a fixture.
"""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from hooks import names
from hooks.cluster.resources import PODDISRUPTIONBUDGETS
from tests.support.api.live import CLAIM, DEPLOYMENT, NODE, POD, POOL, REPLICASET, Json
from tests.support.hook_calls.fixtures import NODEPOOL, Fixture
from tests.support.hook_calls.jsontext import text_of
from tests.support.hook_calls.mergepatch import IS
from tests.support.hook_calls.wire import Objects, objects_of
from tests.support.journeys.metamodel import CONTROLLER
from tests.support.objects.rollouts import owners
from tests.support.objects.workloads import replica_sets
from tests.support.search.around import Move
from tests.support.search.clock import now_of
from tests.support.search.deployments import REPLICA_SET, STORE, replica_set_of
from tests.support.search.detaching import pdb
from tests.support.search.explore import Beginning
from tests.support.search.hands import RESIDENTS
from tests.support.search.moves import moves
from tests.support.search.state import Groups, State, shown
from tests.support.search.things import Thing

BEGINS = "a pass begins"


@dataclass(frozen=True)
class Taken:
    """One step of a trace: from which state, by which move."""

    state: State
    move: Move


def again(beginning: Beginning, steps: Sequence[str]) -> Iterator[Taken]:
    """Go a trace again, step by step; what its last step breaks is raised as it was."""
    state = beginning.state
    for step in steps:
        found = [move for move in moves(state, beginning.rules) if move.name == step]
        if not found:
            return
        yield Taken(state, found[0])
        state = found[0].happens()


def fixture_of(taken: Taken, why: str) -> Fixture:
    """The fixture of a pass that begins."""
    state = taken.state
    return Fixture(
        hook=NODEPOOL,
        name="trace",
        why=why,
        now=now_of(state),
        request=_request(state, _groups(taken)),
        live=_live(state),
        events=tuple(sorted(name for name, *_ in state.events)),
    )


def _groups(taken: Taken) -> Groups:
    """What the request of the pass showed: of each group what the name of the step says."""
    now, was = shown(taken.state), taken.state.before
    words = taken.move.name.removeprefix(BEGINS).replace(",", " ").split()
    stale = {name: getattr(was, name) for name in Groups._fields if name in words}
    return now._replace(**stale)


def _named(things: Sequence[Thing], prefix: str = "") -> dict[str, Json]:
    return {prefix + one.name: one.obj for one in things}


def _request(state: State, groups: Groups) -> Json:
    assert groups.pool is not None
    policy = () if state.policy is None else (state.policy,)
    return {
        "controller": CONTROLLER,
        "object": groups.pool.obj,
        "attachments": {names.POD_GROUP: _named(groups.pods, f"{names.NAMESPACE}/")},
        "related": {
            names.NODE_GROUP: _named(groups.nodes),
            names.NODECLAIM_GROUP: _named(groups.claims),
            names.ROTATIONPOLICY_GROUP: _named(policy),
        },
        "finalizing": False,
    }


def _live(state: State) -> Objects:
    residents = [pod for host in state.nodes for pod in RESIDENTS.get(host.name, ())]
    residents += (*state.apps, *state.jobs)
    pool = () if state.pool is None else (state.pool,)
    owning: Objects = {REPLICASET: {}} if state.deployment is None else owners()
    if state.deployment is not None:
        owning[DEPLOYMENT] = _named((state.deployment,), "default/")
    if state.deployment is not None and state.deployment.name == STORE:
        owning[REPLICASET] = {f"default/{REPLICA_SET}": replica_set_of(state.deployment)}
    if state.min_available:
        budget = pdb(state.apps, state.min_available)
        owning[PODDISRUPTIONBUDGETS.plural] = {f"default/{STORE}": budget}
    return owning | {
        POOL: _named(pool),
        CLAIM: _named(state.claims),
        NODE: _named(state.nodes),
        POD: _named(state.pods, f"{names.NAMESPACE}/") | _named(residents, "default/"),
        REPLICASET: replica_sets(pod.obj for pod in state.apps) | owning[REPLICASET],
    }


def dump(beginning: Beginning, steps: Sequence[str], promise: str, folder: Path) -> None:
    """Write the steps, and every pass of them as a file."""
    folder.mkdir(parents=True, exist_ok=True)
    told = {"beginning": beginning.name, "promise": promise, "steps": list(steps)}
    (folder / "trace.json").write_text(json.dumps(told, indent=1) + "\n")
    number = 0
    for taken in again(beginning, steps[:-1]):
        if taken.move.name.startswith(BEGINS):
            number += 1
            one = fixture_of(taken, f"pass {number} of a trace that breaks: {promise}")
            (folder / f"pass-{number}.json").write_text(text_of(file_of(one)) + "\n")


def file_of(one: Fixture) -> Json:
    """What the file of a fixture tells; of live objects what the request shows otherwise."""
    shown: Objects = {kind: {} for kind in one.live} | objects_of(one.request)
    live = {
        kind: {
            name: {IS: thing} for name, thing in things.items() if shown[kind].get(name) != thing
        }
        | {name: None for name in shown[kind] if name not in things}
        for kind, things in one.live.items()
    }
    told = {"why": one.why, "now": one.now, "request": one.request, "live": live}
    return told | {"events": list(one.events)}
