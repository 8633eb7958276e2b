"""The preview of a rotation request, its deadline, and its progress in ``status``."""

import json
from typing import Any

import pytest

from tests.support.forecast.dumps import (
    KEPT,
    NO_DRIFT,
    Object,
    at,
    budget,
    node,
    ours,
    pod,
    policy,
    pool,
    run,
)

pytestmark = pytest.mark.long

POOL = pool(disruption=NO_DRIFT)


def imaged(
    name: str, left: str = "300h", image: str = "old", drift: str = "AMIDrift", **more: Any
) -> Object:
    made = node(name, left, **more)
    status = made["items"][0]["status"]
    drifted = {"type": "Drifted", "status": str(bool(drift)), "reason": drift}
    status |= {"imageID": image, "conditions": [*status["conditions"], drifted]}
    return made


DRAINING = imaged("a", deleted="-3h", grace=None)


def previewed(flags: str, *objects: Object) -> Any:
    done = run(f"plan --for 1h --rotate-image old -o json {flags}", *objects)
    return json.loads(done.stdout)["request"]


def causes(answer: Any) -> dict[str, str]:
    return {each["nodeClaim"]: each["cause"] for each in answer["nodes"] if each["cause"]}


@pytest.mark.parametrize(
    ("flags", "meant"),
    [
        ("Friday", "06T23:59:59"),
        ("fri24:00", "06T23:59:59"),
        ("mon", "02T23:59:59"),
        ("tomorrow", "03T23:59:59"),
        ("2026-11-06", "06T23:59:59"),
        ("2026-11-06 --timezone Europe/Berlin", "06T22:59:59"),
        ("sunday --timezone America/New_York", "02T04:59:59"),
        ("fri17:00", "06T17:00:00"),
        ("17:00", "02T17:00:00"),
        ("2026-11-06T17:00+01:00", "06T16:00:00"),
        ("2d", "04T00:00:00"),
    ],
)
def test_the_forms_of_a_deadline(flags: str, meant: str) -> None:
    answer = previewed(f"--by {flags}", policy(), POOL, imaged("a"))
    assert answer["deadline"]["by"] == f"2026-11-{meant}Z"


@pytest.mark.parametrize(
    ("flags", "says"),
    [
        ("--rotate-image odl", "The nodes have these images: old (1 node)."),
        ("--rotate-image old --pool web", "The NodePools are: api."),
        ("--rotate-image old --by 2026-11-01", "is in the past"),
        ("--rotate-image old --by 2026-13-01", "is not a time"),
        ("--rotate-image old --by fri -o html", "--by needs --output text or json"),
        ("--by fri", "add --rotate-image ID. The nodes have these images: old"),
        ("--rotate-image old --by now", "is in the past"),
        ("--rotate-image old --rotate-image arm", "again without 'arm'"),
    ],
)
def test_bad_input(flags: str, says: str) -> None:
    done = run(f"plan {flags}", policy(), POOL, imaged("a", drift=""))
    assert (done.exit_code, says in done.stderr) == (2, True)


def test_a_blocked_node_does_not_hide_the_end_of_the_others() -> None:
    objects = [policy(), POOL, imaged("a"), imaged("b", grace=None), pod("db", "b"), budget("db")]
    answer = previewed("--by fri", *objects)
    assert (answer["doneBy"], answer["unblockedDoneBy"]) == (None, at("2h15m"))
    assert answer["deadline"]["late"] == ["b"]
    assert (answer["deadline"]["lateWithChanges"], answer["nodes"][1]["goneAt"]) == ([], None)
    assert "PodDisruptionBudget db" in answer["nodes"][1]["message"]


FROZEN = pool(marks=ours(freeze=at("100h")), disruption=NO_DRIFT)
BRIEFLY_FROZEN = pool(marks=ours(freeze=at("1h")), disruption=NO_DRIFT)
SHARED = [pod("web", name) for name in "abcde"]
WIDE = policy("02:00-04:00")
EXCLUDED = policy("02:00-04:00", exclusions=[{"start": at("1h"), "end": at("50h")}])


@pytest.mark.parametrize(
    ("before", "cause", "change", "after"),
    [
        (
            [policy(), BRIEFLY_FROZEN],
            "WindowsFull",
            "set surge.parallelism to 2",
            [policy(surge={"parallelism": 2}), BRIEFLY_FROZEN],
        ),
        (
            [policy(), POOL, *SHARED],
            "WindowsFull",
            "extend maintenanceWindows to end at 04:00",
            [WIDE, POOL, *SHARED],
        ),
        (
            [policy("13:00-14:00"), POOL],
            "NoWindow",
            "add a daily maintenance window from 00:00 to 24:00",
            [policy("00:00-24:00"), POOL],
        ),
        (
            [WIDE, FROZEN],
            "Frozen",
            "end the pause with `noderotation pause api --cancel`",
            [WIDE, POOL],
        ),
        (
            [EXCLUDED, POOL],
            "Excluded",
            "remove the exclusions that begin before the deadline",
            [WIDE, POOL],
        ),
        (
            [policy("02:00-04:00", suspend=True), POOL],
            "Suspended",
            "set suspend to false",
            [WIDE, POOL],
        ),
    ],
)
def test_the_advised_change_is_enough(
    before: list[Object], cause: str, change: str, after: list[Object]
) -> None:
    nodes = [imaged(name) for name in "abcde"]
    answer = previewed("--by 12h", *before, *nodes)
    assert set(causes(answer).values()) == {cause}
    assert [text.partition(", ")[2] for text in answer["deadline"]["changes"]] == [f"{change}."]
    assert answer["deadline"]["lateWithChanges"] == []
    assert run("plan --rotate-image old --by 12h", *after, *nodes).exit_code == 0


def test_nodes_also_end_by_expiry_drift_and_deletion() -> None:
    objects = [
        pool("drifts"),
        POOL,
        imaged("drifts", of="drifts"),
        imaged("expires", "5h"),
        imaged("later"),
        imaged("leaves", deleted="-1m"),
        imaged("stuck", deleted="-200h", grace=None),
        imaged("will-stick", "5h", grace=None),
        *(pod("db", name) for name in ("stuck", "will-stick")),
        budget("db"),
    ]
    answer = previewed("--by fri", *objects)
    outcomes = " ".join(each["outcome"] for each in answer["nodes"])
    assert outcomes == "drifted expired expired deleted deleted expired"
    assert {name: causes(answer)[name] for name in answer["deadline"]["late"]} == {
        "later": "KarpenterAlone",
        "stuck": "DrainBlocked",
        "will-stick": "DrainBlocked",
    }
    assert "Karpenter does not replace Drifted nodes" in answer["nodes"][2]["message"]


def test_pools_that_need_the_same_change_share_a_sentence() -> None:
    web = pool("web", ours(freeze=at("100h")), disruption=NO_DRIFT)
    answer = previewed("--by 12h", policy(), FROZEN, web, imaged("a"), imaged("b", of="web"))
    assert answer["deadline"]["changes"] == [
        "In NodePools api, web: end the pause with `noderotation pause POOL --cancel`."
    ]


def test_a_drain_that_ends_after_the_deadline_is_late() -> None:
    assert causes(previewed("--by 02:10", policy(), POOL, imaged("a"))) == {"a": "Unfinished"}


def other_type(made: Object) -> Object:
    made["items"][0]["metadata"]["labels"]["node.kubernetes.io/instance-type"] = "m7g.large"
    return made


@pytest.mark.parametrize(
    ("nodes", "warnings"),
    [
        ([imaged("a")], 0),
        ([imaged("a", drift="CapacityReservationDrift")], 1),
        ([imaged("a", drift=""), imaged("b", "310h", "rolled-back")], 1),
        ([imaged("a", drift="")], 1),
        ([imaged("a", drift="SubnetDrift")], 1),
        ([imaged("a"), imaged("b", "310h", drift="")], 1),
        ([imaged("a", drift=""), imaged("b", "310h", "new", "")], 0),
        ([imaged("a", drift=""), other_type(imaged("b", "310h", "arm", ""))], 1),
    ],
)
def test_the_warning_about_the_same_image_needs_evidence(
    nodes: list[Object], warnings: int
) -> None:
    assert len(previewed("", policy(), POOL, *nodes)["warnings"]) == warnings


def test_the_answer_fits_one_screen(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    names = [f"general-purpose-{n:05}" for n in range(60)]
    objects = [policy(), POOL, *map(imaged, names), *(pod("db", n, KEPT) for n in names[:9])]
    done = run("plan --rotate-image old --by today", *objects)
    lines = done.stdout.splitlines()
    assert lines[0] == "No: 57 of 60 nodes will miss the deadline of Mon 2026-11-02 23:59 UTC."
    assert (done.exit_code, len(lines) < 24, max(map(len, lines)) <= 80) == (1, True, True)
    everything = run("plan --rotate-image old --by today --all", *objects).stdout
    assert sum(name in everything for name in names) == 57


def test_the_other_views_of_a_plan_include_the_request() -> None:
    done = run("plan --for 1d --rotate-image old --node a -o json", policy(), POOL, imaged("a"))
    assert [each["start"] for each in json.loads(done.stdout)["rotations"]] == [at("2h")]


@pytest.mark.parametrize(
    ("on_pool", "on_claim", "newer"),
    [(ours(due_before=at("-2h")), {}, 1), ({}, ours(due="true"), 0)],
)
def test_status_shows_the_progress(on_pool: Object, on_claim: Object, newer: int) -> None:
    objects = [
        policy(),
        pool(marks=on_pool),
        node("a", "300h", marks=on_claim),
        node("b", "300h", marks=on_claim | KEPT),
        node("c", "300h", marks=on_claim, deleted="-1m"),
        node("new", "335h"),
    ]
    assert json.loads(run("status -o json", *objects).stdout)["pools"][0]["request"] == {
        "createdBefore": on_pool.get("noderotation.io/due-before"),
        "left": 3,
        "inProgress": ["c"],
        "blocked": ["b"],
        "newer": newer,
        "unblockedDoneBy": at("2h15m"),
    }
    text = run("status", *objects).stdout
    assert text.startswith("Requested rotations: 3 nodes left (1 in progress, 1 blocked).\n")
    assert "will be gone by about Mon 2026-11-02 02:15 UTC." in text
    assert run("plan --by fri", *objects).stdout.startswith("No: 1 of 3 nodes")


def test_status_shows_a_complete_request() -> None:
    text = run(
        "status", policy(), pool(marks=ours(due_before=at("-2h"))), node("new", "335h")
    ).stdout
    assert text.startswith("The rotation request for NodePool api is complete")


@pytest.mark.parametrize(
    ("blocked", "change"),
    [
        (
            [policy(), POOL, imaged("a"), pod("db", "a"), budget("db")],
            "PodDisruptionBudget shop/db",
        ),
        ([policy(), POOL, imaged("a"), pod("db", "a", KEPT)], "do-not-disrupt from Pod shop/db-a"),
        ([policy(), POOL, imaged("a", grace=None), pod("db", "a", KEPT)], "from Pod shop/db-a"),
        ([policy(), POOL, DRAINING, pod("db", "a"), budget("db")], "PodDisruptionBudget shop/db"),
        ([policy(), POOL, DRAINING, pod("db", "a", KEPT)], "do-not-disrupt from Pod shop/db-a"),
        ([policy(), POOL, imaged("a", marks=KEPT)], "do-not-disrupt from Node a"),
        (
            [
                policy(),
                pool(disruption=NO_DRIFT, limits={"cpu": "1"})
                | {"status": {"resources": {"cpu": "1"}}},
                imaged("a"),
            ],
            "spec.limits",
        ),
        ([policy(), pool(disruption=NO_DRIFT, replicas=1), imaged("a")], "strategy: Recreate"),
        ([POOL, imaged("a")], "Create a RotationPolicy"),
    ],
)
def test_the_removal_of_a_blocker_is_simulated(blocked: list[Object], change: str) -> None:
    deadline = previewed("--by 12h", *blocked)["deadline"]
    assert [change in text for text in deadline["changes"]] == [True]
    assert (deadline["late"], deadline["lateWithChanges"]) == (["a"], [])


def test_no_change_saves_a_drain_that_no_pod_blocks() -> None:
    deadline = previewed("--by 12h", policy(), POOL, DRAINING, imaged("b", marks=KEPT))["deadline"]
    assert deadline["lateWithChanges"] == ["a"]


def test_only_the_changes_that_save_a_node_are_advised() -> None:
    broken = imaged("broken", marks=KEPT, ready=False)
    objects = [policy(), POOL, broken, imaged("a", marks=KEPT), *map(imaged, "bcdefgh")]
    deadline = previewed("--by 12h", *objects)["deadline"]
    assert deadline["changes"] == [
        "Remove the annotation karpenter.sh/do-not-disrupt from Node a.",
        'In RotationPolicy "nightly", set surge.parallelism to 3.',
    ]
    assert deadline["lateWithChanges"] == ["broken"]


@pytest.mark.parametrize(
    ("objects", "says"),
    [
        ([policy("00:00-24:00"), POOL], "allows 1 rotation at a time, with a cooldown of 10m"),
        ([policy("00:00-24:00", safety={"canarySoak": "40m"}), POOL], "40m (canarySoak)"),
        ([pool()], "NodePool disruption budgets"),
    ],
)
def test_what_sets_the_pace_is_named(objects: list[Object], says: str) -> None:
    assert says in previewed("--by 20m", *objects, *map(imaged, "abc"))["nodes"][2]["message"]


@pytest.mark.parametrize("output", ["html", "markdown", "svg"])
def test_every_format_has_the_warning(output: str) -> None:
    done = run(
        f"plan --for 1h --rotate-image old -o {output}", policy(), POOL, imaged("a", drift="")
    )
    assert "will probably get the same image" in " ".join(done.output.split())


def test_an_image_cannot_send_control_codes() -> None:
    done = run("plan --rotate-image old", policy(), POOL, imaged("a", image="x\x07"))
    assert r"x\x07 (1 node)" in done.stderr


def test_incomplete_input_gets_no_plain_answer() -> None:
    done = [policy(), pool(marks=ours(due_before=at("-2h"))), imaged("new", "335h")]
    assert run("plan --by fri", *done).exit_code == 0
    partial = [*done, imaged("b")["items"][1]]
    for command in ("status", "plan --by fri"):
        assert "is complete" not in run(command, *partial).stdout
    assert "Yes" not in run("plan --rotate-image old --by fri", *partial).stdout


def test_status_counts_the_nodes_beyond_the_forecast() -> None:
    nodes = [imaged(name, marks=ours(due="true")) for name in "abcde"]
    text = run("status --for 12h --pool api", policy(), POOL, pool("web"), *nodes).stdout
    assert ("too short for 2 nodes" in text, "web" in text) == (True, False)


def test_status_says_each_thing_once_on_one_screen() -> None:
    due, pause = ours(due="true"), ours(freeze=at("1h"))
    pools = [pool(name, pause, disruption=NO_DRIFT) for name in ("api", "db", "ci", "web")]
    nodes = [
        imaged("a", marks=due),
        imaged("b", marks=due),
        imaged("kept", of="db", marks=due | KEPT),
    ]
    text = run("status", policy(), *pools, *nodes, pod("db", "b"), budget("db")).stdout
    assert text.splitlines()[1] == "Stopped: Rotations are paused until Mon 2026-11-02 01:00 UTC."
    assert "Mon 02:15 (1 blocked)" in text
    assert (text.count("do-not-disrupt"), "Drifted" in text, text.count("\n") < 24) == (
        1,
        False,
        True,
    )


def test_the_end_in_status_says_how_many_due_nodes_it_leaves_out() -> None:
    nodes = [imaged("a"), imaged("kept", marks=KEPT)]
    assert (
        "Mon 02:15 (1 will expire)"
        in run("status", policy(rotateDrifted=True), POOL, *nodes).stdout
    )
