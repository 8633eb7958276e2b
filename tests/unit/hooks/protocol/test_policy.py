from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.codes import ObjectCode, fatal
from hooks.rotation.model.holds import HoldQuery
from hooks.rotation.model.images import PrePull
from hooks.rotation.model.policy import (
    Exclusion,
    InvalidPolicy,
    Jobs,
    OnLastChance,
    Policy,
    Safety,
    Window,
)
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.policy.findings import policy_findings
from tests.support.protocol.policies import NOW, Case, good, refused, wrong

Json = dict[str, Any]
WINDOW = {"timezone": "Asia/Tokyo", "days": ["Wed", "Sat"], "start": "02:00", "end": "06:00"}
READ = Window("Asia/Tokyo", frozenset({2, 5}), 120, 360)


def policy(**spec: object) -> Json:
    return {
        "metadata": {"name": "api", "uid": "u", "generation": 3},
        "spec": {"nodePoolSelector": {}, "maintenanceWindows": [WINDOW]} | spec,
    }


def test_the_two_required_fields_are_enough() -> None:
    assert parse_policy(good()["minimal"]) == Policy(
        name="minimal",
        selector=Selector(),
        windows=(READ,),
        uid="",
        generation=0,
        age_threshold=None,
        chances=2,
        exclusions=(),
        suspend=False,
        dry_run=False,
        ready_timeout=timedelta(minutes=15),
        cooldown_after=timedelta(minutes=10),
        failure_pause=None,
        drain_estimate=None,
        provisioning_estimate=None,
        retry_backoff=timedelta(minutes=30),
        move_first=True,
        successor_pools=Selector(),
        prefers_own_pool=True,
        required=("kubernetes.io/arch",),
        rotate_drifted=True,
        drift_deadline=timedelta(hours=120),
        repairs_outside_windows=True,
        manage_budgets=True,
        rotate_ahead=True,
        by_calendar=True,
        drift_soak=None,
        parallelism_percent=10,
        unavailable_percent=10,
        preferred=(),
        fallback=False,
        safety=Safety(
            on_last_chance=OnLastChance.AUTO,
            recovery_timeout=timedelta(minutes=15),
            canary_soak=timedelta(minutes=5),
            failure_threshold=1,
            managed_budgets=None,
            detaches=True,
        ),
    )


@pytest.mark.parametrize("name", ["empty-parts", "nulls"])
def test_what_says_nothing_changes_nothing(name: str) -> None:
    read = parse_policy(good()[name])
    plain = parse_policy(good()["minimal"])
    assert isinstance(read, Policy)
    assert isinstance(plain, Policy)
    assert read == parse_policy({**good()["minimal"], "metadata": {"name": name}})


def test_a_policy_that_only_surges_has_no_other_feature() -> None:
    read = parse_policy(good()["sample"])
    assert read == Policy(
        name="sample",
        selector=Selector(match_labels=(("workload", "api"),)),
        windows=(READ,),
        prefers_own_pool=True,
        # These two have no effect without rotateDrifted.
        drift_deadline=timedelta(hours=120),
        repairs_outside_windows=True,
    )


@pytest.mark.parametrize(
    ("days", "drift", "soak", "deadline"),
    [
        (["Mon", "Tue", "Wed", "Thu", "Fri"], {}, 20, 120),
        (["Mon", "Wed", "Sat"], {}, 20, 120),
        (["Wed", "Sat"], {}, None, 120),
        (["Sat"], {}, None, 120),
        (["Sat"], {"soak": "48h"}, 48, 148),
        (["Mon", "Wed", "Sat"], {"soak": "0s"}, None, 120),
        (["Mon", "Wed", "Sat"], {"deadline": "12h"}, None, 12),
        (["Mon", "Wed", "Sat"], {"soak": "200h", "deadline": "Never"}, 200, None),
    ],
)
def test_the_soak_and_the_deadline_follow_the_windows_and_each_other(
    days: list[str], drift: dict[str, str], soak: int | None, deadline: int | None
) -> None:
    spec = {"nodePoolSelector": {}, "maintenanceWindows": [WINDOW | {"days": days}], "drift": drift}
    read = parse_policy({"metadata": {"name": "api"}, "spec": spec})
    assert isinstance(read, Policy)
    expected = [hours and timedelta(hours=hours) for hours in (soak, deadline)]
    assert [read.drift_soak, read.drift_deadline] == expected


@pytest.mark.parametrize(
    ("surge", "lanes"),
    [({}, 4), ({"maxUnavailable": 1}, 1), ({"maxUnavailable": 1, "parallelism": 2}, 2)],
)
def test_max_unavailable_of_one_means_one_node_by_default(
    surge: dict[str, int], lanes: int
) -> None:
    spec = {"nodePoolSelector": {}, "maintenanceWindows": [WINDOW], "surge": surge}
    read = parse_policy({"metadata": {"name": "api"}, "spec": spec})
    assert isinstance(read, Policy)
    assert read.for_nodes(40).parallelism == lanes


def test_every_field_is_read() -> None:
    assert parse_policy(good()["everything"]) == Policy(
        name="everything",
        move_first=True,
        successor_pools=Selector((("workload", "api"),)),
        selector=Selector(
            match_labels=(("team.example.com/name", ""), ("workload", "api")),
            match_expressions=(
                Requirement("tier", "In", ("gold", "silver")),
                Requirement("karpenter.sh/capacity-type", "NotIn", ("spot",)),
                Requirement("rotates", "Exists"),
                Requirement("example.com/legacy", "DoesNotExist"),
            ),
        ),
        windows=(
            Window("Europe/Berlin", frozenset({0, 1, 2, 3, 4}), 22 * 60, 4 * 60),
            Window("UTC", frozenset({6}), 0, 24 * 60),
            Window("America/Argentina/Buenos_Aires", frozenset({5}), 20 * 60 + 30, 24 * 60),
        ),
        age_threshold=timedelta(hours=240, minutes=30),
        chances=3,
        exclusions=(
            Exclusion(
                datetime(2026, 12, 24, tzinfo=UTC),
                datetime(2027, 1, 1, 23, tzinfo=UTC),
                "change freeze at the end of the year",
            ),
            Exclusion(
                datetime(2027, 3, 1, 8, 0, 0, 500_000, tzinfo=UTC),
                datetime(2027, 3, 1, 9, tzinfo=UTC),
            ),
        ),
        drift_soak=timedelta(hours=20),
        drift_deadline=timedelta(hours=168),
        rotate_drifted=True,
        repairs_outside_windows=True,
        manage_budgets=True,
        rotate_ahead=True,
        suspend=True,
        dry_run=True,
        ready_timeout=timedelta(minutes=90),
        cooldown_after=timedelta(0),
        failure_pause=timedelta(0),
        drain_estimate=timedelta(seconds=90),
        provisioning_estimate=timedelta(seconds=90),
        retry_backoff=timedelta(milliseconds=500),
        required=(),
        preferred=("topology.kubernetes.io/zone", "example.com/disk"),
        fallback=True,
        deregistration_delay=timedelta(minutes=3),
        pre_pull=PrePull(timedelta(minutes=7), required=True, secrets=("registry.example.com",)),
        jobs=Jobs(timedelta(hours=2), Selector((("spark-role", "executor"),)), 25),
        safety=Safety(
            on_last_chance=OnLastChance.EXPIRE,
            recovery_timeout=timedelta(minutes=45),
            canary_soak=timedelta(0),
            failure_threshold=100,
            detaches=True,
            hold_while=(HoldQuery("zone-down", 'up{job="kubelet"} == 0'),),
            managed_budgets=Selector(
                match_labels=(("app.kubernetes.io/managed-by", "strimzi"),),
                match_expressions=(Requirement("example.com/strict", "DoesNotExist"),),
            ),
        ),
    )


@pytest.mark.parametrize("name", good())
def test_a_good_policy_is_read(name: str) -> None:
    assert isinstance(parse_policy(good()[name]), Policy)


@pytest.mark.parametrize("case", [*refused("bad"), *refused("invalid")], ids=lambda case: case.name)
def test_a_bad_policy_is_broken_at_the_field(case: Case) -> None:
    found = wrong(case.value)
    assert list(found) == [case.field]
    assert found[case.field]


_ONE_OR_PERCENTAGE = (
    'must be 1, without quotes, or a percentage from "1%" to "100%"'
    " (a number of nodes belongs in surge.parallelism)"
)


@pytest.mark.parametrize("field", ["parallelism", "maxUnavailable"])
@pytest.mark.parametrize("value", ["0%", "101%", "2.5%", "10", "10 %", "-1%", 0, 51, 0.1])
def test_a_bad_share_is_refused_with_its_value(field: str, value: object) -> None:
    (message,) = wrong(policy(surge={field: value})).values()
    assert message.endswith(f"but is {value!r}.")
    assert '"1%" to "100%"' in message


@pytest.mark.parametrize(
    ("value", "nodes", "lanes"),
    [
        ("10%", 0, 1),
        ("10%", 19, 1),
        ("10%", 209, 20),
        ("10%", 900, 50),
        ("100%", 7, 7),
        (3, 900, 3),
    ],
)
def test_a_percentage_of_the_nodes_is_rounded_down(value: object, nodes: int, lanes: int) -> None:
    parsed = parse_policy(policy(surge={"parallelism": value}))
    assert isinstance(parsed, Policy)
    assert parsed.for_nodes(nodes).parallelism == lanes


def test_all_problems_are_collected() -> None:
    value = policy(
        maintenanceWindows=[
            WINDOW,
            WINDOW | {"timezone": "Europe/Berln", "start": "2:00"},
            WINDOW | {"days": ["Mon", "Monday"], "ends": "06:00"},
        ],
        minRotationChances=0,
        surge={"readyTimeout": "0s", "retryBackoff": "soon", "maxUnavailable": 2},
        prePull={"enabled": True, "failurePolicy": "fail"},
        suspend="yes",
        exclusions=[{"start": "2026-12-24T00:00:00Z"}],
    )
    assert wrong(value) == {
        "spec.maintenanceWindows[1].timezone": (
            "must be an IANA time zone name such as Europe/Berlin, but is 'Europe/Berln'. "
            "Write Europe/Berlin."
        ),
        "spec.maintenanceWindows[1].start": (
            """must be a quoted HH:MM time from "00:00" to "23:59", but is '2:00'."""
        ),
        "spec.maintenanceWindows[2].days[1]": (
            "must be 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat' or 'Sun', but is 'Monday'. Write Mon."
        ),
        "spec.maintenanceWindows[2].ends": "is not a known field. Write end instead.",
        "spec.minRotationChances": (
            "minRotationChances is 0, but each node needs at least one maintenance window. "
            "Set minRotationChances to 1 or more (2 is recommended)."
        ),
        "spec.surge.readyTimeout": "must be a duration greater than zero, such as 15m, but is '0s'.",
        "spec.surge.retryBackoff": "must be a duration such as 15m or 1h30m, but is 'soon'.",
        "spec.surge.maxUnavailable": f"{_ONE_OR_PERCENTAGE}, but is 2.",
        "spec.prePull.failurePolicy": "must be 'Ignore' or 'Fail', but is 'fail'. Write Fail.",
        "spec.suspend": "must be true or false, but is 'yes'. Write the value without quotes.",
        "spec.exclusions[0].end": "is required, but is missing.",
    }


@pytest.mark.parametrize(
    ("field", "value", "message"),
    [
        ("workloadChecks", "warn", "must be 'Enforce' or 'Warn', but is 'warn'. Write Warn."),
        ("workloadChecks", False, "must be 'Enforce' or 'Warn', but is false."),
        ("onLastChance", "Wait", "must be 'Auto', 'Rotate' or 'Expire', but is 'Wait'."),
        (
            "recoveryTimeout",
            "0s",
            "must be a duration greater than zero, such as 15m, but is '0s'.",
        ),
        (
            "recoveryTimeout",
            "1d",
            "must be a duration such as 15m or 1h30m, but is '1d'. Write 24h.",
        ),
        ("canarySoak", "-1m", "must be 0s or longer, but is '-1m'."),
        ("failureThreshold", 0, "must be at least 1, but is 0."),
        ("failureThreshold", 101, "must be at most 100, but is 101."),
        (
            "failureThreshold",
            "2",
            "must be a whole number, but is '2'. Write the value without quotes.",
        ),
        ("canarySoakTime", "5m", "is not a known field. Write canarySoak instead."),
    ],
)
def test_an_invalid_safety_field_is_refused_with_its_value_and_what_to_write(
    field: str, value: object, message: str
) -> None:
    assert wrong(policy(safety={field: value})) == {f"spec.safety.{field}": message}


def test_a_safety_field_in_another_section_is_pointed_to_its_place() -> None:
    assert wrong(policy(surge={"canarySoak": "5m"})) == {
        "spec.surge.canarySoak": "is in the wrong place. Move the field to spec.safety.canarySoak."
    }


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        (
            {"nodePoolSelector": {"matchLabels": {"a b": "c"}}},
            "has the invalid key 'a b'. Use a label key such as example.com/team.",
        ),
        (
            {"nodePoolSelector": "all"},
            (
                "must be an object with fields, but is 'all'. For example, write"
                " `nodePoolSelector: {matchLabels: {team: shop}}`."
            ),
        ),
        (
            {"nodePoolSelector": {"matchExpressions": [{"key": "a", "operator": "In"}]}},
            "must list at least one value, because the operator is In.",
        ),
        (
            {
                "nodePoolSelector": {
                    "matchExpressions": [{"key": "a", "operator": "Exists", "values": ["b"]}]
                }
            },
            "must be empty or omitted, because the operator is Exists.",
        ),
        ({"maintenanceWindows": [WINDOW] * 65}, "must have at most 64 entries, but has 65."),
        (
            {"exclusions": [{"start": "2027-01-02T00:00:00Z", "end": "2027-01-01T00:00:00Z"}]},
            "must be later than start (2027-01-02T00:00:00Z), but is '2027-01-01T00:00:00Z'.",
        ),
        (
            {
                "exclusions": [
                    {
                        "start": "2027-01-01T00:00:00Z",
                        "end": "2027-01-02T00:00:00Z",
                        "reason": "x" * 257,
                    }
                ]
            },
            "must be at most 256 characters long, but has 257 characters.",
        ),
    ],
)
def test_an_error_shows_what_was_found(spec: Json, message: str) -> None:
    assert list(wrong(policy(**spec)).values()) == [message]


def test_an_empty_selector_of_managed_budgets_differs_from_none() -> None:
    read = parse_policy(policy(safety={"operatorManagedBudgets": {}}))
    assert isinstance(read, Policy)
    assert read.safety.managed_budgets == Selector()


def test_one_is_no_truth_and_nothing_is_no_number() -> None:
    value = policy(surge={"maxUnavailable": True}, prePull={"enabled": 0}, suspend=0)
    assert wrong(value) == {
        "spec.suspend": "must be true or false, but is 0.",
        "spec.surge.maxUnavailable": f"{_ONE_OR_PERCENTAGE}, but is true.",
        "spec.prePull.enabled": "must be true or false, but is 0.",
    }


def test_a_label_that_is_null_is_dropped() -> None:
    value = parse_policy(policy(nodePoolSelector={"matchLabels": {"a": None, "b": "c"}}))
    assert isinstance(value, Policy)
    assert value.selector == Selector(match_labels=(("b", "c"),))


@pytest.mark.parametrize(
    ("start", "end", "read"),
    [
        ("00:00", "24:00", (0, 1440)),
        ("22:00", "00:00", (1320, 1440)),
        ("22:00", "04:00", (1320, 240)),
        ("23:59", "24:00", (1439, 1440)),
        ("00:01", "00:00", (1, 1440)),
    ],
)
def test_the_clock_of_a_window(start: str, end: str, read: tuple[int, int]) -> None:
    value = parse_policy(policy(maintenanceWindows=[WINDOW | {"start": start, "end": end}]))
    assert isinstance(value, Policy)
    (window,) = value.windows
    assert (window.start, window.end) == read


@pytest.mark.parametrize(
    ("start", "end"),
    [("00:00", "00:00"), ("02:00", "02:00")],
)
def test_a_window_that_ends_where_it_starts_is_refused(start: str, end: str) -> None:
    value = policy(maintenanceWindows=[WINDOW | {"start": start, "end": end}])
    assert wrong(value) == {
        "spec.maintenanceWindows[0].end": (
            f"must differ from start, but both are {end!r}."
            ' For a whole day, set start to "00:00" and end to "24:00".'
        )
    }


@pytest.mark.parametrize(
    ("selector", "read"),
    [
        ({"matchLabels": {"a": "b"}}, Selector(match_labels=(("a", "b"),))),
        ({}, Selector()),
        (None, None),
        ("all", None),
        ({"matchLabelz": {"a": "b"}}, None),
        ({"matchLabels": {"a": 1}}, None),
    ],
)
def test_a_broken_policy_keeps_the_selector_that_can_be_read(
    selector: object, read: Selector | None
) -> None:
    value = parse_policy(policy(nodePoolSelector=selector, minRotationChances=0, suspend="x"))
    assert isinstance(value, InvalidPolicy)
    assert (value.name, value.uid, value.generation) == ("api", "u", 3)
    assert value.selector == read
    assert "spec.minRotationChances" in {finding.field for finding in value.problems}


@pytest.mark.parametrize("spec", [None, [], "x", 7, True])
def test_a_spec_that_is_none_has_no_selector(spec: object) -> None:
    value = parse_policy({"metadata": {"name": "api"}, "spec": spec})
    assert isinstance(value, InvalidPolicy)
    assert [finding.field for finding in value.problems] == ["spec"]
    assert value.selector is None


@pytest.mark.parametrize(
    ("metadata", "name"), [(None, ""), ("api", ""), ({}, ""), ({"name": 7}, ""), ({"name": ""}, "")]
)
def test_a_policy_has_a_name(metadata: object, name: str) -> None:
    value = parse_policy(policy() | {"metadata": metadata})
    nameless = fatal(
        ObjectCode.POLICY_INVALID, "metadata.name is required, but is missing.", "metadata.name"
    )
    assert value == InvalidPolicy(name, (nameless,), Selector())


def test_a_misspelt_field_beside_the_spec_is_found_with_the_rest() -> None:
    value = policy(suspend=1) | {"Spec": {}, "status": {"observedGeneration": 1}}
    assert wrong(value) == {
        "Spec": "is not a known field. Write spec instead.",
        "spec.suspend": "must be true or false, but is 1.",
    }


def test_identity_comes_from_the_metadata() -> None:
    value = parse_policy(policy())
    assert isinstance(value, Policy)
    assert (value.name, value.uid, value.generation) == ("api", "u", 3)


def test_odd_metadata_of_a_file_is_no_problem() -> None:
    value = parse_policy(policy() | {"metadata": {"name": "api", "uid": 1, "generation": "x"}})
    assert isinstance(value, Policy)
    assert (value.uid, value.generation) == ("", 0)


@pytest.mark.parametrize(
    ("figure", "code", "field"),
    [
        ({"maintenanceWindows": []}, "NoWindows", "spec.maintenanceWindows"),
        (
            {"maintenanceWindows": [WINDOW, WINDOW | {"days": []}]},
            "NoWindows",
            "spec.maintenanceWindows[1].days",
        ),
        ({"minRotationChances": -3}, "KBelowOne", "spec.minRotationChances"),
        ({"ageThreshold": "-1h"}, "OverrideNonPositive", "spec.ageThreshold"),
    ],
)
def test_what_is_fatal_but_can_be_read_is_read(figure: Json, code: str, field: str) -> None:
    """So it blocks starts alone, and is told beside what can't be read."""
    value = policy(**figure)
    read = parse_policy(value)
    assert isinstance(read, Policy)
    (finding,) = policy_findings(read, NOW)
    assert (finding.severity, finding.code, finding.field) == ("fatal", code, field)
    value["spec"]["suspend"] = "yes"
    broken = parse_policy(value)
    assert isinstance(broken, InvalidPolicy)
    assert [problem.code for problem in broken.problems] == ["PolicyInvalid", code]
    assert broken.problems[1] == finding


def test_two_queries_cannot_have_the_same_name() -> None:
    window = {"timezone": "UTC", "days": ["Sat"], "start": "01:00", "end": "05:00"}
    holds = [{"name": "down", "query": query} for query in ("up == 0", "absent(up)")]
    spec = {"nodePoolSelector": {}, "maintenanceWindows": [window], "safety": {"holdWhile": holds}}
    parsed = parse_policy({"metadata": {"name": "api"}, "spec": spec})
    assert isinstance(parsed, InvalidPolicy)
    assert "has the name 'down' twice" in parsed.problems[0].message


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "values"),
    [
        ("max-age-beside-fixed-threshold", ("720h", "240h")),
        ("drift-deadline-equals-soak", ("24h", "1440m")),
    ],
)
def test_fields_that_contradict_each_other_are_refused_with_both_values(
    name: str, values: tuple[str, str]
) -> None:
    (case,) = (each for each in refused("bad") if each.name == name)
    policy = parse_policy(case.value)
    assert isinstance(policy, InvalidPolicy)
    (problem,) = policy.problems
    assert all(value in problem.message for value in values)
