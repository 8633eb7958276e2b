"""What people write instead of what they mean, and what they are told to write."""

import pytest

from hooks.protocol.manifests import suggestions


@pytest.mark.parametrize(("found", "told"), [("14d", "336h"), ("1d12h", "36h"), (0, "0s")])
def test_durations(found: object, told: str) -> None:
    assert suggestions.duration_hint(found) == f"write {told}"


@pytest.mark.parametrize("found", ["", "soon", "P1M", "-1h", "1h x", 336, None, 1.5, {}])
def test_no_duration(found: object) -> None:
    assert suggestions.duration_hint(found) == ""


@pytest.mark.parametrize(
    ("found", "told"),
    [
        ("Europe/Berln", "write Europe/Berlin"),
        ("europe/berlin", "write Europe/Berlin"),
        ("Berlin", "write Europe/Berlin"),
        ("New York", "write America/New_York"),
        ("America/New York", "write America/New_York"),
        ("\u201cAsia/Tokyo\u201d", "write Asia/Tokyo"),
        ("Europe/Munich", ""),
        ("GMT +2", ""),
        ("UTC+2", ""),
        ("Mars/Base", ""),
        (5, ""),
    ],
)
def test_zones(found: object, told: str) -> None:
    assert suggestions.time_zone_hint(found) == told


@pytest.mark.parametrize(
    ("found", "told"),
    [
        ("expireafter", "write expireAfter"),
        ("expire-after", "write expireAfter"),
        ("expiresAfter", "write expireAfter"),
        ("expiry", ""),
    ],
)
def test_fields(found: str, told: str) -> None:
    assert suggestions.choice_hint(found, ("expireAfter", "taints")) == told


@pytest.mark.parametrize(
    ("found", "told"),
    [
        ("\u201cx\u201d", "'\u201cx\u201d'"),
        ("x" * 100, "'" + "x" * 64 + "'"),
        (None, "null"),
        (True, "true"),
        (False, "false"),
        (336, "336"),
        (0.5, "0.5"),
        (10**400, "a huge number"),
        ([1], "a list"),
        ({}, "an object"),
    ],
)
def test_what_was_found_is_shown(found: object, told: str) -> None:
    assert suggestions.format_value(found) == told


@pytest.mark.parametrize(
    ("found", "told"),
    [
        (
            "{{ .Values.tz }}",
            "render the template first, for example with helm template or envsubst",
        ),
        ("${TZ}", "render the template first, for example with helm template or envsubst"),
        ("\u201cx\u201d", "use straight quotes instead of curly quotes"),
        ("x", ""),
        (1, ""),
    ],
)
def test_what_is_wrong_with_any_text(found: object, told: str) -> None:
    assert suggestions.general_hint(found) == told


def test_a_value_where_several_may_stand() -> None:
    assert suggestions.list_hint("Wed") == "write [Wed]"
    assert suggestions.list_hint(3) == ""


@pytest.mark.parametrize(
    ("found", "days"),
    [
        ("Tue-Thu", "Tue, Wed, Thu"),
        ("Friday - Monday", "Fri, Sat, Sun, Mon"),
        ("Monday", "Mon"),
        ("weekends", "Sat, Sun"),
    ],
)
def test_no_day_of_several_is_lost(found: str, days: str) -> None:
    week = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
    assert suggestions.choice_hint(found, week) == f"write {days}"


@pytest.mark.parametrize("found", ["Wed/Sat", "Wed and Sat", "Mon..Tue"])
def test_one_day_is_never_suggested_for_several(found: str) -> None:
    assert suggestions.choice_hint(found, ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")) == ""
