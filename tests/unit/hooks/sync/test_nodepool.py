"""The fixtures of NodePools leave nothing out, refuse what can't exist, and agree with each other."""

import configparser
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path

import pytest

from hooks import names
from hooks.rotation.model.codes import Code
from hooks.rotation.model.decision import Step
from hooks.rotation.model.reasons import Reason
from tests.support.api.live import CLAIM, NODE, POD, Json
from tests.support.hook_calls.fixtures import NODEPOOL, every, load
from tests.support.hook_calls.mergepatch import merged
from tests.support.hook_calls.plausible import CHECKS, implausible
from tests.support.objects.world import uid_of

pytestmark = pytest.mark.long

ELSEWHERE = {
    Code.SHORT_LEAD,  # told of single NodeClaims, not of a pool
}
EVENTS_OF_LINES = {
    "malformed state": "MalformedState",
    "placeholder unschedulable": "SurgeUnschedulable",
    "placeholder not created": "SurgeNotCreated",
    "drain stuck": "DrainStuck",
}
"""Lines that always come with an Event."""
FATAL = {"NoWindows", "KBelowOne", "ANonPositive", "OverrideNonPositive", "OverrideGBelowOne"}
"""Findings that come without an Event: they block, and are told as the reason why."""

SURGE_POD = f"{names.NAMESPACE}/{names.PLACEHOLDER_PREFIX}old"


def _shown(group: str, name: str, patch: Json | None) -> Json:
    return {"related": {group: {name: patch}}}


def _marks(**marks: str | None) -> Json:
    """A patch of annotations, ours without their prefix."""
    notes = {names.PREFIX + key.replace("_", "-"): value for key, value in marks.items()}
    return {"metadata": {"annotations": notes}}


def _labels(key: str, value: str | None) -> Json:
    return {"metadata": {"labels": {key: value}}}


IMPOSSIBLE: dict[str, tuple[Json, Json]] = {
    "placeholder without anchor": ({"object": _marks(active_rotation=None)}, {}),
    "mark without label": ({}, {NODE: {"node-old": _labels(names.SURGE_FOR, None)}}),
    "unrelated node": (_shown(names.NODE_GROUP, "node-old", _labels(names.SURGE_FOR, None)), {}),
    "claim without node": ({}, {NODE: {"node-old": None}}),
    "node without claim": ({}, {CLAIM: {"old": None}}),
    "pod without node": ({}, {POD: {SURGE_POD: {"spec": {"nodeName": "elsewhere"}}}}),
    "running nowhere": ({}, {POD: {SURGE_POD: {"spec": {"nodeName": None}}}}),
    "wrong time": (
        {},
        {NODE: {"node-old": {"metadata": {"creationTimestamp": "2027-01-01T00:00:00Z"}}}},
    ),
    "stamp out of order": ({}, {CLAIM: {"old": _marks(started_at="2020-01-01T00:00:00Z")}}),
    "stale live": ({}, {CLAIM: {"old": {"status": {"nodeName": ""}}}}),
    "misfiled": ({}, {NODE: {"node-old": {"metadata": {"name": "another"}}}}),
    "shared uid": ({}, {NODE: {"node-old": {"metadata": {"uid": uid_of("old")}}}}),
    "other pool": (_shown(names.NODECLAIM_GROUP, "old", _labels(names.NODEPOOL_LABEL, "web")), {}),
}
"""By check, what makes a good fixture fail it: patches of the request, and of what is live."""


@pytest.mark.parametrize("check", sorted(CHECKS))
def test_each_check_refuses_a_world_that_could_not_exist(check: str) -> None:
    fixture = load(NODEPOOL, "runs-on-a-host-that-is-not-ready")
    assert implausible(fixture) == set()
    request, live = IMPOSSIBLE[check]
    broken = replace(
        fixture, request=merged(fixture.request, request), live=merged(fixture.live, live)
    )
    assert check in implausible(broken)


def _decisions() -> Iterator[Json]:
    return (one.expected["decision"] for one in every(NODEPOOL) if "decision" in one.expected)


def test_a_placeholder_that_is_there_is_kept_by_its_name_and_a_new_one_is_told_whole() -> None:
    for fixture in every(NODEPOOL):
        there = fixture.request["attachments"][names.POD_GROUP]
        for pod in fixture.expected.get("answer", {}).get("attachments", ()):
            name = f"{pod['metadata']['namespace']}/{pod['metadata']['name']}"
            assert ("spec" in pod) is (name not in there), fixture.name


def test_what_is_for_people_is_told_as_an_event_too() -> None:
    for fixture in every(NODEPOOL):
        found = fixture.expected
        normal = ("placeholder unschedulable", "info")
        lines = [line for line in found["log"] if (line["event"], line["log_level"]) != normal]
        due = Counter(EVENTS_OF_LINES.get(line["event"]) for line in lines)
        due.update(
            code for code in found.get("decision", {}).get("findings", ()) if code not in FATAL
        )
        del due[None]
        told = Counter(write["reason"] for write in found["writes"] if "event" in write)
        assert due <= told or fixture.troubles, fixture.name


def test_what_must_be_covered_is_there() -> None:
    """A module that was renamed would drop out of `make coverage` unseen."""
    read = configparser.ConfigParser()
    read.read(Path(__file__).with_name("table.coveragerc"))
    modules = [line.removeprefix("*/") for line in read["report"]["include"].split()]
    assert len(modules) > 10
    for module in modules:
        assert (
            find_spec(module.removesuffix(".py").removesuffix("/*").replace("/", ".")) is not None
        ), module


def test_every_step_is_seen() -> None:
    assert {decision["step"] for decision in _decisions()} == {*Step}


def test_every_reason_is_seen() -> None:
    seen = {text for decision in _decisions() for text in (decision["reason"], decision["detail"])}
    seen |= {lane.split()[1] for each in _decisions() for lane in each.get("further lanes", ())}
    assert [reason.value for reason in Reason if reason.value not in seen] == []


def test_every_finding_is_seen() -> None:
    codes = {code for decision in _decisions() for code in decision["findings"]}
    assert codes == set(Code) - ELSEWHERE


def test_every_reason_why_a_claim_is_passed_over_is_seen() -> None:
    counted = {why for decision in _decisions() for why in decision["census"]}
    assert counted == {
        "tooYoung", "deleting", "notReady", "noNode", "inBackoff", "inFlight", "unreadable",
        "optedOut", "disrupted", "noSuccessor", "endlessDrain", "workloadBusy",
        "jobProtected", "disruptionNotAllowed", "podProtected", "workloadDegraded", "healthUnknown",
        "jobRunning", "moveNotPermitted", "waitingAfterReturn", "driftSoak", "halted", "outsideWindow",
    }  # fmt: skip
