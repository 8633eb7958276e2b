"""What a process remembers bounds a denial, whoever takes the annotations away or forbids to read them."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from structlog.testing import capture_logs

from hooks import names
from hooks.admission.eviction import EvictionReview
from hooks.cluster.errors import OutOfTime, Refused, Unavailable
from hooks.settings import read_settings
from tests.support.api.live import DEPLOYMENT as DEPLOYMENTS
from tests.support.api.live import POD as PODS
from tests.support.api.live import REPLICASET, Json, Live
from tests.support.objects.singleton import (
    OLD,
    cluster,
    deployment,
    evicted,
    put,
    replica_set,
    review,
    rolling,
)
from tests.support.protocol.recorded import body

START = datetime(2026, 11, 29, 20, tzinfo=UTC)
SECOND = timedelta(seconds=1)


class Asked:
    """One process of the webhook, and a clock."""

    def __init__(self, timeout: str = "10m") -> None:
        self.live = Live(cluster(evicted(), replica_set(), deployment()))
        self.now = START
        environment = {
            "NODEROTATION_TOKEN_FILE": "token",
            "NODEROTATION_ROLLOUT_TIMEOUT": timeout,
        }
        self.hook = EvictionReview(read_settings(environment), self.live.within, lambda: self.now)

    def ask(self, **changes: Any) -> Json:
        answer: Json = json.loads(self.hook(body(review(**changes)), deadline=0.0))["response"]
        return answer

    def first_allowed(self, every: int, seconds: int = 3600) -> int | None:
        """After how many seconds an evictor gets it through that asks so often."""
        for at in range(0, seconds, every):
            if self.ask()["allowed"]:
                return at
            self.now += timedelta(seconds=every)
        return None

    def forbid(self) -> None:
        def forbidden(verb: str, _name: str) -> None:
            if verb == "get pods":
                raise Refused(403, "pods is forbidden")

        self.live.fault = forbidden

    def become(self, made: Json) -> None:
        self.live.objects[DEPLOYMENTS]["default/single"] = made

    def trackings(self) -> int:
        return sum("ops" in write for write in self.live.calls)


@pytest.mark.parametrize(
    ("timeout", "every", "allowed"),
    [("10m", 10, 600), ("4s", 5, 5), ("5m", 310, 310), ("10m", 1790, 1790)],
)
def test_a_right_that_is_missing_for_good_wedges_no_drain(
    timeout: str, every: int, allowed: int
) -> None:
    asked = Asked(timeout)
    asked.forbid()
    assert asked.first_allowed(every) == allowed
    (warning,) = asked.ask()["warnings"]
    assert warning.endswith(
        "(403): pods is forbidden). The eviction is allowed without waiting for a replacement Pod."
    )
    asked.live.fault = lambda _verb, _name: None
    assert asked.ask()["allowed"] is False


def test_a_dry_run_in_between_says_nothing_of_the_pod() -> None:
    asked = Asked()
    asked.forbid()
    assert asked.first_allowed(10, 590) is None
    assert asked.ask(dryRun=True)["allowed"] is True
    assert asked.first_allowed(10) == 10


def test_who_takes_the_annotations_away_holds_no_drain_and_gets_one_rollout() -> None:
    """GitOps that prunes what it doesn't know, every time before the evictor asks."""
    asked = Asked()
    assert asked.ask()["allowed"] is False
    asked.become(deployment())
    asked.now += 30 * SECOND
    (warning,) = asked.ask()["warnings"]
    assert (
        "did not replace this Pod, and the webhook does not restart a Deployment twice for the same"
        " Pod. The eviction is allowed without"
        " waiting for a replacement Pod."
    ) in warning
    assert asked.trackings() == 1


def test_a_deployment_that_is_made_anew_over_the_same_pod_gets_none() -> None:
    """``kubectl delete --cascade=orphan`` and a create, as a forced replace does it."""
    asked = Asked()
    assert asked.ask()["allowed"] is False
    asked.become(deployment(metadata__uid="another"))
    owner = put(
        replica_set(),
        "metadata.ownerReferences",
        [{**replica_set()["metadata"]["ownerReferences"][0], "uid": "another"}],
    )
    asked.live.objects[REPLICASET][f"default/single-{OLD}"] = owner
    assert asked.ask()["allowed"] is True
    assert asked.trackings() == 1


def test_tracking_that_is_taken_away_in_the_middle_is_begun_anew_but_not_its_time() -> None:
    """The Pod is being replaced already: the rollout is waited for, until its first timeout."""
    asked = Asked()
    assert asked.ask()["allowed"] is False
    answers = []
    for _ in range(60):
        asked.become(rolling({}))
        asked.now += 10 * SECOND
        answers.append(asked.ask()["allowed"])
    assert answers == [False] * 59 + [True]
    (warning,) = asked.ask()["warnings"]
    assert warning == (
        "noderotation graceful-drain: Pod default/single-6d6cd94fd5-sjv82 has waited for a rollout of"
        " Deployment default/single since 2026-11-29T20:00:00Z, which exceeds the timeout of 10m0s."
        " The eviction is allowed without waiting for a replacement Pod."
    )


def test_tracking_that_somebody_renews_for_ever_ends_all_the_same() -> None:
    asked = Asked()
    answers = []
    for _ in range(61):
        since = asked.now.isoformat().replace("+00:00", "Z")
        asked.become(rolling({"restarted-at": since, "rolled-for": since}))
        answers.append(asked.ask()["allowed"])
        asked.now += 10 * SECOND
    assert answers == [False] * 60 + [True]


def test_two_processes_ask_twice_at_most() -> None:
    first, second = Asked(), Asked()
    second.live = first.live
    second.hook.within = first.live.within
    allowed = []
    for _ in range(4):
        for process in (first, second):
            first.become(deployment())
            allowed.append(process.ask()["allowed"])
    assert allowed == [False, False, *[True] * 6]
    assert first.trackings() == 2


def test_two_reviews_at_once_in_one_process_ask_once() -> None:
    """The other one lands first, and what it wrote is taken away before ours is looked at again."""
    asked = Asked()
    others: list[bool] = []

    def meanwhile(verb: str, _name: str) -> None:
        if verb == "patch deployments" and not others:
            others.append(True)
            others.append(asked.ask()["allowed"])
            asked.become(deployment(metadata__resourceVersion="9999"))

    asked.live.fault = meanwhile
    assert asked.ask()["allowed"] is True
    assert others == [True, False]


def test_a_patch_that_failed_was_not_recorded() -> None:
    asked = Asked()

    def refused(verb: str, _name: str) -> None:
        if verb == "patch deployments":
            raise Refused(403, "deployments is forbidden")

    asked.live.fault = refused
    assert asked.ask()["allowed"] is True
    (event,) = asked.live.events.values()
    assert (event["type"], event["reason"]) == ("Warning", names.DRAIN_IMPOSSIBLE)
    assert "deployments is forbidden" in event["note"]
    asked.live.fault = lambda _verb, _name: None
    assert asked.ask()["allowed"] is False
    marks = asked.live.objects[DEPLOYMENTS]["default/single"]["metadata"]["annotations"]
    assert names.DRAIN_RESTARTED_AT in marks


def test_an_event_that_failed_is_told_by_the_next_eviction_and_then_no_more() -> None:
    asked = Asked()
    asked.become(deployment(spec__paused=True))

    def unavailable(verb: str, _name: str) -> None:
        if verb == "create events":
            raise Unavailable("no answer in time")

    asked.live.fault = unavailable
    assert asked.ask()["allowed"] is True
    assert list(asked.live.events) == []
    asked.live.fault = lambda _verb, _name: None
    for _ in range(2):
        assert asked.ask()["allowed"] is True
    (event,) = asked.live.events.values()
    assert event["reason"] == names.DRAIN_IMPOSSIBLE
    assert len([write for write in asked.live.calls if "event" in write]) == 2


def test_a_pod_that_comes_after_it_is_another_one() -> None:
    asked = Asked()
    assert asked.ask()["allowed"] is False
    asked.become(deployment())
    asked.live.objects[PODS] = {
        key: put(pod, "metadata.uid", "another") for key, pod in asked.live.objects[PODS].items()
    }
    assert asked.ask(object__deleteOptions=None)["allowed"] is False
    assert asked.trackings() == 2


def test_what_is_forgotten_is_not_in_the_way() -> None:
    asked = Asked()
    assert asked.ask()["allowed"] is False
    asked.become(deployment())
    asked.now += timedelta(hours=1, seconds=1)
    assert asked.ask()["allowed"] is False


@pytest.mark.parametrize(
    ("verb", "error"),
    [
        ("get pods", OutOfTime("late")),
        ("get pods", KeyError("a defect")),
        ("get replicasets", Unavailable("no answer")),
        ("get deployments", Refused(403, "deployments is forbidden")),
        ("get deployments", OutOfTime("late")),
    ],
)
def test_a_failure_of_the_webhook_does_not_end_a_delay_before_its_timeout(
    verb: str, error: Exception
) -> None:
    def fails(called: str, _name: str) -> None:
        if called == verb:
            raise error

    asked = Asked()
    assert asked.first_allowed(10, 100) is None
    asked.live.fault = fails
    # Outside the server, printing the traceback of a defect takes seconds.
    with capture_logs():
        answer = asked.ask()
        assert asked.ask(dryRun=True)["allowed"] is True
        assert asked.first_allowed(10) == 500
    assert (answer["status"]["code"], "warnings" in answer) == (429, False)
    assert answer["status"]["message"].endswith("times out at 2026-11-29T20:10:00Z.")


def test_a_failure_to_list_the_replicas_does_not_release_the_last_one() -> None:
    def fails(called: str, _name: str) -> None:
        if called == "list pods":
            raise Unavailable("no answer")

    asked = Asked()
    asked.hook.settings = replace(asked.hook.settings, protect_last_replica=True)
    asked.become(deployment(spec__replicas=2))
    assert asked.first_allowed(10, 100) is None
    asked.live.fault = fails
    assert asked.first_allowed(10) == 500
