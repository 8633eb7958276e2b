"""One rollout for each Pod at most, and none that is never over."""

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.rollouts import one_rollout_each, tracking_ends
from tests.support.simulator.verdict.histories import POOL, HistoryBuilder

PREFIX = "graceful-drain.stonal.com/"
AGAIN = "Deployment shop/till was rolled out again for Pod a"


def annotate(history: HistoryBuilder, name: str = "till", **annotations: str) -> None:
    """The Deployment has exactly these of our annotations."""
    ours = {PREFIX + key.replace("_", "-"): value for key, value in annotations.items()}
    history.put("Deployment", name, metadata={"namespace": "shop", "annotations": ours})


def test_each_pod_may_have_its_rollout() -> None:
    history = HistoryBuilder()
    annotate(history, last_pod_uid="a")
    annotate(history, last_pod_uid="a", rolled_for="1")
    annotate(history, last_pod_uid="a", rolled_for="1", restarted_at="1")
    annotate(history, last_pod_uid="b", rolled_for="1")
    annotate(history, last_pod_uid="b", rolled_for="2")
    annotate(history, "other", last_pod_uid="a", rolled_for="2")
    history.put("Pod", "till-1")
    assert one_rollout_each(Case(history.changes, POOL)) == []


def test_a_second_one_for_the_same_pod_is_one_too_many() -> None:
    history = HistoryBuilder()
    annotate(history, last_pod_uid="a", rolled_for="1")
    annotate(history, last_pod_uid="b", rolled_for="2")
    annotate(history, last_pod_uid="a", rolled_for="3")
    assert one_rollout_each(Case(history.changes, POOL)) == [AGAIN]


def test_a_marker_without_a_pod_is_nobodys() -> None:
    history = HistoryBuilder()
    annotate(history, rolled_for="1")
    annotate(history, rolled_for="2")
    assert one_rollout_each(Case(history.changes, POOL)) == []


def test_tracking_has_to_end() -> None:
    history = HistoryBuilder()
    history.put("NodePool", POOL)
    annotate(history, restarted_at="1")
    told = ["at the end: Deployment shop/till is still tracked"]
    assert tracking_ends(Case(history.changes, POOL)) == told
    annotate(history, rolled_for="1")
    assert tracking_ends(Case(history.changes, POOL)) == []


def test_a_deployment_that_is_gone_is_not_tracked() -> None:
    history = HistoryBuilder()
    annotate(history, restarted_at="1")
    history.gone("Deployment", "till")
    assert tracking_ends(Case(history.changes, POOL)) == []
