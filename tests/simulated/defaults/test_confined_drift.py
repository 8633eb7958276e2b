"""Karpenter keeps the drift of a static NodePool, and of one that it patches in place, in the windows."""

import json
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from typing import override

import pytest

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, REJECTED_IMAGES
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from tests.support.scenarios.managed_budgets import DAY, DEFAULT, EVENING, HOUR, STOP_ALL, refusal
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.windows_only import WindowsOnly, is_in_window

pytestmark = pytest.mark.long


def static_pool(stage: WindowsOnly, lifetime: str = "2160h") -> set[str]:
    stage.create_pool(shape=Shape(static=1, lifetime=lifetime))
    stage.deploy("web")
    stage.write_policy()
    return stage.claims()


def test_a_static_nodepool_gets_its_image_in_the_window_without_an_outage(
    stage: WindowsOnly,
) -> None:
    static_pool(stage)
    stage.release_image()
    stage.play(DAY)
    assert (stage.images(), stage.rotated, stage.outage) == ({"second"}, [], timedelta(0))
    assert [is_in_window(at) for at, _ in stage.drains] == [True]
    assert (stage.blocks("Drifted"), stage.unprotected()) == (True, None)


def test_so_does_one_whose_manifest_lists_budgets(stage: WindowsOnly) -> None:
    stage.create_pool(shape=Shape(static=1))
    stage.list_budgets_in_manifest()
    stage.deploy("web")
    stage.write_policy()
    stage.release_image()
    stage.play(DAY)
    assert (stage.images(), stage.rotated, stage.held_nodes()) == ({"second"}, [], [])
    assert [is_in_window(at) for at, _ in stage.drains] == [True]


def test_a_static_node_is_recreated_for_its_age(stage: WindowsOnly) -> None:
    claims = static_pool(stage, lifetime="96h")
    stage.play(4 * DAY - HOUR)
    assert set(stage.rotated) == claims
    assert [is_in_window(at) for at, _ in stage.drains] == [True]


@pytest.mark.parametrize("stop", ["pause", "suspend", "exclusion"])
def test_what_stops_rotations_also_stops_that_drift(stage: WindowsOnly, stop: str) -> None:
    static_pool(stage)
    until = stamp(stage.now() + 2 * DAY)
    if stop == "pause":
        stage.mark(names.FREEZE, until)
    elif stop == "suspend":
        stage.write_policy(suspend=True)
    else:
        stage.write_policy(exclusions=[{"start": stamp(stage.now()), "end": until}])
    stage.release_image()
    stage.play(DAY)
    assert stage.drains == []


def test_the_block_follows_a_change_of_the_windows(stage: WindowsOnly) -> None:
    static_pool(stage)
    stage.write_policy(maintenanceWindows=[EVENING | {"start": "05:00", "end": "06:00"}])
    assert stage.blocks("Drifted")
    assert not stage.blocks("Drifted", stage.now().replace(hour=5, minute=2))


def test_karpenter_may_heal_a_static_nodepool_by_day(stage: WindowsOnly) -> None:
    static_pool(stage)
    recall = stage.mark_new_nodes(READY_AFTER, "never")
    stage.release_image("bad")
    stage.play(DAY + 6 * HOUR)
    before = stage.outage
    assert (stage.images(), before > HOUR) == ({"bad"}, True)
    recall()
    stage.release_image("fixed")
    stage.pause(1800)
    assert stage.images() == {"fixed"}
    assert stage.outage - before < timedelta(minutes=10)


def test_an_app_that_fails_while_a_good_image_waits_does_not_let_karpenter_drift_by_day(
    stage: WindowsOnly,
) -> None:
    static_pool(stage)
    stage.release_image()
    stage.pause(900)
    for node in stage.api.find("Node"):
        rejects = {"metadata": {"annotations": {REJECTED_IMAGES: "old"}}}
        stage.api.patch("Node", node["metadata"]["name"], rejects)
    stage.deploy_image("faulty", "100m", "old")
    stage.play(DAY)
    assert [is_in_window(at) for at, _ in stage.drains] == [True]


def test_karpenter_may_heal_it_if_only_one_app_has_failed_since_last_night(
    stage: WindowsOnly,
) -> None:
    stage.create_pool(shape=Shape(static=1, lifetime="2160h"))
    stage.deploy_image("victim", "1", "old")
    stage.deploy_image("neighbour", "1", "work")
    stage.write_policy()
    recall = stage.mark_new_nodes(REJECTED_IMAGES, "old")
    stage.release_image("bad")
    stage.play(DAY + 8 * HOUR)
    before = stage.outage
    recall()
    stage.release_image("fixed")
    stage.pause(1800)
    assert before > 12 * HOUR
    assert stage.outage - before < timedelta(minutes=10)


def test_a_users_schedule_that_excludes_the_windows_decides_alone(stage: WindowsOnly) -> None:
    static_pool(stage)
    stage.set_budgets(DEFAULT, STOP_ALL | {"schedule": "0 17 * * *", "duration": "16h"})
    stage.release_image()
    stage.play(DAY)
    assert (stage.images(), [at.hour for at, _ in stage.drains]) == ({"second"}, [9])


def test_a_block_of_the_user_is_reported(stage: WindowsOnly) -> None:
    static_pool(stage)
    stage.set_budgets(DEFAULT, {"nodes": "0", "reasons": ["Drifted"]})
    stage.release_image()
    (warning,) = stage.told("DriftedNodesStay")
    assert warning.endswith("noderotation confines Karpenter's drift to the windows.")


class OnAws(WindowsOnly):
    """The hook server sees each KWOKNodeClass as an EC2NodeClass."""

    answer: transport.Response | None = None

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        request = json.loads(body)
        if (pool := request.get("object", {})).get("kind") == "NodePool":
            pool["spec"]["template"]["spec"]["nodeClassRef"]["group"] = "karpenter.k8s.aws"
        return super().call_hook(path, json.dumps(request).encode())

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        if self.answer is not None and "/ec2nodeclasses/" in request.url:
            return self.answer
        url = request.url.replace(
            "karpenter.k8s.aws/v1/ec2nodeclasses", "karpenter.kwok.sh/v1alpha1/kwoknodeclasses"
        )
        return super().call_api(replace(request, url=url))

    def set_action(self, action: str) -> None:
        self.api.patch("KWOKNodeClass", "pa", {"spec": {"amiDriftAction": action}})


@pytest.fixture
def aws() -> Iterator[OnAws]:
    with OnAws() as made:
        made.create_pool()
        made.deploy("web")
        made.write_policy()
        yield made


@pytest.mark.parametrize("arrives_after", [HOUR, 19 * HOUR], ids=["by day", "in the window"])
def test_nodes_that_are_patched_in_place_are_left_to_karpenter(
    aws: OnAws, arrives_after: timedelta
) -> None:
    aws.set_action("ReplaceRootVolume")
    aws.play(arrives_after)
    aws.release_image()
    aws.play(DAY - arrives_after)
    # The simulated Karpenter cannot patch in place, and replaces the node instead.
    assert (aws.rotated, aws.told("RotationStarted"), aws.images()) == ([], [], {"second"})
    assert {is_in_window(at) for at, _ in aws.drains} == {True}
    assert names.PATCHES_IN_PLACE not in aws.marks()
    assert aws.blocks("Drifted", aws.now() + 5 * DAY)


def test_other_node_classes_are_rotated(aws: OnAws) -> None:
    claims = aws.claims()
    aws.set_action("ReplaceNode")
    assert not [call for call in aws.calls if "nodeclasses" in call]
    aws.release_image()
    aws.play(DAY)
    assert set(aws.rotated) == claims


def test_no_rotation_starts_while_the_node_class_cannot_be_read(aws: OnAws) -> None:
    aws.set_action("ReplaceRootVolume")
    aws.play(19 * HOUR)
    aws.answer = refusal(503, "etcd is busy")
    aws.release_image()
    aws.pause(300)
    assert (aws.drains, aws.told("RotationStarted")) == ([], [])
