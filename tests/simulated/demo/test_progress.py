"""What the demo reads off the changes: states, times and sentences."""

from datetime import timedelta

from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.progress import Progress
from noderotation.simulator.demo.rows import State
from noderotation.simulator.verdict.history import Change, Object
from tests.support.simulator.demo.histories import BEGIN, NEW, OLD, rotation, served

FIRST = OLD[0]


def progress() -> Progress:
    return Progress(manifests.POOL, schedule.WINDOWS, BEGIN)


def told(*left_out: str) -> Progress:
    """The progress at the end of the history, without the changes of some things."""
    shown = progress()
    for change in rotation():
        if change.name not in left_out:
            shown.see(change)
    return shown


def test_a_node_goes_through_its_states_in_their_order() -> None:
    shown, seen = progress(), []
    for change in rotation():
        shown.see(change)
        if FIRST in shown.rows and shown.rows[FIRST].state not in seen:
            seen.append(shown.rows[FIRST].state)
    assert seen == [
        State.WAITING,
        State.NEXT,
        State.CORDONED,
        State.COMING,
        State.READY,
        State.DRAINING,
        State.REPLACED,
    ]


def test_the_others_wait_or_are_kept_by_an_operator() -> None:
    rows = told().rows
    assert {claim: row.state for claim, row in rows.items()} == {
        OLD[0]: State.REPLACED,
        OLD[1]: State.WAITING,
        OLD[2]: State.KEPT,
    }
    assert rows[FIRST].successor == NEW
    assert rows[FIRST].zone == "test-zone-b"
    assert rows[FIRST].deadline == schedule.BEGIN + schedule.LIFETIME
    assert rows[FIRST].took == timedelta(seconds=180)


def test_what_happened_is_told_in_plain_sentences() -> None:
    assert [one.text for one in told().messages] == [
        "A maintenance window opens and lasts until 24:00.",
        "noderotation starts to rotate node shop-aaaaa, which would expire on Sun 08:00.",
        "noderotation cordons node shop-aaaaa.",
        "A placeholder Pod requests capacity for the Pods of shop-aaaaa.",
        "Karpenter launches the new node shop-ddddd.",
        "The new node shop-ddddd is Ready.",
        "The placeholder Pod reserves that capacity on node shop-ddddd.",
        "The successor is Ready, so Karpenter now drains node shop-aaaaa.",
        "Pod web-1 is Ready on node shop-aaaaa.",
        "Pod web-1 is removed from node shop-aaaaa.",
        "Pod web-2 is Ready on node shop-ddddd.",
        "Node shop-aaaaa is gone, 3m after its rotation started.",
    ]


def last_sentence(change: Change) -> str:
    """What is said of a change after the history."""
    shown = told()
    shown.see(change)
    return shown.messages[-1].text


def later(kind: str, type_: str, **metadata: object) -> Change:
    return Change(500, 500, kind, type_, {"metadata": metadata})


def test_a_claim_that_goes_without_its_turn_is_told_of() -> None:
    labels = {"karpenter.sh/nodepool": manifests.POOL}
    leaving = later(
        "NodeClaim",
        "MODIFIED",
        name=OLD[1],
        labels=labels,
        deletionTimestamp="2026-06-07T07:00:00Z",
    )
    assert last_sentence(leaving) == "Node shop-bbbbb is deleted outside of a rotation."
    shown = told()
    shown.see(later("NodeClaim", "DELETED", name=OLD[1], labels=labels))
    assert shown.rows[OLD[1]].state is State.LOST
    assert shown.messages[-1].text == "Node shop-bbbbb is gone."


def test_a_claim_that_karpenter_expires_is_told_of_also_before_the_first_rotation() -> None:
    shown = progress()
    before = rotation()[:10]
    for change in before:
        shown.see(change)
    policy: Object = {"metadata": {"name": "nightly"}, "spec": {}}
    shown.see(Change(310, 12, "RotationPolicy", "ADDED", policy))
    claim = [one.object for one in before if (one.kind, one.name) == ("NodeClaim", OLD[0])][-1]
    leaving = {**claim, "metadata": claim["metadata"] | {"deletionTimestamp": "x"}}
    after = (schedule.BEGIN + schedule.LIFETIME - BEGIN).total_seconds()
    shown.see(Change(after, 13, "NodeClaim", "MODIFIED", leaving))
    assert shown.messages[-1].text == "Node shop-aaaaa expires, because it was not rotated in time."
    shown.see(Change(after + 60, 14, "NodeClaim", "DELETED", leaving))
    assert shown.messages[-1].text == "Node shop-aaaaa is gone."
    assert (shown.rows[OLD[0]].state, shown.replaced) == (State.LOST, 0)


def test_a_node_whose_successor_was_missing_was_not_replaced() -> None:
    shown = told("noderotation-surge-shop-aaaaa")
    said = [one.text for one in shown.messages]
    assert "Karpenter drains node shop-aaaaa although there is no placeholder." in said
    assert "The successor is Ready, so Karpenter now drains node shop-aaaaa." not in said
    assert (shown.rows[FIRST].state, shown.replaced) == (State.LOST, 0)


def test_hooks_that_fail_are_told_of_once_for_each_message() -> None:
    shown = told()
    failed = {"metadata": {"name": "shop.1"}, "reason": "SyncError", "message": "m", "count": 1}
    shown.see(Change(500, 500, "Event", "ADDED", failed))
    shown.see(Change(510, 510, "Event", "MODIFIED", failed | {"count": 2}))
    said = [one.text for one in shown.messages]
    assert said.count("A call to noderotation failed. Rotations wait until a call succeeds.") == 1
    assert len(said) == len(told().messages) + 1


def test_a_rotation_that_goes_back_or_ends_in_vain_is_told_of() -> None:
    shown = told()
    draining = {"noderotation.io/active-rotation": OLD[1]}
    state = {"noderotation.io/active-rotation-state": "draining"}
    for step in (draining, draining | state, draining, {}):
        stays = {"noderotation.io/last-rotation-at": "now"}
        shown.see(later("NodePool", "MODIFIED", name=manifests.POOL, annotations=step | stays))
    assert [one.text for one in shown.messages[-3:]] == [
        "noderotation starts to rotate node shop-bbbbb, which would expire on Sun 09:00.",
        (
            "noderotation postpones the drain of node shop-bbbbb, because the capacity on "
            "the successor node is no longer certain."
        ),
        "The rotation of node shop-bbbbb ended without replacing the node.",
    ]
    assert (shown.rows[OLD[1]].state, shown.under_way) == (State.WAITING, [])


def test_windows_open_and_close_while_nothing_changes() -> None:
    shown = told()
    assert (shown.open_window, shown.next_window) == schedule.WINDOWS
    shown.move_to(schedule.WINDOWS[0].end)
    assert (shown.open_window, shown.next_window) == (None, schedule.WINDOWS[1])
    shown.move_to(schedule.WINDOWS[1].end + timedelta(days=1))
    assert (shown.open_window, shown.next_window) == (None, None)
    assert [(one.at, one.text) for one in shown.messages[-3:]] == [
        (schedule.WINDOWS[0].end, "The maintenance window closes. Old nodes left: 2."),
        (schedule.WINDOWS[1].start, "A maintenance window opens and lasts until 06:00."),
        (schedule.WINDOWS[1].end, "The maintenance window closes. Old nodes left: 2."),
    ]


def test_nothing_is_said_before_the_installation() -> None:
    shown = progress()
    for change in rotation()[:10]:
        shown.see(change)
    shown.announce("An aside.")
    assert [(one.text, one.is_announcement) for one in shown.messages] == [
        ("A maintenance window opens and lasts until 24:00.", False),
        ("An aside.", True),
    ]


def test_a_singleton_that_stays_and_a_service_that_is_down_are_told() -> None:
    shown, ready = progress(), []
    for change in served():
        shown.see(change)
        ready.append(shown.services.get("till"))
    assert ready == [None, None, 0, 1, 1, 2, 2, 1, 0, 1]
    assert [one.text for one in shown.messages if "opens" not in one.text] == [
        "Service till is up: one of its Pods is Ready.",
        (
            "Deployment till has only one Pod, so the graceful drain delays the eviction until a "
            "second Pod is Ready."
        ),
        "Deployment till has finished moving its Pod.",
        "Service till is DOWN: none of its Pods is Ready.",
        "Service till is up: one of its Pods is Ready.",
    ]
