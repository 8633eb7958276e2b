"""``plan --pool``, ``--node``, ``--workload``, ``--next-window`` and ``--output markdown``."""

import json
import re

import pytest

from noderotation.console import to_json
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.report import Report, build_report
from noderotation.forecast.selection import Question, Selection, narrow, select
from noderotation.inputs.documents import Document
from noderotation.inputs.snapshot import parse_snapshot
from noderotation.output.answers.render import render_answer
from noderotation.output.json_output import plan_json
from tests.support.forecast.dumps import (
    KEPT,
    NOW,
    Object,
    at,
    node,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.large_fleet import POD_COUNT, large_fleet, weeknights
from tests.support.forecast.safety import job_pod


def named(made: Object, name: str) -> Object:
    """Return the NodeClaim and its Node, with another name for the Node."""
    claim, own = made["items"]
    claim["status"]["nodeName"], own["metadata"] = name, own["metadata"] | {"name": name}
    return made


CLUSTER = (
    pool(),
    pool("db"),
    named(node("api-1", "34h"), "ip-1.example.internal"),
    node("api-2", "34h1m"),
    node("api-3", "200h"),
    node("db-1", "40h", of="db", marks=KEPT),
    pod("web", "ip-1.example.internal"),
    pod("web", "api-2"),
    pod("till", "db-1"),
    job_pod("api-2", ""),
)
WORLD = (policy(), *CLUSTER)


def ask(flags: str, *objects: Object) -> tuple[int, str]:
    done = run(f"plan --for 3d {flags}", *(objects or WORLD))
    return done.exit_code, " ".join(done.output.split())


@pytest.mark.long
@pytest.mark.parametrize(
    ("flags", "status", "beginning"),
    [
        ("--pool api", 0, "No workload will go down in the next 3d, against 1 with Karpenter"),
        ("--pool db", 1, "1 workload will go down in the next 3d, against 1 with Karpenter"),
        (
            "--next-window",
            0,
            "2 nodes will be rotated in the next window (Mon 02 Nov 02:00 to 03:00",
        ),
        ("--next-window --pool db", 0, "No node will be rotated in the next window of db"),
        (
            "--node api-1",
            0,
            "NodeClaim api-1 (Node ip-1.example.internal) is rotated on Mon 02 Nov",
        ),
        ("--node ip-1.example.internal", 0, "NodeClaim api-1 (Node"),
        ("--node ip-1 --pool api", 0, "NodeClaim api-1 (Node"),
        ("--node api-3", 0, "NodeClaim api-3 is not rotated in the next 3d."),
        (
            "--node db-1",
            1,
            "NodeClaim db-1 expires on Tue 03 Nov 16:00 UTC, in working hours. Why: ",
        ),
        ("--workload shop/web", 0, "ReplicaSet shop/web-5d8 stays available in the next 3d."),
        ("--workload shop/web-api-2", 0, "ReplicaSet shop/web-5d8 stays available"),
        (
            "--workload shop/till",
            1,
            "ReplicaSet shop/till-5d8 is down once in the next 3d, for about 6m",
        ),
        ("--workload shop/till --next-window", 0, "ReplicaSet shop/till-5d8 stays available until"),
        (
            "--workload shop/till --pool api",
            0,
            "ReplicaSet shop/till-5d8 stays available in the next",
        ),
        (
            "--workload shop/job/report",
            0,
            "Job shop/report is not interrupted in the next 3d.",
        ),
    ],
)
def test_the_answer_comes_first_and_the_exit_status_is_about_the_selection(
    flags: str, status: int, beginning: str
) -> None:
    code, text = ask(flags)
    assert (code, text[: len(beginning)]) == (status, beginning)
    assert text.startswith(planned(*WORLD, flags=flags)["answer"])
    assert [ask(f"{flags} -o {output}")[0] for output in ("json", "markdown")] == [status] * 2
    assert [ask(f"{flags} -o {output}", *CLUSTER)[0] for output in ("text", "json")] == [0, 0]


def test_a_late_node_comes_with_the_change_that_saves_it() -> None:
    code, text = ask("--node d", policy(), pool(), *(node(name, "20h") for name in "abcd"))
    assert code == 1
    assert "Why: More nodes are due for rotation than fit" in text
    assert "each of these RotationPolicy changes saves the node" in text
    assert "Set surge.parallelism to 2 (late nodes in the NodePool: 0 instead of 1)." in text


def test_a_change_that_saves_only_other_nodes_is_not_offered_for_a_node() -> None:
    objects = policy(), pool(), *(node(f"n{n:02}", f"20h{n}m") for n in range(30))
    first, last = (ask(f"--node {name}", *objects)[1] for name in ("n03", "n29"))
    assert ("saves the node" in first, "saves the node" in last) == (True, False)
    assert "save other nodes, but not this one" in last


def test_the_namespace_is_needed_only_if_a_name_is_ambiguous() -> None:
    assert ask("--workload till") == ask("--workload shop/till")
    other = pod("till", "api-3")
    other["metadata"]["namespace"] = "bar"
    code, text = ask("--workload till", *WORLD, other)
    assert code == 2
    assert (
        "names 2 workloads. Write 'bar/ReplicaSet/till-5d8' or 'shop/ReplicaSet/till-5d8'" in text
    )


def test_long_names_cost_a_column_instead_of_the_workloads_that_go_down() -> None:
    names = [f"general-purpose-on-demand-{n}" for n in range(6)]
    objects = [
        each
        for n, name in enumerate(names)
        for each in (pool(name), node(f"n{n}", "30h", of=name), pod(f"app{n}", f"n{n}"))
    ]
    short, full = (run(f"plan {flag}", *objects).output for flag in ("", "--all"))
    assert max(map(len, short.splitlines())) <= 100
    assert ("ReplicaSet shop/app" in short, "Add --all to see" in short) == (True, True)
    assert ("FIRST DRAIN" in short, "FIRST DRAIN" in full) == (False, True)


def test_the_cause_with_the_most_nodes_comes_first() -> None:
    kept = (node(f"{of}{n}", "20h", of=of, marks=KEPT) for n, of in enumerate("abbb"))
    text = ask("-o markdown", policy(), pool("a"), pool("b"), *kept)[1]
    assert re.findall(r"In NodePool (\w), (\d)", text) == [("b", "3"), ("a", "1")]


def test_only_a_long_plan_points_out_the_short_answers() -> None:
    many = (node(f"n{n}", "200h") for n in range(50))
    texts = ask("--all")[1], ask("--all", policy(), pool(), *many)[1]
    assert ["For a short answer, add --next-window" in text for text in texts] == [False, True]


def test_a_workload_is_compared_with_karpenter_alone() -> None:
    assert "With Karpenter alone, the ReplicaSet is down once" in ask("--workload shop/web")[1]
    found = planned(*WORLD, flags="--workload shop/web")["selection"]["workload"]
    assert [
        [(move["node"], move["how"], move["stops"]) for move in found[side]]
        for side in ("moves", "movesWithKarpenterAlone")
    ] == [
        [("ip-1.example.internal", "surge", at("2h5m")), ("api-2", "surge", at("2h30m"))],
        [("ip-1.example.internal", "expired", at("34h")), ("api-2", "expired", at("34h1m"))],
    ]


def test_a_pod_whose_node_is_already_draining_is_not_called_safe() -> None:
    text = ask("--workload shop/web", pool(), node("a", "5h", deleted="-1m"), pod("web", "a"))[1]
    assert text.startswith("ReplicaSet shop/web-5d8 has 1 Pod on a node that is being drained now")


def test_a_protected_job_finishes_before_the_rotation_but_not_beyond_the_expiry() -> None:
    objects = policy(), pool(), node("a", "44h"), job_pod("a")
    text = ask("--workload shop/report", *objects)[1]
    assert text.startswith("Job shop/report is not interrupted")
    assert "stops a Pod that is still running on Tue 03 Nov 21:00 UTC" in text
    (move,) = planned(*objects, flags="--workload shop/report")["selection"]["workload"]["moves"]
    assert (move["how"], move["stops"]) == ("finishes", None)


def test_a_fatal_finding_counts_only_for_its_own_pool() -> None:
    broken = policy(zone="Nowhere", nodePoolSelector={"matchLabels": {"tier": "db"}})
    broken["metadata"]["name"] = "broken"
    database = pool("db")
    database["metadata"]["labels"] = {"tier": "db"}
    objects = policy(), broken, pool(), database, node("a", "200h"), node("b", "200h", of="db")
    assert [ask(f"--pool {name}", *objects)[0] for name in ("api", "db")] == [0, 1]


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        ("--pool apj", "no NodePool named 'apj'. The closest names are 'api'"),
        ("--node ip-1.exampel.internal", "The closest names are 'ip-1.example.internal'"),
        ("--workload shop/tll", "The closest names are 'shop/till-5d8'"),
        ("--workload tll", "The closest names are 'shop/till-5d8'"),
        ("--node db-1 --pool api", "'db-1' belongs to NodePool 'db', not to 'api'"),
        ("--pool api --pool db", "The flag takes one name"),
        ("--pool api -o html", "--output html always shows the whole cluster"),
    ],
)
def test_a_question_that_cannot_be_answered(flags: str, said: str) -> None:
    code, text = ask(flags)
    assert (code, said in text) == (2, True), text


@pytest.mark.parametrize(
    "name",
    ["@channel", "<!here>", "[x](https://e.example)", "a` *b* `c", "x\n```\n# y", "www.e.example"],
)
@pytest.mark.parametrize("question", ["", "--next-window", "--node n"])
def test_names_stay_text_in_markdown(name: str, question: str) -> None:
    bare = pod(name, name)
    bare["metadata"]["ownerReferences"] = []
    objects = pool(name), named(node("n", "1h", of=name), name), bare
    for policies in ([], [policy()]):
        text = run(f"plan --for 3d -o markdown {question}", *policies, *objects).stdout
        prose = re.sub(r"`[^`\n]+`", "", re.sub(r"(?ms)^```\n[^`]*^```$", "", text))
        assert re.findall(r"[<>@\[\]]|://", text) == []
        assert re.findall(r"[`*#]|example", prose.replace("**", "", 2)) == []


@pytest.fixture(scope="module", params=[False, True], ids=["alone", "with a policy"])
def large(request: pytest.FixtureRequest) -> Report:
    objects = [*large_fleet(), *([weeknights()] if request.param else [])]
    assert sum(each["kind"] == "Pod" for each in objects) == POD_COUNT
    snapshot = parse_snapshot(Document("dump", each) for each in objects)
    return build_report(snapshot, NOW, Assumptions())


def answer(report: Report, selection: Selection, output: str, *, complete: bool = False) -> str:
    return render_answer(report, narrow(report, selection), selection, output, complete=complete)


@pytest.mark.long
def test_every_answer_about_a_large_cluster_fits_on_one_screen(large: Report) -> None:
    workloads = ("shop/checkout", "ml/inference", "payments/ledger", "kube-system/aws-node")
    questions = [
        Selection(),
        select(large, Question(next_window=True)),
        *(Selection(pool=name) for name in large.fleet.node_pools),
        *(Selection(claim=claim) for claim in list(large.fleet.claims.values())[::15]),
        *(select(large, Question(workload=name)) for name in workloads),
    ]
    for selection in questions:
        lines = answer(large, selection, "text").splitlines()
        assert (len(lines) < 24, max(map(len, lines)) <= 100) == (True, True), "\n".join(lines)
    short, full = (answer(large, Selection(), "text", complete=each) for each in (False, True))
    assert ("Add --all" in short, "Add --all" in full) == (True, False)
    assert all(name in full for name in large.fleet.claims)


def test_the_parts_add_up_to_the_full_plan(large: Report) -> None:
    full = json.loads(to_json(plan_json(large)))
    for name in large.fleet.node_pools:
        part = json.loads(answer(large, Selection(pool=name), "json"))
        for member in ("rotations", "missed", "windows", "findings", "outages"):
            assert part[member] == [each for each in full[member] if each["nodePool"] == name]
        assert part["comparison"]["pools"][0] in full["comparison"]["pools"]
    tonight = json.loads(answer(large, select(large, Question(next_window=True)), "json"))
    assert tonight["rotations"] == [each for each in full["rotations"] if each["start"] < at("4h")]
