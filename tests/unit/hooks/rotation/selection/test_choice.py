"""Tests which node becomes the canary."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import timedelta

from hooks import names
from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.context import situation_of
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import DEFAULT_POLICY, Window
from hooks.rotation.model.reasons import Reason
from hooks.rotation.selection.choice import choose
from hooks.rotation.selection.search import Ignore, Selection
from tests.support.rotation.health_objects import LAST_WEEK, NOW, claim, pod, reader_of
from tests.support.rotation.views import view_of

POLICY = replace(DEFAULT_POLICY, windows=(Window("UTC", frozenset(range(7)), 19 * 60, 23 * 60),))
METACONTROLLER = pod("mc-0", "a", labels={"app": "mc", names.APP_NAME_LABEL: "metacontroller"})
SINGLES = pod("one-0", "b"), pod("two-0", "b")
REDUNDANT = pod("web-0", "c"), pod("web-1", "elsewhere")


def canary(
    pods: Sequence[Pod],
    hours_left: Mapping[str, int] | None = None,
    *,
    drifted: bool = True,
    forced: str = "",
    too_large: str = "",
) -> str:
    """Return which of the nodes a, b and c is rotated first, if the queue has them in that order."""
    ends = {name: NOW + timedelta(hours=(hours_left or {}).get(name, 100)) for name in "abc"}
    queue = [claim(n, drifted=drifted, expire_after=end - LAST_WEEK) for n, end in ends.items()]
    wanted = {"mc": 1, "one": 1, "two": 1, "web": 2}
    reader = reader_of(*pods, wanted=wanted, nodes=[Node(name, ready=True) for name in ends])
    situation = situation_of(view_of(reader, *queue).obs, POLICY)

    def search(ignore: Ignore) -> Selection:
        found = next((each for each in queue if not ignore(each)), None)
        return Selection(found, last_chance=found is not None and found.name == forced)

    def capacity_blocker(each: Claim) -> StartBlocker | None:
        return StartBlocker(Reason.NO_HEADROOM) if each.name == too_large else None

    def candidate_of(each: Claim) -> Candidate:
        return situation.candidate(reader, each, Mode.SURGE)

    selection, blocker = choose(search, capacity_blocker, candidate_of)
    assert selection.claim is not None
    assert blocker is None
    return selection.claim.name


def test_the_canary_is_the_node_whose_workloads_stay_up_elsewhere() -> None:
    assert canary([METACONTROLLER, *SINGLES, *REDUNDANT]) == "c"


def test_losing_metacontroller_is_worse_than_losing_two_other_workloads() -> None:
    assert canary([METACONTROLLER, *SINGLES]) == "b"


def test_a_node_that_runs_only_the_controllers_own_pods_is_no_canary() -> None:
    own = [pod("web-0", "a", labels={"app": "web", names.APP_NAME_LABEL: "noderotation"})]
    assert canary([*own, pod("web-1", "elsewhere"), *SINGLES]) == "b"


def test_the_queue_decides_between_equal_nodes() -> None:
    assert canary([pod("one-0", "a"), pod("two-0", "b")]) == "a"


def test_the_queue_decides_if_the_revision_is_proven() -> None:
    assert canary([METACONTROLLER, *SINGLES, *REDUNDANT], drifted=False) == "a"


def test_a_node_in_its_last_window_gives_way_only_to_another_such_node() -> None:
    pods = [METACONTROLLER, *SINGLES, *REDUNDANT]
    assert canary(pods, {"a": 10}) == "a"
    assert canary(pods, {"a": 10, "b": 12}) == "b"


def test_a_last_chance_is_neither_given_up_nor_brought_forward() -> None:
    assert canary([METACONTROLLER, *SINGLES], forced="a") == "a"
    assert canary([METACONTROLLER, *SINGLES], forced="b") == "a"


def test_a_node_that_can_get_no_successor_is_no_canary() -> None:
    assert canary([METACONTROLLER, *SINGLES, *REDUNDANT], too_large="c") == "b"
