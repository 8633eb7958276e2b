"""A failed workload is urgent if it is down, the revision is at fault, or its node is about to expire."""

from dataclasses import replace

import pytest

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.model.decision import Trouble, Urgency
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.records import Broken, Revision, Unrecovered, Workload
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.reports.failed_workloads import MAX_READ_WORKLOADS, find_troubles
from hooks.rotation.state.records import to_annotation
from noderotation.forecast.model.engine.fleet import Fleet
from tests.support.forecast.dumps import NOW, Object, deployment, node, ours, planned, policy, pool
from tests.support.rotation.decisions import refuse
from tests.support.rotation.early_rotations import observe, sync
from tests.support.rotation.failed_workloads import OWN_FAULT, WEB, web, went_back
from tests.support.servers.halts import HALT

LOCK = FailedWorkload("web", workload=WEB, may_lack_a_lock=True)
REGISTRY = FailedWorkload("web", Cause.SURROUNDINGS, workload=WEB)
MOVE_FIRST = policy(strategy="MoveFirst")


def old_node(left: str) -> Object:
    found = node("a", left)
    found["items"][0]["status"]["conditions"].append({"type": "Registered", "status": "True"})
    return found


def urgencies(
    *returns: Return,
    left: str = "200h",
    at: str = "4h",
    rules: Object = MOVE_FIRST,
    up: bool = True,
) -> list[Urgency]:
    marks = ours(returns=to_annotation(Returns(returns)))
    world = (rules, pool(marks=marks), old_node(left), deployment("web"), web(ready=up))
    return [each.urgency for each in find_troubles(View(*observe(at, *world)))]


@pytest.mark.parametrize(
    ("failure", "left", "at", "urgency"),
    [
        (OWN_FAULT, "77h", "4h", Urgency.NONE),
        (OWN_FAULT, "76h", "4h", Urgency.NODE_EXPIRING),
        (LOCK, "40h", "4h", Urgency.NONE),
        (LOCK, "40h", "28h", Urgency.NODE_EXPIRING),
        (LOCK, "14h", "2h40m", Urgency.NODE_EXPIRING),
        (REGISTRY, "14h", "2h40m", Urgency.NONE),
        (REGISTRY, "14h", "4h", Urgency.NODE_EXPIRING),
    ],
)
def test_an_expiry_within_three_days_is_urgent_unless_an_attempt_may_yet_succeed(
    failure: FailedWorkload, left: str, at: str, urgency: Urgency
) -> None:
    assert urgencies(went_back(failure), left=left, at=at) == [urgency]


@pytest.mark.parametrize("earlier", ["web", "shop"], ids=["the same workload", "another workload"])
def test_a_registry_that_has_failed_twice_is_not_expected_back(earlier: str) -> None:
    returns = (went_back(replace(REGISTRY, key=earlier), hours=-21.5), went_back(REGISTRY))
    assert set(urgencies(*returns, left="40h")) == {Urgency.NODE_EXPIRING}


@pytest.mark.parametrize("failures", [(OWN_FAULT,), ()], ids=["another cause", "no stored cause"])
def test_a_workload_that_has_failed_before_is_not_expected_to_work_with_the_registry(
    failures: tuple[FailedWorkload, ...],
) -> None:
    earlier = replace(went_back(OWN_FAULT, hours=-21.5), failures=failures)
    assert urgencies(earlier, went_back(REGISTRY), left="40h")[0] == Urgency.NODE_EXPIRING


def test_another_workloads_own_fault_says_nothing_about_the_registry() -> None:
    returns = (went_back(replace(OWN_FAULT, key="shop"), hours=-21.5), went_back(REGISTRY))
    assert urgencies(*returns, left="40h") == [Urgency.NONE, Urgency.NODE_EXPIRING]


@pytest.mark.parametrize(
    "rules",
    [policy(strategy="MoveFirst", safety={"onLastChance": "Expire"}), policy(strategy="invalid")],
)
def test_a_lock_is_urgent_if_no_last_chance_will_stop_its_pod(rules: Object) -> None:
    assert urgencies(went_back(LOCK), left="40h", rules=rules) == [Urgency.NODE_EXPIRING]


def test_a_lock_is_urgent_if_nothing_shows_that_the_next_node_works(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(Fleet, "node", refuse)
    assert urgencies(went_back(LOCK), left="40h") == [Urgency.NODE_EXPIRING]


@pytest.mark.parametrize(
    ("keys", "urgency"), [("ab", Urgency.REVISION_AT_FAULT), ("a", Urgency.NONE)]
)
def test_the_first_verdict_against_the_revision_is_urgent(keys: str, urgency: Urgency) -> None:
    failures = (FailedWorkload(key, Cause.REVISION) for key in keys)
    entry = replace(went_back(*failures), revision=Revision("bad"))
    assert urgencies(entry) == [urgency] * len(keys)


@pytest.mark.parametrize(
    ("sign", "is_in_use", "urgency"),
    [
        ("hangs", False, Urgency.REVISION_AT_FAULT),
        ("hangs", True, Urgency.NONE),
        ("is rejected", True, Urgency.REVISION_AT_FAULT),
    ],
)
def test_one_workload_that_its_return_has_cured_is_urgent_unless_it_may_have_hung_by_chance(
    sign: str, urgency: Urgency, *, is_in_use: bool
) -> None:
    failure = FailedWorkload(
        "web", Cause.REVISION, works_on_old_node=True, is_rejected=sign == "is rejected"
    )
    observation, _ = observe("4h", MOVE_FIRST, pool(), old_node("200h"))
    revision = observation.claims[0].revision if is_in_use else Revision("bad")
    entry = replace(went_back(failure), revision=revision, successor="b")
    assert urgencies(entry, left="200h") == [urgency]


def test_a_workload_is_down_until_a_read_shows_a_ready_pod(monkeypatch: pytest.MonkeyPatch) -> None:
    assert urgencies(went_back(OWN_FAULT), up=False) == [Urgency.WORKLOAD_DOWN]
    assert urgencies(went_back(OWN_FAULT)) == [Urgency.NONE]
    monkeypatch.setattr(Fleet, "controller", refuse)
    assert urgencies(went_back(OWN_FAULT)) == [Urgency.WORKLOAD_DOWN]


def test_the_return_of_an_older_release_is_urgent_only_for_its_expiry() -> None:
    assert urgencies(went_back(), up=False) == [Urgency.NONE]
    assert urgencies(went_back(), left="40h") == [Urgency.NODE_EXPIRING]


def after_drain(workloads: list[Workload], *objects: Object) -> tuple[Trouble, ...]:
    record = Unrecovered(tuple(Broken(each, "old", NOW) for each in workloads))
    marks = ours(unrecovered=to_annotation(record))
    return find_troubles(View(*observe("4h", policy(), pool(marks=marks), *objects)))


def test_a_workload_without_a_way_back_is_reported_until_it_has_recovered() -> None:
    assert after_drain([WEB], deployment("web"), web(ready=False)) == (
        Trouble("", WEB, Urgency.WORKLOAD_DOWN),
    )
    assert after_drain([WEB], deployment("web", replicas=2), web()) == (
        Trouble("", WEB, Urgency.NONE),
    )
    assert after_drain([WEB], deployment("web"), web()) == ()
    assert after_drain([WEB]) == ()


def test_the_workloads_of_a_halt_belong_to_its_incident() -> None:
    record = Unrecovered((Broken(WEB, "old", NOW),))
    marks = ours(unrecovered=to_annotation(record), verification_failed=to_annotation(HALT))
    world = (policy(), pool(marks=marks), deployment("web"), web(ready=False))
    (trouble,) = find_troubles(View(*observe("4h", *world)))
    assert trouble == Trouble("", WEB, Urgency.WORKLOAD_DOWN, in_incident=True)


def test_only_the_latest_workloads_are_read() -> None:
    gone = [WEB._replace(name=f"gone-{n}") for n in range(MAX_READ_WORKLOADS)]
    troubles = after_drain([WEB, *gone], deployment("web"), web(ready=False))
    assert troubles == (Trouble("", WEB, Urgency.NONE),)


def test_a_workload_that_goes_down_between_the_windows_is_urgent() -> None:
    assert urgencies(went_back(OWN_FAULT), at="14h") == [Urgency.NONE]
    assert urgencies(went_back(OWN_FAULT), at="14h", up=False) == [Urgency.WORKLOAD_DOWN]


def test_a_retry_does_not_change_the_time_by_which_alerts_tell_returns_apart() -> None:
    returns = (went_back(OWN_FAULT, hours=-21.5), went_back(OWN_FAULT))
    marks = ours(returns=to_annotation(Returns(returns)))
    view = View(*observe("4h", MOVE_FIRST, pool(marks=marks), old_node("40h"), web()))
    assert {each.returned_at for each in find_troubles(view)} == {returns[0].at}


def test_between_the_windows_a_broken_workload_is_read_until_it_has_recovered() -> None:
    broken = Broken(WEB._replace(ready=2), "old", NOW)

    def changes(entry: Broken, *objects: Object) -> list[str | None]:
        marks = ours(unrecovered=to_annotation(Unrecovered((entry,))))
        written = sync("4h", policy(), pool(marks=marks), *objects).annotations
        return [value for key, value in written.items() if key == names.UNRECOVERED]

    assert changes(broken, deployment("web", replicas=2), web(ready=False)) == []
    assert changes(broken, deployment("web", replicas=2), web()) == []
    assert changes(broken, deployment("web"), web()) == [None]


def test_a_sync_between_the_windows_sees_a_repair() -> None:
    marks = ours(returns=to_annotation(Returns((went_back(OWN_FAULT),))))
    world = (MOVE_FIRST, pool(marks=marks), old_node("200h"))
    assert names.RETURNS not in sync("14h", *world, deployment("web"), web()).annotations
    assert sync("14h", *world).annotations[names.RETURNS] is None


@pytest.mark.parametrize("hours", [[-21.5], [-45.5, -21.5]], ids=["one return", "two returns"])
def test_the_plan_names_a_return_as_the_blocker_of_an_overdue_node(hours: list[float]) -> None:
    returns = Returns(tuple(went_back(OWN_FAULT, hours=each) for each in hours))
    rules = policy(strategy="MoveFirst", maxAge="72h")
    world = (rules, pool(marks=ours(returns=to_annotation(returns))), old_node("200h"), web())
    rotations = planned(*world, flags="--for 7d")["rotations"]
    assert rotations[0]["overdueReason"] == "WaitingAfterReturn"
