"""What the commands say while a scale-up meets a bad image, and after the good one has been pinned."""

import json
from datetime import timedelta

import pytest

from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.trial import Trial
from hooks.rotation.state.records import to_annotation
from noderotation.forecast.model.engine import causes
from tests.support.forecast.drift import said
from tests.support.forecast.dumps import NOW, Object, at, closed, node, ours, pod, policy, pool
from tests.support.forecast.safety import drifted, exhausted, unready

POLICY = policy(strategy="MoveFirst", rotateDrifted=True)
FACT = (
    "ReplicaSet shop/web-5d8 has 2 unready Pods on the new NodeClaims new-1, new-2 (image 'ami-bad'), and"
    " 1 Ready Pod on Drifted nodes."
)


def launched(name: str) -> Object:
    made = node(name, "335h58m")
    made["items"][0]["status"]["imageID"] = "ami-bad"
    return made


def scale_up(on_old_node: Object, *on_new_nodes: Object) -> list[Object]:
    for each in on_new_nodes:
        each["metadata"]["creationTimestamp"] = at("-70s")
    nodes = (drifted("old"), launched("new-1"), launched("new-2"))
    on_trial = pool(marks=ours(trial=to_annotation(Trial(NOW - timedelta(hours=1), outdated=True))))
    return [POLICY, on_trial, *nodes, on_old_node, *on_new_nodes, exhausted("web")]


@pytest.mark.parametrize("words", ["status", "status api", "plan", "plan --next-window"])
def test_unready_pods_on_a_new_image_come_first_before_any_halt(words: str) -> None:
    cluster = scale_up(
        pod("web", "old"), unready(pod("web", "new-1")), unready(pod("web", "new-2"))
    )
    text = said(words, *cluster)
    assert text.startswith(f"{FACT} If that lasts, suspect the new image or template")
    assert text.count(FACT) == 1


def test_a_scale_up_that_works_is_not_mentioned() -> None:
    assert "unready" not in said("status", *scale_up(pod("web", "old"), pod("web", "new-1")))


def test_a_workload_that_fails_on_the_old_node_too_casts_no_doubt_on_the_image() -> None:
    cluster = scale_up(unready(pod("web", "old")), unready(pod("web", "new-1")))
    assert "suspect the new image" not in said("status", *cluster)


def test_the_explanation_of_a_halt_claims_no_rotation() -> None:
    assert "rotation" not in causes.meaning(Reason.HALTED)


def test_a_closed_node_that_is_being_deleted_is_not_said_to_have_had_jobs() -> None:
    host = closed("36s")
    host["items"][0]["metadata"] = host["items"][0]["metadata"] | {"deletionTimestamp": at("-5s")}
    assert "has taken no new Pods for 36s. It is being deleted." in said(
        "status", POLICY, pool(), host
    )


@pytest.mark.parametrize(("claim", "is_mentioned"), [("old", True), ("gone", False)])
def test_evictions_are_mentioned_only_while_their_node_exists(
    claim: str, is_mentioned: bool
) -> None:
    eviction = {"claim": claim, "workload": ["shop", "Deployment", "web"], "at": at("-10m")}
    repair = ours(
        repair=json.dumps(
            {
                "since": at("-10m"),
                "until": at("-10m"),
                "claims": [],
                "broken": [],
                "evictions": [eviction],
            }
        )
    )
    text = said("status", POLICY, pool(marks=repair), drifted("old"))
    assert ("Pods of Deployment shop/web kept failing" in text) == is_mentioned
