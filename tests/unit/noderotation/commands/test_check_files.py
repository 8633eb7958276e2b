"""``noderotation check`` on files as people have them: gaps, slips, exports, folders."""

import json
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner, Result

from noderotation.commands.check import command

POLICY = """
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: all}
spec:
  nodePoolSelector: {}
  maintenanceWindows: [{timezone: Europe/Berlin, days: [Mon, Wed, Fri], start: 02:00, end: 06:00}]
"""
POOL = """
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec: {template: {spec: {expireAfter: 336h, terminationGracePeriod: 1h}}}
"""
AUTO_MODE = "nodeClassRef: {group: eks.amazonaws.com, kind: NodeClass, name: default}"


def run(*arguments: str, text: str = "") -> Result:
    return CliRunner().invoke(command, [*arguments, "--at", "2026-11-29T22:00:00Z"], input=text)


def checked(*texts: str) -> dict[str, Any]:
    result = run("-", "--output", "json", text="\n---\n".join(texts))
    made: dict[str, Any] = json.loads(result.stdout)
    assert result.exit_code == any(row["severity"] == "fatal" for row in made["findings"])
    return made


def codes(*texts: str) -> list[str]:
    return [row["code"] for row in checked(*texts)["findings"]]


def test_what_the_api_server_fills_in_counts() -> None:
    weekly = POLICY.replace("[Mon, Wed, Fri]", "[Sat]").replace(
        "spec:", "spec:\n  ageThreshold: auto\n  minRotationChances: 5"
    )
    found = checked(weekly, POOL.replace("expireAfter: 336h, ", ""))
    assert [row["code"] for row in found["findings"]] == ["ANonPositive"]
    assert found["notes"] == [
        "The manifest of NodePool shop relies on the defaults of Karpenter for expireAfter (720h)."
    ]


def test_what_auto_mode_fills_in_counts() -> None:
    found = checked(
        POLICY, POOL.replace("expireAfter: 336h, terminationGracePeriod: 1h", AUTO_MODE)
    )
    (note,) = found["notes"]
    assert note == (
        "The manifest of NodePool shop relies on the defaults of EKS Auto Mode for expireAfter "
        "(336h) and terminationGracePeriod (24h)."
    )
    (pool,) = found["pools"]
    assert (pool["tRotSeconds"], pool["chances"]) == (87_420, 2)


def test_only_auto_mode_caps_the_life_of_a_node() -> None:
    long = POOL.replace("336h", "720h")
    assert codes(POLICY, long) == []
    assert codes(POLICY, long.replace("expireAfter", f"{AUTO_MODE}, expireAfter")) == [
        "HardCapExceeded"
    ]


def test_a_misplaced_field_is_named() -> None:
    pool = POOL.replace("{template", "{disruption: {expireAfter: 336h}, template")
    (row,) = checked(POLICY, pool)["findings"]
    assert (row["code"], row["field"]) == ("UnknownField", "spec.disruption.expireAfter")


def test_pools_that_cannot_be_governed() -> None:
    built_in = POOL.replace("shop", "general-purpose").replace("expireA", f"{AUTO_MODE}, expireA")
    assert codes(POLICY, built_in) == ["BuiltInNodePool"]
    opted_out = POOL.replace(
        "{template: {",
        '{template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: "true"}}, ',
    )
    assert codes(POLICY, opted_out) == ["NodesOptOut"]


@pytest.mark.parametrize(
    ("pool", "note"),
    [
        ("", "No Kubernetes object was found in standard input."),
        (
            POOL.replace("NodePool", "NODEPOOL"),
            "Ignored 1 object of kind NODEPOOL. Did you mean kind: NodePool?",
        ),
    ],
)
def test_strict_fails_for_notes_too(tmp_path: Path, pool: str, note: str) -> None:
    path = tmp_path / "policy.yaml"
    path.write_text(POLICY, encoding="utf-8")
    loose = run(str(path), "-", "--output", "json", text=pool)
    assert (loose.exit_code, json.loads(loose.stdout)["notes"][0]) == (0, note)
    assert run("--strict", str(path), "-", text=pool).exit_code == 1


def test_strict_fails_for_warnings_and_for_nothing_else() -> None:
    assert run("--strict", "-", text=f"{POLICY}---{POOL}").exit_code == 0
    hurried = POLICY.replace("spec:", "spec:\n  minRotationChances: 1")
    assert run("-", text=f"{hurried}---{POOL}").exit_code == 0
    assert run("--strict", "-", text=f"{hurried}---{POOL}").exit_code == 1


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        (
            "nodePoolSelector: {}",
            "nodePoolSelector: {matchLabels: {spot: yes}}",
            "but is true. Put",
        ),
        ("02:00", "2:00", "to \"23:59\", but is '2:00'"),
        ("02:00", "\u201c02:00\u201d", "Use straight quotes"),
        ("Europe/Berlin", '"{{ .Values.tz }}"', "Render the template first"),
        ("Europe/Berlin", "Berlin", "but is 'Berlin'. Write Europe/Berlin"),
        ("[Mon, Wed, Fri]", "Tue", "but is 'Tue'. Write [Tue]"),
        ("[Mon, Wed, Fri]", "[Tuesday]", "but is 'Tuesday'. Write Tue"),
        ("metadata: {", "metadata: {labels: {revision: 12e5}, ", "but is 1200000. Put"),
        ("spec:", "spec:\n  readyTimeout: 15m", "Move the field to spec.surge.readyTimeout"),
    ],
)
def test_a_message_shows_what_was_found_and_says_what_to_write(
    old: str, new: str, said: str
) -> None:
    (row,) = checked(POLICY.replace(old, new), POOL)["findings"]
    assert row["code"] == "PolicyInvalid"
    assert said in row["message"]


@pytest.mark.parametrize(
    ("zone", "note"),
    [
        (
            "EST",
            "EST never switches to daylight saving time. To follow local time, use a zone such as ",
        ),
        (
            "MST",
            "MST never switches to daylight saving time. To follow local time, use a zone such as ",
        ),
        ("Etc/GMT-9", "Etc/GMT-9 means UTC+9 all year. To follow local time, use a zone such as "),
    ],
)
def test_a_zone_without_summer_time_is_a_note(zone: str, note: str) -> None:
    notes = checked(POLICY.replace("Europe/Berlin", zone), POOL)["notes"]
    assert notes[0].startswith(f"In policy all, the time zone {note}")


@pytest.mark.parametrize("zone", ["UTC", "EST5EDT", "CET", "Asia/Tokyo"])
def test_other_zones_are_none(zone: str) -> None:
    assert checked(POLICY.replace("Europe/Berlin", zone), POOL)["notes"] == []


def test_labels_without_a_value_are_taken() -> None:
    policy = POLICY.replace("{name: all}", "{name: all, labels: {team: }}")
    pool = POOL.replace("{name: shop}", "{name: shop, labels: {example.com/tools: }}")
    selecting = policy.replace(
        "nodePoolSelector: {}", 'nodePoolSelector: {matchLabels: {example.com/tools: ""}}'
    )
    assert [row["nodePool"] for row in checked(selecting, pool)["pools"]] == ["shop"]


def test_a_freeze_is_told() -> None:
    frozen = POOL.replace(
        "{name: shop}", '{name: shop, annotations: {noderotation.io/freeze: "WHEN"}}'
    )
    notes = [
        checked(POLICY, frozen.replace("WHEN", when))["notes"]
        for when in ("2026-12-01T00:00:00Z", "2026-11-01T00:00:00Z", "soon")
    ]
    assert notes == [
        [
            (
                "No rotation starts in NodePool shop, because the NodePool is paused until "
                "2026-12-01T00:00:00Z (annotation noderotation.io/freeze)."
            )
        ],
        [],
        [
            (
                "No rotation starts in NodePool shop, because the NodePool's annotation "
                "noderotation.io/freeze has the invalid value 'soon' (write a time such as "
                "2030-01-31T09:00:00Z, or remove the annotation)."
            )
        ],
    ]


def test_folders(tmp_path: Path) -> None:
    (tmp_path / "pools").mkdir()
    (tmp_path / "policy.yaml").write_text(POLICY, encoding="utf-8")
    (tmp_path / "pools" / "shop.yaml").write_text(POOL, encoding="utf-8")
    assert "NodePool shop" not in run("-f", str(tmp_path)).stdout
    assert run("-R", "-f", str(tmp_path)).stdout.startswith(
        'NodePool "shop" uses RotationPolicy "all", with the strategy MoveFirst.\n'
    )


@pytest.mark.parametrize("start", ["2026-11-01T00:00:00Z", "0001-01-01T00:00:00+05:00"])
@pytest.mark.parametrize("end", ["9999-12-31T23:59:59Z", "9999-12-31T23:59:59-08:00"])
def test_an_exclusion_may_last_for_ever(start: str, end: str) -> None:
    found = checked(f"{POLICY}  exclusions: [{{start: '{start}', end: '{end}'}}]", POOL)
    assert [row["code"] for row in found["findings"]] == [
        "ExclusionShortensLead",
        "ExclusionOutlastsNodes",
    ]
    assert "an exclusion (spec.exclusions) until 9999-12-31T23:59:59Z" in found["notes"][0]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (f"```yaml{POLICY}```", "Line 1 is a Markdown code fence"),
        (POLICY.replace("  node", "\tnode"), "Line 6 contains a tab"),
        (POLICY.replace(": ", ":\u00a0", 1), "Line 2 contains a no-break space"),
    ],
)
def test_what_came_with_pasting_is_named(text: str, says: str) -> None:
    result = run("-", text=text)
    assert result.exit_code == 2
    assert says in result.stderr


def test_a_folder_of_folders_says_how_to_enter_them(tmp_path: Path) -> None:
    (tmp_path / "inner").mkdir()
    assert "Add -R to read its subfolders" in run(str(tmp_path)).stderr


@pytest.mark.parametrize(
    ("more", "code", "words"),
    [
        ("requirements: [{key: a, operator: in, values: [x]}]", "NodePoolInvalid", "Write In"),
        ("requirements: [{key: a, operator: In, values: [“x”]}]", "NodePoolInvalid", "values[0]"),
        ("nodeClassRef: {name: a, taints: []}", "UnknownField", "nodeClassRef.taints"),
        (
            "requirements: [{key: topology.k8s.aws/zone-id, operator: Exists, minValues: 2}]",
            "MinValuesConflict",
            "zone-id (minValues: 2)",
        ),
    ],
)
def test_a_slip_deep_in_the_template_is_named(more: str, code: str, words: str) -> None:
    same_zone = POLICY + "  strategy: Surge\n"
    (row,) = checked(same_zone, POOL.replace("1h}", f"1h, {more}}}"))["findings"]
    assert row["code"] == code
    assert words in row["message"]


def test_a_pool_is_not_called_unselected_beside_a_selector_that_cannot_be_read() -> None:
    slip = POLICY.replace("nodePoolSelector: {}", "nodePoolSelector: {matchLabels: {rotate: true}}")
    assert checked(slip, POOL)["notes"] == [
        "NodePool shop is not rotated, because no policy with a valid selector selects it."
    ]


def test_a_selector_whose_value_is_missing_selects_every_pool_and_says_so() -> None:
    (note,) = checked(POLICY.replace("{}", "{matchLabels: {team: }}"), POOL)["notes"]
    assert "'team' in nodePoolSelector.matchLabels has no value" in note
