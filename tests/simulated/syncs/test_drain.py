"""The graceful drain as a whole on the embedded cluster: webhook, hook, rollout, and the verdict."""

from datetime import timedelta
from random import Random

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import DEAD, KUBELET
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.cluster.store.kinds import DEPLOYMENTS
from noderotation.simulator.verdict.queries import is_leaving, is_ready
from tests.support.drain.served_singleton import NEW, OLD, SHOP, SPARE, TILL, Shop

pytestmark = pytest.mark.long

DENIED, DONE = 429, 201
GAP = ["ready_pod_remains", "ready_endpoint_remains"]
ROLLED = [names.DRAIN_TRIGGERED, names.DRAIN_COMPLETED]


def test_the_only_pod_goes_after_its_successor_is_ready() -> None:
    with Shop() as shop:
        shop.drain(OLD)
        shop.wait(120)
        assert shop.broken == []
        assert set(shop.statuses) == {DENIED}, "the rollout itself takes the Pod away"
        assert shop.pod()["spec"]["nodeName"] == NEW
        assert sorted(shop.marks) == ["last-pod-uid", "rolled-for"]
        assert shop.told == ROLLED


def test_without_the_webhook_the_same_drain_makes_a_gap() -> None:
    with Shop(registered=False) as shop:
        shop.drain(OLD)
        shop.wait(120)
        assert (shop.broken, shop.statuses, shop.told) == (GAP, [DONE], [])


def test_a_webhook_that_is_away_holds_nobody_up() -> None:
    with Shop() as shop:
        shop.kill_webhook()
        shop.drain(OLD)
        shop.wait(120)
        # The webhook fails open, so nothing is promised about the Pod's availability.
        assert shop.statuses == [DONE]
        assert set(shop.broken) <= set(GAP)


@pytest.mark.parametrize("protect", [True, False])
def test_of_three_replicas_on_one_node_one_stays_ready(*, protect: bool) -> None:
    with Shop(replicas=3, protect=protect) as shop:
        shop.drain(OLD)
        ready = []
        for _ in range(40):
            ready.append(sum(is_ready(pod) and not is_leaving(pod) for pod in shop.pods()))
            shop.wait(1)
        assert min(ready) == int(protect)
        assert {pod["spec"]["nodeName"] for pod in shop.pods()} == {NEW}


def test_a_dry_run_writes_nothing() -> None:
    with Shop() as shop:
        before = shop.store.revision
        assert shop.evict(name_of(shop.pod()), "?dryRun=All") == DONE
        assert shop.store.revision == before


def test_a_hook_server_that_dies_goes_on_where_it_was() -> None:
    with Shop() as shop:
        shop.kill_hooks()
        shop.drain(OLD)
        shop.wait(30)
        shop.start_hooks()
        shop.wait(10)
        shop.kill_hooks()
        shop.wait(30)
        shop.start_hooks()
        shop.wait(120)
        assert (shop.broken, set(shop.statuses)) == ([], {DENIED})
        assert shop.told == ROLLED


def test_a_rollout_that_never_gets_ready_lets_the_drain_go_on_in_the_end() -> None:
    with Shop() as shop:
        shop.cordon(NEW)
        shop.node(SPARE, **{KUBELET: DEAD})
        shop.drain(OLD, every=10)
        shop.wait(590)
        assert set(shop.statuses) == {DENIED}
        shop.wait(60)
        assert shop.statuses[-1] == DONE
        assert shop.statuses.count(DONE) == 1, "and nobody is denied again"
        assert shop.broken == []
        assert shop.told == [names.DRAIN_TRIGGERED, names.DRAIN_TIMEOUT]


def test_the_successor_is_not_evicted_while_both_are_ready() -> None:
    with Shop() as shop:
        shop.node(SPARE)
        shop.drain(OLD)
        shop.wait(12)
        (successor,) = [pod for pod in shop.pods() if pod["spec"].get("nodeName") != OLD]
        shop.drain(successor["spec"]["nodeName"], every=1)
        shop.wait(180)
        assert (shop.broken, set(shop.statuses)) == ([], {DENIED, DONE})
        assert shop.pod()["spec"]["nodeName"] not in {OLD, successor["spec"]["nodeName"]}


def seconds_without_a_ready_pod(shop: Shop) -> int:
    """Let the drain finish, and return for how long the shop was down."""
    down = 0
    for _ in range(180):
        down += not any(is_ready(pod) and not is_leaving(pod) for pod in shop.pods())
        shop.wait(1)
    assert shop.pod()["spec"]["nodeName"] == NEW
    return down


def test_an_early_gitops_revert_is_reported_and_costs_no_more_than_a_plain_eviction() -> None:
    """The revert removes the new Pod. Only a second rollout could bring one, and a Pod gets only one."""
    with Shop(registered=False) as plain:
        plain.drain(OLD)
        usual = seconds_without_a_ready_pod(plain)
    with Shop() as shop:
        shop.drain(OLD)
        shop.wait(8)
        shop.revert_restart()
        assert seconds_without_a_ready_pod(shop) <= usual
        assert shop.statuses == [DENIED, DENIED, DONE]
        assert shop.told == [names.DRAIN_TRIGGERED, names.DRAIN_REVERTED]
        assert set(shop.broken) <= set(GAP)


def test_a_gitops_revert_after_the_new_pod_is_ready_causes_no_loop_and_no_gap() -> None:
    with Shop() as shop:
        shop.drain(OLD)
        assert shop.cluster.run(lambda: sum(map(is_ready, shop.pods())) == 2, timedelta(minutes=2))
        shop.wait(1)
        shop.revert_restart()
        assert (seconds_without_a_ready_pod(shop), shop.broken, shop.told) == (0, [], ROLLED)


def test_an_autoscaler_that_goes_to_two_and_back() -> None:
    with Shop() as shop:
        shop.drain(OLD)
        shop.wait(6)
        shop.patch({"spec": {"replicas": 2}})
        shop.wait(60)
        shop.patch({"spec": {"replicas": 1}})
        shop.wait(120)
        assert shop.broken == []
        assert shop.pod()["spec"]["nodeName"] == NEW


def test_two_evictors_at_once_make_one_rollout() -> None:
    with Shop() as shop:
        shop.drain(OLD, every=3)
        shop.drain(OLD, every=2)
        shop.wait(120)
        revision = shop.store.get(DEPLOYMENTS, SHOP, TILL)["metadata"]["annotations"]
        assert (shop.broken, revision[names.REVISION]) == ([], "2")


@pytest.mark.parametrize("seed", range(6))
def test_whatever_happens_in_between_the_promises_are_kept(seed: int) -> None:
    """Drains of either Node, crashes of the hook server, at moments that chance picks."""
    chance = Random(seed)
    with Shop(ready_after=f"{chance.randrange(6)}s") as shop:
        shop.node(SPARE)
        shop.drain(OLD, every=chance.choice([1, 3, 10]))

        def drain_again() -> None:
            shop.drain(OLD, every=chance.choice([2, 7]))

        def drain_the_other() -> None:
            shop.drain(NEW, every=chance.choice([2, 7]))

        deeds = (shop.kill_hooks, drain_again, drain_the_other)
        for deed in chance.sample(deeds, len(deeds)):
            shop.wait(chance.uniform(0.1, 25))
            deed()
            shop.wait(chance.uniform(0.1, 25))
            shop.kill_hooks()
            shop.start_hooks()
        shop.wait(1200)
        assert shop.broken == []
        assert shop.pod()["spec"]["nodeName"] == SPARE
