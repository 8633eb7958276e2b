"""``noderotation check``: whole outputs, exit statuses, and that nothing is left out silently."""

import json
from pathlib import Path
from typing import Any
from unittest.mock import ANY

import pytest
from click.testing import CliRunner, Result

from noderotation.commands.check import command
from tests.support.api.kubeconfigs import after_context
from tests.support.checkout import ROOT

EXAMPLES = ROOT / "examples"
WORKED_EXAMPLE = Path(__file__).parent / "worked_example"
AT = "2026-11-29T22:00:00Z"
DRIFTS = "A template change drifts every node, so first block Karpenter's drift."
FATAL = (
    "The expireAfter of NodePool api (14d) is too short for the maintenance windows. A node must "
    "live through 2 window(s) (minRotationChances), and windows open up to 7d apart. The "
    "rotation itself can take another 1h17m. Raise expireAfter above 337h17m, or add windows so "
    "that they open less than 6d23h21m30s apart, or lower minRotationChances to 1, or "
    f"set ageThreshold to calendar, which uses the windows that each node has. {DRIFTS}"
)
ADVICE = """\
Advice for NodePool "api":
  Karpenter may consolidate one node while noderotation drains another, so Pods on both nodes \
could be evicted at once.
  The disruption budgets below pause consolidation during each maintenance window and for 47m afterwards, \
so that a rotation that starts late in the window can finish.
  With these budgets, consolidation is paused for {weekly} a week, but empty nodes are still removed. \
The budgets' schedules are in UTC, and need no change for daylight saving time.
  Replace the NodePool's spec.disruption.budgets with the list below, which already includes the \
NodePool's existing budgets.
  To let noderotation keep these budgets instead, set manageBudgets: true in the policy.
  spec:
    disruption:
      budgets:
        - {{nodes: "10%"}}
        - {{nodes: "0", reasons: [Underutilized], schedule: "0 17 * * {days}", duration: "4h47m"}}
"""
LONGEST = "A slow rotation can take up to 1h17m."
CAPACITY = (
    f"  At the usual speed, 10 rotations can start in each window. "
    f"Windows open at most 4d apart. {LONGEST}"
)
SUFFICIENT = "  The maintenance windows leave enough time to rotate the nodes before they expire."
AT_RISK = (
    "  The maintenance windows may not leave enough time to rotate every node before it expires. "
    "See the warnings below."
)
CALENDAR = (
    f"""\
  A node is rotated in one of the last 2 windows before it expires at age 14d.
{CAPACITY}
  Nodes live 7d on average, so they are replaced 2.0 times as often as with Karpenter alone.
  To replace 33% fewer nodes, raise expireAfter to 342h. Nodes then live 10d12h on average. \
"""
    + DRIFTS
)
AGES = (
    "  A node can be rotated from the age of 5d22h43m. The node then has at least 2 windows "
    "for its rotation, and expires "
    "at the age of 14d."
)

POLICY = """
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: NAME}
spec:
  nodePoolSelector: SELECTOR
  maintenanceWindows: [{timezone: Asia/Tokyo, days: [Wed, Sat], start: 02:00, end: 06:00}]
  strategy: Surge
  rotateDrifted: false
  manageBudgets: false
  rotateAhead: false
"""
POOL = """
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: NAME, labels: {workload: NAME}}
spec:
  disruption: {consolidateAfter: Never}
  template: {spec: {expireAfter: 336h, terminationGracePeriod: 1h}}
"""
CLAIM = """
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: NAME
  creationTimestamp: 2026-11-29T00:00:00Z
  labels: {karpenter.sh/nodepool: api}
spec: {expireAfter: LIFE, terminationGracePeriod: 1h}
"""


def policy(name: str = "api", selector: str = "{}", age: str = "auto") -> str:
    return POLICY.replace("NAME", name).replace("SELECTOR", selector) + f"  ageThreshold: {age}\n"


def pool(name: str = "api") -> str:
    return POOL.replace("NAME", name)


def claim(name: str, life: str) -> str:
    return CLAIM.replace("NAME", name).replace("LIFE", life)


def run(*arguments: str, text: str | None = None) -> Result:
    return CliRunner().invoke(command, [*arguments, "--all", "--at", AT], input=text)


def told(*texts: str) -> list[str]:
    return run("-f", "-", text="\n---\n".join(texts)).stdout.splitlines()


def judged(*texts: str) -> tuple[int, dict[str, Any]]:
    result = run("-f", "-", "--output", "json", text="\n---\n".join(texts))
    return result.exit_code, json.loads(result.stdout)


WORKED = {
    "nodePool": "api",
    "policy": "api",
    "strategy": "Surge",
    "periodSeconds": 345600,
    "tRotSeconds": 4620,
    "ageThresholdSeconds": 513780,
    "chances": 2,
    "capacity": 10,
    "nodeLifeSeconds": None,
    "replacementFactor": None,
    "savings": [],
}


def test_the_worked_example() -> None:
    files = [str(WORKED_EXAMPLE / name) for name in ("policy.yaml", "nodepool.yaml")]
    result = run("-f", files[0], "-f", files[1])
    assert result.exit_code == 0
    assert result.stdout == (
        'NodePool "api" uses RotationPolicy "api", with the strategy Surge.\n'
        f"{SUFFICIENT}\n{CALENDAR}\n"
        f"{ADVICE.format(weekly='9h34m', days='tue,fri')}"
        "No problems found.\n"
    )
    result = run("-f", *files, "--output", "json")
    assert json.loads(result.stdout) == {
        "findings": [],
        "pools": [
            WORKED
            | {
                "ageThresholdSeconds": 600180,
                "nodeLifeSeconds": 604800,
                "replacementFactor": 2,
                "savings": [{"change": "raise expireAfter to 342h", "nodeLifeSeconds": 907200}],
            }
        ],
        "notes": [],
        "consolidationBudgets": [ANY],
    }


def test_auto_has_the_figures_of_its_formula() -> None:
    assert told(policy(), pool())[1:4] == [SUFFICIENT, AGES, CAPACITY]
    life = {"nodeLifeSeconds": 604800, "replacementFactor": 2, "savings": [ANY]}
    assert judged(policy(), pool())[1]["pools"] == [WORKED | life]


def test_the_folder_of_examples_has_a_reserve() -> None:
    result = run("-f", str(EXAMPLES))
    assert result.exit_code == 0
    assert (
        f"{SUFFICIENT}\n"
        "  A node is due at age 23d, and it expires at age 30d.\n"
        f"{CAPACITY.replace('4d apart', '3d apart')}\n"
    ) in result.stdout
    assert "Found 0 fatal findings, 0 warnings," in result.stdout
    folder = EXAMPLES / "saturday-only"
    assert f"note: The subfolder {folder} was not read. Add -R to read it.\n" in result.stdout


def test_the_fatal_example() -> None:
    result = run("-f", str(EXAMPLES / "saturday-only"))
    assert result.exit_code == 1
    assert result.stdout == (
        'NodePool "api" uses RotationPolicy "api", with the strategy MoveFirst.\n'
        "  The maintenance windows are not sufficient. See the fatal finding below.\n"
        f"  At the usual speed, 10 rotations can start in each window. "
        f"Windows open at most 7d apart. {LONGEST}\n"
        f"  FATAL   ANonPositive: {FATAL}\n"
        "Found 1 fatal finding, 0 warnings. NodePools with a fatal finding are not rotated.\n"
    )
    result = run("-f", str(EXAMPLES / "saturday-only"), "--output", "json")
    assert result.exit_code == 1
    assert json.loads(result.stdout) == {
        "findings": [
            {
                "severity": "fatal",
                "code": "ANonPositive",
                "policy": "api",
                "nodePool": "api",
                "field": None,
                "message": FATAL,
            }
        ],
        "pools": [
            WORKED
            | {
                "strategy": "MoveFirst",
                "periodSeconds": 604800,
                "ageThresholdSeconds": -4620,
                "chances": 1,
            }
        ],
        "notes": [],
        "consolidationBudgets": [],
    }


def test_a_misspelt_field_is_refused() -> None:
    status, found = judged(policy().replace("timezone", "timezones"), pool())
    assert status == 1
    assert {(row["code"], row["policy"], row["nodePool"]) for row in found["findings"]} == {
        ("PolicyInvalid", "api", None)
    }
    assert sorted(row["field"] for row in found["findings"]) == [
        "spec.maintenanceWindows[0].timezone",
        "spec.maintenanceWindows[0].timezones",
    ]
    assert found["pools"] == []


def test_the_second_window_of_two_is_named() -> None:
    second = "{timezone: UTC, days: [Mon], start: 7:5, end: 08:00}"
    broken = policy().replace("06:00}]", f"06:00}}, {second}]")
    lines = told(broken, pool())
    assert lines[0] == "RotationPolicy api"
    assert lines[1].startswith("  FATAL   PolicyInvalid: spec.maintenanceWindows[1].start ")
    assert lines[2:] == [
        "note: NodePool api is not rotated, because its policy api is invalid.",
        "Found 1 fatal finding, 0 warnings, 1 note. NodePools with a fatal finding are not rotated.",
    ]


@pytest.mark.parametrize(
    ("old", "new", "field"),
    [
        ("days: [Wed, Sat]", "days: []", "spec.maintenanceWindows[0].days"),
        ("Asia/Tokyo", "Europe/Berln", "spec.maintenanceWindows[0].timezone"),
        ("start: 02:00", "start: 06:00", "spec.maintenanceWindows[0].end"),
        ("start: 02:00", "start: 0:00", "spec.maintenanceWindows[0].start"),
        (
            "maintenanceWindows: [{timezone: Asia/Tokyo, days: [Wed, Sat], start: 02:00, end: 06:00}]",
            "maintenanceWindows: []",
            "spec.maintenanceWindows",
        ),
        ("spec:", "spec:\n  minRotationChances: 0", "spec.minRotationChances"),
        ("spec:", "spec:\n  surge: {readyTimeout: 15 minutes}", "spec.surge.readyTimeout"),
        ("spec:", "spec:\n  suspnd: true", "spec.suspnd"),
    ],
)
def test_bad_policies_name_the_field(old: str, new: str, field: str) -> None:
    status, found = judged(policy().replace(old, new), pool())
    assert status == 1
    assert [row["field"] for row in found["findings"]] == [field]


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("[{timezone: Asia/Tokyo, days: [Wed, Sat], start: 02:00, end: 06:00}]", "[]", "NoWindows"),
        ("days: [Wed, Sat]", "days: []", "NoWindows"),
        ("spec:", "spec:\n  minRotationChances: 0", "KBelowOne"),
        ("spec:", "spec:\n  minRotationChances: -1", "KBelowOne"),
        ("auto", "0s", "OverrideNonPositive"),
        ("auto", "-1h", "OverrideNonPositive"),
        ("spec:", "spec:\n  minRotationChances: two", "PolicyInvalid"),
        ("auto", "10d", "PolicyInvalid"),
        ("spec:", "spec:\n  surge: {readyTimeout: 0s}", "PolicyInvalid"),
    ],
)
def test_what_the_schema_refuses_has_the_code_of_its_finding(old: str, new: str, code: str) -> None:
    status, found = judged(policy().replace(old, new, 1), pool())
    assert (status, [row["code"] for row in found["findings"]]) == (1, [code])


def test_pools_that_nobody_or_two_policies_govern() -> None:
    narrow = "{matchLabels: {workload: web}}"
    status, found = judged(policy("a", narrow), policy("b", narrow), pool("web"), pool("api"))
    assert (status, found) == (
        1,
        {
            "findings": [
                {
                    "severity": "fatal",
                    "code": "PolicyConflict",
                    "policy": None,
                    "nodePool": "web",
                    "field": None,
                    "message": (
                        "The policies a and b select this NodePool with equally specific "
                        "selectors, so no policy applies and the NodePool is not rotated. Make one "
                        "selector more specific, or change the selectors so that only one matches."
                    ),
                }
            ],
            "pools": [],
            "notes": ["NodePool api is not rotated, because no policy selects it."],
            "consolidationBudgets": [],
        },
    )
    lines = told(policy("a", narrow), policy("b", narrow), pool("web"), pool("api"))
    assert lines[0] == "NodePool web"
    assert lines[2:] == [
        "note: NodePool api is not rotated, because no policy selects it.",
        "Found 1 fatal finding, 0 warnings, 1 note. NodePools with a fatal finding are not rotated.",
    ]


def test_the_more_specific_policy_governs_and_the_other_is_mentioned() -> None:
    status, found = judged(policy("all"), policy("api", "{matchLabels: {workload: api}}"), pool())
    assert (status, found["pools"][0]["policy"]) == (0, "api")
    lines = told(policy("all"), policy("api", "{matchLabels: {workload: api}}"), pool())
    assert lines[6:] == [
        (
            "note: Policy all applies to no NodePool, because a more specific policy selects each "
            "NodePool that it matches."
        ),
        "Found 0 fatal findings, 0 warnings, 1 note.",
    ]


K_BELOW_TWO = (
    "minRotationChances is 1, so a node that misses one maintenance window may expire before the "
    "next window. Set minRotationChances to 2."
)


def test_a_selector_that_matches_no_nodepool_is_told_to_programs_too() -> None:
    astray = policy("api", "{matchLabels: {karpenter.sh/nodepool: api}}")
    status, found = judged(astray, pool())
    assert (status, found["pools"]) == (0, [])
    (row,) = found["findings"]
    assert (row["severity"], row["code"], row["policy"]) == ("warning", "PolicyUnused", "api")


@pytest.mark.parametrize(
    ("field", "note"),
    [
        (
            "suspend",
            (
                "note: No rotation starts in NodePool api, because RotationPolicy api is suspended "
                "(spec.suspend)."
            ),
        ),
        (
            "dryRun",
            (
                "note: No rotation starts in NodePool api, because RotationPolicy api is in dry-run "
                "mode (spec.dryRun)."
            ),
        ),
    ],
)
def test_a_policy_that_starts_nothing_says_so(field: str, note: str) -> None:
    held = policy().replace("spec:", f"spec:\n  {field}: true")
    assert told(held, pool())[6:] == [note, "Found 0 fatal findings, 0 warnings, 1 note."]


@pytest.mark.parametrize(
    ("selector", "pools"),
    [("{}", []), ("{}", [pool()]), ("{matchLabels: {workload: other}}", [pool()])],
    ids=["alone", "governing", "unused"],
)
@pytest.mark.parametrize(("age", "times"), [("100h", 1), ("160h", 1), ("168h", 0), ("0s", 0)])
def test_an_age_below_the_period_is_told_with_or_without_a_nodepool(
    selector: str, pools: list[str], age: str, times: int
) -> None:
    weekly = policy(selector=selector, age=age).replace("Wed, ", "")
    _, found = judged(weekly, *pools)
    messages = [row["message"] for row in found["findings"] if row["code"] == "AVeryAggressive"]
    assert len(messages) == times
    assert all("ageThreshold to 168h or more, or add windows." in one for one in messages)


def test_a_policy_without_any_nodepool() -> None:
    poor = policy().replace("spec:", "spec:\n  minRotationChances: 1")
    lines = told(poor)
    assert [*lines[:4], lines[-1]] == [
        "RotationPolicy api",
        "  warning KBelowTwo: " + K_BELOW_TWO,
        (
            "note: The maintenance windows cannot be checked without a NodePool. Also pass a file "
            "with the output of `kubectl get nodepools -o yaml`."
        ),
        'Advice for the NodePools of policy "api":',
        "Found 0 fatal findings, 1 warning, 1 note.",
    ]
    status, found = judged(poor)
    assert (status, found["pools"]) == (0, [])
    assert [(row["policy"], row["nodePool"]) for row in found["findings"]] == [("api", None)]


def test_a_nodepool_in_days() -> None:
    status, found = judged(policy(), pool().replace("336h", "14d"))
    assert status == 1
    (row,) = found["findings"]
    assert row["code"] == "NodePoolInvalid"
    assert row["message"] == (
        "spec.template.spec.expireAfter must be Never or a duration such as 336h, but is '14d'. "
        "Write 336h."
    )
    assert found["pools"] == [WORKED | {"ageThresholdSeconds": None, "chances": None}]


def test_a_nodepool_whose_nodes_never_expire() -> None:
    assert told(policy(), pool().replace("336h", "Never")) == [
        'NodePool "api" uses RotationPolicy "api", with the strategy Surge.',
        "  New nodes of this NodePool never expire, so any maintenance windows are sufficient.",
        "  To rotate these nodes, set ageThreshold to a duration or run `noderotation rotate`.",
        CAPACITY,
        "No problems found.",
    ]
    explicit = policy(age="240h")
    assert told(explicit, pool().replace("336h", "Never"))[2:4] == [
        "  A node can be rotated from the age of 10d.",
        CAPACITY,
    ]


def test_windows_that_never_close() -> None:
    days = "[Mon, Tue, Wed, Thu, Fri, Sat, Sun]"
    always = policy().replace(
        "[Wed, Sat], start: 02:00, end: 06:00", f"{days}, start: 00:00, end: 24:00"
    )
    assert told(always, pool())[1:4] == [
        SUFFICIENT,
        ("  A node can be rotated from the age of 13d22h41m and expires at the age of 14d."),
        f"  The windows never close, and 58 rotations can start each day. {LONGEST}",
    ]


def test_static_pools() -> None:
    static = pool().replace("  template:", "  replicas: 3\n  template:")
    status, found = judged(policy(), static)
    assert (status, [row["code"] for row in found["findings"]]) == (0, ["StaticNodePool"])
    fallback = policy().replace("spec:", "spec:\n  surge: {forcefulFallback: {enabled: true}}")
    assert judged(fallback, static)[1]["findings"] == []


def test_claims_with_a_short_lead() -> None:
    one = judged(policy(), pool(), claim("long", "336h"), claim("short", "48h"))[1]["findings"]
    assert [(row["severity"], row["code"]) for row in one] == [("warning", "ShortLead")]
    assert one[0]["message"].startswith("The expireAfter of NodeClaim short (2d) is too short. ")
    many = judged(policy(), pool(), *(claim(f"c-{number}", "48h") for number in range(7)))
    assert (many[0], len(many[1]["findings"])) == (0, 1)
    assert many[1]["findings"][0]["message"].startswith(
        "7 NodeClaims have an expireAfter that is too short for the maintenance windows (c-0, c-1, "
        "c-2, c-3, c-4 and 2 more). For example: The expireAfter of NodeClaim c-0 (2d) is too short. "
    )


def test_a_fatal_finding_is_not_buried_under_short_leads() -> None:
    weekly = policy().replace("Wed, Sat", "Sat")
    found = judged(weekly, pool(), claim("c", "336h"))[1]["findings"]
    assert [row["code"] for row in found] == ["ANonPositive"]


def test_claims_of_other_pools_and_unknown_kinds_are_mentioned() -> None:
    stray = claim("c", "48h").replace("nodepool: api", "nodepool: web")
    assert told(policy(), pool(), stray, "kind: Deployment")[6:] == [
        "note: Ignored 1 object of kind Deployment, because this command does not need such objects.",
        "note: These NodeClaims were not checked, because their NodePool was not found: c.",
        "This check does not look for blocked nodes. To find them, run `noderotation plan`.",
        "Found 0 fatal findings, 0 warnings, 2 notes.",
    ]


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (
            "",
            (
                "Cannot tell what standard input should contain, because it is empty.\n"
                "Error: -: No RotationPolicy was found. No Kubernetes object was found in standard "
                "input.\n"
            ),
        ),
        (pool(), "Error: -: No RotationPolicy was found.\n"),
        (
            "a: [\n",
            "Error: standard input: line 2, column 1: did not find expected node content.\n",
        ),
    ],
)
def test_unreadable_input(text: str, problem: str) -> None:
    result = run("-f", "-", text=text)
    assert (result.exit_code, result.stderr) == (2, problem)


KUBECONFIG = """
apiVersion: v1
kind: Config
clusters: [{name: a, cluster: {server: "http://127.0.0.1:9"}}]
users: [{name: a, user: {token: x}}]
contexts: [{name: a, context: {cluster: a, user: a}}]
current-context: a
"""


def test_an_unreachable_cluster(tmp_path: Path) -> None:
    config = tmp_path / "config"
    config.write_text(KUBECONFIG)
    result = run("--kubeconfig", str(config))
    assert (result.exit_code, result.stdout) == (1, "")
    assert after_context(result.stderr).startswith(
        "Error: cannot reach the API server at http://127.0.0.1:9"
    )
    assert after_context(result.stderr).count("\n") == 1


@pytest.mark.parametrize(
    ("code", "texts"),
    [
        ("OverrideGBelowK", [policy(age="192h"), pool()]),
        ("ShortLead", [policy(), pool(), claim("short", "48h")]),
        (
            "ThroughputBelowArrival",
            [policy(), pool(), *(claim(f"c-{n}", "336h") for n in range(15))],
        ),
        (
            "ThroughputBurstShortfall",
            [
                policy() + "  surge: {parallelism: 1}",
                pool(),
                *(claim(f"c-{n}", "336h") for n in range(21)),
            ],
        ),
        (
            "ExclusionShortensLead",
            [
                policy()
                + "  exclusions: [{start: 2026-12-18T00:00:00Z, end: 2026-12-31T00:00:00Z}]",
                pool(),
            ],
        ),
    ],
)
def test_windows_are_not_called_sufficient_while_nodes_are_at_risk(
    code: str, texts: list[str]
) -> None:
    lines = told(*texts)
    assert lines[1] == AT_RISK
    assert any(line.startswith(f"  warning {code}: ") for line in lines)


def test_an_age_threshold_that_leaves_no_window_promises_none() -> None:
    assert told(policy(age="312h"), pool())[1:3] == [
        "  The maintenance windows are not sufficient. See the fatal finding below.",
        "  A node can be rotated from the age of 13d and expires at the age of 14d.",
    ]


def test_a_lifetime_that_cannot_be_read_is_not_told_as_none() -> None:
    lines = told(policy(), pool().replace("336h", "14d"))
    assert lines[1:3] == [
        "  The maintenance windows cannot be checked, because the NodePool's expireAfter is invalid.",
        CAPACITY,
    ]
