"""The whole demo, twice with the same seed: for people and for programs, with other hashes each."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from typing import Any, NoReturn

import pytest

from simulator.cluster.errors import HookCallError
from simulator.cluster.metacontroller.webhook import HttpTransport
from simulator.demo import manifests, schedule
from simulator.demo.imageverdict import (
    bad_image_stopped,
    before_the_update,
    judge_image_update,
    rollback_recovers,
)
from simulator.demo.run import MOST_UNANSWERED, PROMISED, TIMED_OUT, UNTOLD, Demo
from simulator.demo.scenario import BLOCKADE, BLOCKED, SUSPECT, UNGOVERNED
from simulator.demo.view import Screen
from simulator.verdict.case import Case
from simulator.verdict.checks import judge
from simulator.verdict.history import Change, replay
from simulator.verdict.queries import annotation, of_pool
from simulator.verdict.record import read_record
from simulator.verdict.singletons import ready_endpoints
from tests.compatibility.promise import broken
from tests.compatibility.releases import files
from tests.compatibility.surface.outputs import shape
from tests.simulator.demo.runs import LONGEST, Ran, run

pytestmark = pytest.mark.timeout(2 * LONGEST)
LINE = 80 - len("Sat 22:00:00 ") - len("  ") * 2
"""What a sentence may be long to stand in one line of the moving picture."""


@pytest.fixture(scope="module")
def both(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Ran, Ran]]:
    folder = tmp_path_factory.mktemp("demo")
    with ThreadPoolExecutor(2) as pool:
        text = pool.submit(run, folder / "text", chance="1")
        data = pool.submit(run, folder / "json", "--output", "json", chance="2")
        yield text.result(), data.result()


@pytest.fixture
def text(both: tuple[Ran, Ran]) -> Ran:
    return both[0]


@pytest.fixture
def data(both: tuple[Ran, Ran]) -> Ran:
    return both[1]


def test_it_passes(text: Ran, data: Ran) -> None:
    assert (text.status, text.stderr) == (0, "")
    assert (data.status, data.stderr) == (0, "")
    assert (data.said["verdict"], data.said["violations"]) == ("pass", [])


def test_only_what_operators_marked_would_be_held_against_it(data: Ran) -> None:
    verdict = judge(before_the_update(data.changes), manifests.POOL)
    unexplained = {one.check for one in verdict.violations}
    assert unexplained == {"cordoned_first", "marks_go_with_the_anchor", "nothing_left"}


def test_the_file_alone_is_enough_for_a_verdict(data: Ran) -> None:
    changes, marks = read_record(data.history)
    assert judge(before_the_update(changes), manifests.POOL, marks, also=PROMISED).is_pass
    assert judge_image_update(Case(changes, manifests.POOL, marks)) == []


def test_a_bad_image_is_stopped_after_one_node(text: Ran, data: Ran) -> None:
    outcome = data.said["badImage"]
    (canary,) = outcome["drainedNodeClaims"]
    assert outcome["resumed"]
    assert outcome["haltMessage"].startswith(
        f"Rotations are halted. After the rotation of NodeClaim {canary}, StatefulSet shop/orders did"
        " not recover. The new image is image-v2, and the last good image is image-v1."
    )
    lines = text.stdout.partition("The image becomes image-v2")[2].splitlines()
    shown = " ".join(line[15:].strip() for line in lines if line.startswith("Sun"))
    steps = [
        f"{canary} drains",
        "Pod orders-0 is not Ready",
        "That was a canary",
        outcome["haltMessage"],
        "rolls the image back to image-v1",
        "Event RotationResumed",
        "Pod orders-0 is Ready",
    ]
    assert sorted(steps, key=shown.index) == steps


def image_violations(changes: Sequence[Change]) -> list[str]:
    """Return what the checks of the second part find in a history."""
    case = Case(changes, manifests.POOL)
    return [*bad_image_stopped(case), *rollback_recovers(case)]


def test_a_second_drain_onto_the_bad_image_fails_the_verdict(data: Ran) -> None:
    changes = data.changes
    *_, rollback = (one for one in changes if one.kind == "KWOKNodeClass")
    found = image_violations([one for one in changes if one is not rollback])
    assert "2 nodes were drained onto the bad image, instead of 1" in found


def test_a_halt_without_events_fails_the_verdict(data: Ran) -> None:
    assert image_violations([one for one in data.changes if one.kind != "Event"]) == [
        "no RotationHalted Event named a workload and both images",
        "no RotationResumed Event followed the rollback",
    ]


def test_a_rollback_that_repairs_nothing_fails_the_verdict(data: Ran) -> None:
    changes = data.changes
    *_, rollback = (one for one in changes if one.kind == "KWOKNodeClass")
    _, node, pod = image_violations([one for one in changes if one.revision <= rollback.revision])
    assert node.endswith(" still has the bad image")
    assert pod == "Pod orders-0 is not Ready at the end"


def test_the_same_seed_gives_the_same_bytes(text: Ran, data: Ran) -> None:
    assert text.history.read_bytes() == data.history.read_bytes()


def finished(ran: Ran) -> list[dict[str, Any]]:
    """The rotations that replaced a node."""
    return [one for one in ran.said["rotations"] if one["end"] is not None]


def test_the_nodes_are_replaced_in_the_order_of_their_deadlines(data: Ran) -> None:
    begun = {
        one.name: datetime.fromisoformat(one.object["metadata"]["creationTimestamp"])
        for one in data.changes
        if one.kind == "NodeClaim" and one.type == "ADDED"
    }
    order = sorted(begun, key=lambda name: (begun[name], name))[: manifests.SIZE]
    suspect = order.pop(SUSPECT - 1)
    first = [one["nodeClaim"] for one in finished(data) if one["window"] == FIRST]
    second = [one["nodeClaim"] for one in finished(data) if one["window"] == SECOND]
    assert first == order[: len(first)]
    assert second == [suspect, *order[len(first) :]]
    assert min(len(first), len(second)) >= 5
    assert len(first) + len(second) == manifests.SIZE


FIRST, SECOND = (f"{window.start:%Y-%m-%dT%H:%M:%SZ}" for window in schedule.WINDOWS)


def test_each_rotation_is_told_with_its_times(data: Ran) -> None:
    for number, one in enumerate(finished(data), start=1):
        start, end = datetime.fromisoformat(one["start"]), datetime.fromisoformat(one["end"])
        assert abs((end - start).total_seconds() - one["totalSeconds"]) <= 1
        assert 0 < one["surgeSeconds"] < 180
        blocked = BLOCKADE if number == BLOCKED else timedelta(0)
        assert blocked <= timedelta(seconds=one["drainSeconds"]) < blocked + timedelta(minutes=3)
        assert one["node"].startswith(f"kwok-{one['nodeClaim']}-")
        assert one["successor"].startswith("shop-")


def test_programs_find_all_that_the_demo_of_a_release_has_told_them(data: Ran) -> None:
    for path in files("demo.json"):
        released = json.loads(path.read_text(encoding="utf-8"))
        assert "\n".join(broken(released, shape(data.said), "demo")) == ""


def test_one_rotation_is_given_up_and_begun_again(data: Ran) -> None:
    begun = [one["nodeClaim"] for one in data.said["rotations"]]
    (given_up,) = [one for one in data.said["rotations"] if one["end"] is None]
    assert begun[UNGOVERNED - 1 : UNGOVERNED + 1] == [given_up["nodeClaim"]] * 2
    assert len(begun) == manifests.SIZE + 1


def test_the_singletons_pod_goes_when_its_successor_is_there(text: Ran) -> None:
    of_till = [line[15:] for line in text.stdout.splitlines() if "till" in line]
    told = [re.sub(r"till-\S+|shop-\S+", "…", line) for line in of_till]
    assert len(told) >= 4
    assert len(told) % 4 == 0
    for first in range(0, len(told), 4):
        assert told[first : first + 4] == [
            "The only Pod of till stays until its successor is Ready.",
            "Pod … is Ready on …",
            "Pod … has to leave …",
            "The rollout of till is over; nothing holds its Pods any more.",
        ]


def test_its_service_always_has_a_ready_endpoint(data: Ran) -> None:
    ready = [
        len(ready_endpoints(moment))
        for moment in replay(data.changes)
        if moment.change.kind == "EndpointSlice"
    ]
    first = next(number for number, count in enumerate(ready) if count)
    assert set(ready[first:]) == {1, 2}


def test_everything_in_the_scenario_happened(text: Ran) -> None:
    asides = [line.split(" * ", 1)[1] for line in text.stdout.splitlines() if " * " in line]
    words = [
        "are simulated",
        "will expire",
        "is installed",
        "operator cordons",
        "falls silent",
        "is back",
        "deletes the placeholder",
        "just came up",
        "cordons the new node",
        "release",
        "is over",
        "falls silent",
        "is back",
        "deletes the policy",
        "is there again",
        "protects",
        "lets",
        "by mistake",
        "isn't cordoned",
        "added this window",
        "image becomes",
        "rolls the image back",
    ]
    assert len(asides) == len(words)
    assert [word for word, told in zip(words, asides, strict=True) if word not in told] == []


def test_every_sentence_has_room_in_a_narrow_terminal(text: Ran) -> None:
    told = [line for line in text.stdout.splitlines() if line[:3] in {"Sat", "Sun"}]
    start = len("Sat 22:00:00   ")
    assert [line for line in told if len(line[start:]) > LINE] == []
    assert len(told) > 100


def test_the_lines_are_in_the_order_of_time(text: Ran) -> None:
    told = [line[:12] for line in text.stdout.splitlines() if line[:3] in {"Sat", "Sun"}]
    assert told == sorted(told)


def test_it_ends_with_the_file_of_its_page(text: Ran, data: Ran) -> None:
    page = text.history.with_name("noderotation-demo.html")
    assert text.stdout.endswith(f"{page.resolve().as_uri()}\n")
    assert "12 nodes in 1 NodePool; 12 rotations" in page.read_text(encoding="utf-8")
    assert not data.history.with_name(page.name).exists()


def test_the_report_comes_before_that(text: Ran) -> None:
    *lines, image, _page = text.stdout.splitlines()
    assert image.startswith("A bad image was then stopped after one node")
    assert lines[-manifests.SIZE - 3].split() == [
        "node",
        "successor",
        "surge",
        "drain",
        "total",
        "began",
        "window",
    ]
    assert lines[-1].startswith("PASS: 12 nodes were replaced before their deadlines")


def test_the_operators_protections_stand_at_the_end(data: Ran) -> None:
    moment = list(replay(data.changes))[-1]
    kept = [
        node["metadata"]["labels"]["karpenter.sh/nodepool"]
        for node in of_pool(moment.world, "Node", manifests.POOL)
        if annotation(node, "karpenter.sh/do-not-disrupt") == "true"
    ]
    assert kept == [manifests.POOL] * 2


def test_no_secret_is_in_the_history(data: Ran) -> None:
    kinds = {change.kind for change in data.changes}
    assert kinds & UNTOLD == set()
    assert {"NodePool", "NodeClaim", "Node", "Pod", "RotationPolicy", "EndpointSlice"} <= kinds


def test_hooks_that_hang_do_not_take_hours(monkeypatch: pytest.MonkeyPatch) -> None:
    def hang(_: HttpTransport, __: bytes) -> NoReturn:
        raise HookCallError(f"({TIMED_OUT} while awaiting headers)")

    monkeypatch.setattr(HttpTransport, "_exchange", hang)
    outcome = Demo(0, Screen(), 0).run()
    named = {one.check for one in outcome.report.verdict.violations}
    assert {"calls_answered", "all_replaced"} <= named
    assert outcome.report.failed_syncs < 3 * MOST_UNANSWERED
