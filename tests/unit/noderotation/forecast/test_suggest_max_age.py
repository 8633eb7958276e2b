"""How ``suggest`` chooses ``maxAge``, the reserve after it, and the settings of ``spec.drift``."""

from typing import Any

import pytest

from tests.support.forecast.dumps import NO_DRIFT, policy, pool
from tests.support.forecast.suggestions import suggested
from tests.support.rotation.max_age import auto_mode


def spec_of(result: Any) -> Any:
    (only,) = result["policies"]
    return only["spec"]


def lifetimes(result: Any) -> list[str]:
    patches = (each["patch"]["spec"] for each in result["nodePoolChanges"] if each["driftsNodes"])
    return [each["template"]["spec"]["expireAfter"] for each in patches]


def test_a_longer_expire_after_is_the_last_step_and_comes_with_the_other_way() -> None:
    result = suggested(pool(life="720h"))
    assert (spec_of(result)["maxAge"], lifetimes(result)) == ("720h", ["1392h"])
    last = result["steps"][-1]
    assert not last["required"]
    assert "drifts all nodes once" in last["message"]
    assert last["message"].endswith("To keep expireAfter, run this again with --max-age 552h")
    assert any(note.endswith("raise maxAge to 726h.") for note in result["notes"])


@pytest.mark.parametrize(
    ("life", "limit", "expected"),
    [("720h", "552h", []), ("720h", "600h", ["1272h"]), ("Never", "720h", [])],
)
def test_the_flag_sets_the_limit(life: str, limit: str, expected: list[str]) -> None:
    result = suggested(pool(life=life), flags=f"--max-age {limit}")
    assert (spec_of(result)["maxAge"], lifetimes(result)) == (limit, expected)


@pytest.mark.parametrize(
    ("days", "drift", "lower"),
    [
        ("Mon-Fri", {"soak": "20h", "deadline": "120h", "repairOutsideWindows": True}, "552h"),
        ("Wed,Sat", {"deadline": "120h", "repairOutsideWindows": True}, "552h"),
        ("Sat", {"deadline": "120h", "repairOutsideWindows": True}, "384h"),
    ],
)
def test_rare_windows_get_no_soak_and_a_hard_limit_leaves_two_windows(
    days: str, drift: dict[str, str], lower: str
) -> None:
    result = suggested(pool(life="720h"), flags=f"--days {days}")
    assert (spec_of(result)["drift"], lifetimes(result)) == (drift, ["1392h"])
    assert result["steps"][-1]["message"].endswith(f"--max-age {lower}")


def test_under_the_cap_of_auto_mode_only_a_lower_max_age_is_offered() -> None:
    result = suggested(auto_mode("480h"))
    assert ("maxAge" in spec_of(result), lifetimes(result)) == (False, [])
    assert any(note.endswith("--max-age 312h.") for note in result["notes"])
    lowered = suggested(auto_mode("480h"), flags="--max-age 312h")
    assert (spec_of(lowered)["maxAge"], lifetimes(lowered)) == ("312h", [])


@pytest.mark.parametrize(("grace", "expected"), [("0s", ["504h"]), (None, [])])
def test_the_default_grace_period_of_auto_mode_counts_towards_its_cap(
    grace: str | None, expected: list[str]
) -> None:
    nodepool = auto_mode("336h")
    template = nodepool["spec"]["template"]["spec"]
    del template["terminationGracePeriod"]
    if grace:
        template["terminationGracePeriod"] = grace
    assert lifetimes(suggested(nodepool)) == expected


def test_an_existing_policy_gets_max_age_only_on_request() -> None:
    objects = (pool(disruption=NO_DRIFT), policy(rotateDrifted=True))
    assert "maxAge" not in spec_of(suggested(*objects))
    assert spec_of(suggested(*objects, flags="--max-age 168h"))["maxAge"] == "168h"


def test_a_fixed_threshold_never_gets_max_age() -> None:
    result = suggested(pool(), policy(ageThreshold="200h"), flags="--max-age 168h")
    assert "maxAge" not in spec_of(result)
    assert any("--max-age is not applied" in note for note in result["notes"])
