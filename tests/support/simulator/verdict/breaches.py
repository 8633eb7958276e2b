"""Steps that break a promise, to be put into a good rotation."""

from noderotation.simulator.verdict.history import Object
from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.histories import (
    POOL,
    HistoryBuilder,
)


def host_not_ready(history: HistoryBuilder) -> None:
    history.put("Node", "new", status=histories.condition("Ready", true=False))


def host_cordoned(history: HistoryBuilder) -> None:
    history.put("Node", "new", spec={"unschedulable": True})


def host_claim_leaves(history: HistoryBuilder) -> None:
    history.leave("NodeClaim", "new")


def placeholder_terminates(history: HistoryBuilder) -> None:
    history.leave("Pod", "noderotation-surge-old")


def placeholder_on_the_candidate(history: HistoryBuilder) -> None:
    running = {"phase": "Running"}
    history.put("Pod", "noderotation-surge-old", spec={"nodeName": "old"}, status=running)


def uncordoned(history: HistoryBuilder) -> None:
    history.put("Node", "old", spec={})


def another_anchor(history: HistoryBuilder) -> None:
    history.annotate("NodePool", POOL, active_rotation="new")


def second_new_claim(history: HistoryBuilder) -> None:
    histories.machine(history, "newer")


def both_pods_gone(history: HistoryBuilder) -> None:
    history.gone("Pod", "work-1")
    history.gone("Pod", "work-2")


def claim_state_stays(history: HistoryBuilder) -> None:
    history.annotate("NodeClaim", "new", state="pending")


def long_wait(history: HistoryBuilder) -> None:
    history.put("NodePool", "another")
    for number in range(60):
        history.annotate("NodePool", "another", number=str(number))


def hurried(history: HistoryBuilder) -> None:
    """The deadline is the second in which the history begins."""
    history.put("NodeClaim", "old", spec={"expireAfter": "0s"})


def another_claim_goes(history: HistoryBuilder) -> None:
    histories.machine(history, "other")
    history.leave("NodeClaim", "other")
    history.gone("Node", "other")
    history.gone("NodeClaim", "other")


def long_gone_night(history: HistoryBuilder) -> None:
    window = {"timezone": "UTC", "days": ["Fri"], "start": "22:00", "end": "24:00"}
    history.put("RotationPolicy", "weekend", spec=governing(window))


def policy_of_others(history: HistoryBuilder) -> None:
    history.put("RotationPolicy", "weekend", spec={"nodePoolSelector": {"matchLabels": {"a": "b"}}})


def candidate_bare(history: HistoryBuilder) -> None:
    history.annotate("Node", "old", do_not_disrupt=None)
    history.annotate("Node", "old", do_not_disrupt="true")


def host_bare(history: HistoryBuilder) -> None:
    history.annotate("Node", "new", do_not_disrupt=None)


def operator_forbids(history: HistoryBuilder) -> None:
    history.annotate("Node", "old", do_not_disrupt_owned=None)


def older_one(history: HistoryBuilder) -> None:
    """A node with an earlier deadline, which was there for long."""
    histories.machine(history, "older")
    history.put("NodeClaim", "older", spec={"expireAfter": "12h"})
    history.put("NodePool", "another")
    for number in range(1200):
        history.annotate("NodePool", "another", number=str(number))


def also_cooling(history: HistoryBuilder) -> None:
    histories.beginning(history)
    spec = history.objects["RotationPolicy", "weekend"]["spec"]
    history.put("RotationPolicy", "weekend", spec=spec | {"surge": {"cooldownAfter": "10m"}})


def governing(window: Object) -> Object:
    return {
        "nodePoolSelector": {"matchLabels": {"pool": POOL}},
        "maintenanceWindows": [window],
    }
