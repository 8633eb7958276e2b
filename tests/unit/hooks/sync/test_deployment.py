"""The sync hook of tracked Deployments: what holds for all of its fixtures."""

from hooks import names
from hooks.drain.progress import TABLE
from hooks.drain.reasons import Outcome
from tests.support.hook_calls.fixtures import DEPLOYMENT, every


def test_an_answer_removes_tracking_or_nothing() -> None:
    for fixture in every(DEPLOYMENT):
        answer = fixture.expected.get("answer", {})
        cleared = {names.DRAIN_RESTARTED_AT: None}
        withdrawn = {names.DRAIN_LAST_POD_UID: None, names.DRAIN_WITHDRAWN_AT: fixture.now}
        assert answer.get("annotations") in (None, cleared, cleared | withdrawn)
        assert answer.keys() <= {"annotations", "resyncAfterSeconds"}


def test_the_template_and_the_marker_are_one_patch_and_nothing_else_is_written() -> None:
    patched = set()
    for fixture in every(DEPLOYMENT):
        for write in fixture.expected["writes"]:
            if "ops" in write:
                _, first, second = write["ops"]
                assert first["path"].endswith("graceful-drain.stonal.com~1rolled-for")
                patched.add(second["path"])
                since = fixture.request["object"]["metadata"]["annotations"]
                assert first["value"] == since[names.DRAIN_RESTARTED_AT]
    assert patched == {
        "/spec/template/metadata/annotations",
        "/spec/template/metadata/annotations/kubectl.kubernetes.io~1restartedAt",
    }


def test_every_stage_and_every_end_is_seen() -> None:
    lines = [line for fixture in every(DEPLOYMENT) for line in fixture.expected["log"]]
    assert {line["outcome"] for line in lines if "outcome" in line} == set(Outcome)
    told = {line["reason"] for line in lines}
    quiet = {"NotTracked", "ScalingUp", "RolloutInProgress", "AnotherRolloutUnderWay"}
    assert {row.stage.value for row in TABLE} <= told | quiet


def test_an_end_counts_once_however_often_it_is_answered() -> None:
    counted = "gracefuldrain_rollouts_total{outcome="
    for fixture in every(DEPLOYMENT):
        found = fixture.expected
        ends = [series for series in found["metrics"] if series.startswith(counted)]
        assert len(ends) == sum("outcome" in line for line in found["log"])
