"""Each of these tests protects a behaviour that is easily lost, so it must fail with the bug put in."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from functools import partial

import pytest

from hooks.rotation.checks.may_start import drift_soak
from hooks.rotation.model.decision import Upkeep
from hooks.rotation.model.observation import Observation
from hooks.rotation.state import evictions
from hooks.rotation.trust.repair import review
from hooks.rotation.trust.repair.diagnosis import Examiner
from hooks.rotation.trust.verify import actions
from hooks.rotation.upkeep import closed_nodes
from tests.twin import test_healing as healing
from tests.twin import test_judging_images as judging

pytestmark = pytest.mark.slow

SECOND = timedelta(seconds=1)


def _no(*_: object) -> bool:
    return False


def _all_nodes(obs: Observation) -> object:
    return [claim for claim in obs.all_claims if claim.ready]


def _all_drifted(_pool: object, claims: list[object]) -> object:
    return [claim for claim in claims if getattr(claim, "drifted", False)]


MUTANTS: dict[str, tuple[Callable[[], None], list[tuple[object, str, object]]]] = {
    "a revision's hashes decide whether it has soaked": (
        judging.test_a_changed_security_group_soaks_on_one_node_first,
        [(drift_soak, "_current_nodes", _all_nodes)],
    ),
    "a verified canary is forgotten": (
        partial(judging.test_nodes_that_die_soon_after_the_canary_cost_one_node, 11 * 60 * SECOND),
        [(actions, "begin_watching", lambda *_: Upkeep())],
    ),
    "healing touches the way back": (
        healing.test_clients_that_die_during_their_databases_move_leave_its_way_back_open,
        [(Examiner, "_awaits_a_rotation", _no), (evictions, "repairable_claims", _all_drifted)],
    ),
    "the Pods of a release land on the bad nodes": (
        partial(healing.test_a_release_that_follows_the_pin_does_not_delay_the_recovery, SECOND),
        [
            (closed_nodes, "claims_to_close", lambda _: []),
            (review, "claims_to_close", lambda _: []),
        ],
    ),
    "an eviction in vain is repeated": (
        healing.test_a_dead_pod_that_has_nowhere_to_go_is_evicted_once,
        [(Examiner, "_was_in_vain", _no)],
    ),
}


@pytest.mark.parametrize("bug", MUTANTS)
def test_the_bug_is_noticed(bug: str, monkeypatch: pytest.MonkeyPatch) -> None:
    test, changes = MUTANTS[bug]
    for where, name, instead in changes:
        monkeypatch.setattr(where, name, instead)
    with pytest.raises(AssertionError):
        test()
