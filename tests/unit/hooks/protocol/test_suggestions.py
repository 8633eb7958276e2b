"""What people write instead of what they mean, and what they are told to write."""

import pytest

from hooks.protocol.manifests import suggestions


@pytest.mark.parametrize(
    ("found", "told"),
    [
        ("2:00", "02:00"),
        ("7:5", "07:05"),
        ("2", "02:00"),
        (2, "02:00"),
        ("0200", "02:00"),
        ("02:00:00", "02:00"),
        ("2am", "02:00"),
        ("12 am", "00:00"),
        ("10:30 p.m.", "22:30"),
        ("2.30", "02:30"),
        ("14 Uhr", "14:00"),
        ("\u201c02:00\u201d", "02:00"),
        ("\uff10\uff12:00 ", "02:00"),
    ],
)
def test_times_of_day(found: object, told: str) -> None:
    assert suggestions.time_of_day_hint(found) == f'write "{told}"'


@pytest.mark.parametrize("found", ["", "25:00", "2:61", "noon", None, True, [2], 2.5])
def test_no_time_of_day(found: object) -> None:
    assert suggestions.time_of_day_hint(found) == ""


@pytest.mark.parametrize(
    ("found", "told"),
    [
        ("14d", "336h"),
        ("2w", "336h"),
        ("15 minutes", "15m"),
        ("1 hour and 30 min", "1h30m"),
        ("1h, 30m", "1h30m"),
        ("1.5 hours", "1h30m"),
        ("336H", "336h"),
        ("P14D", "336h"),
        ("PT15M", "15m"),
        ("P1DT12H", "36h"),
        ("\u2018720h\u2019", "720h"),
    ],
)
def test_durations(found: object, told: str) -> None:
    assert suggestions.duration_hint(found) == f"write {told}"


@pytest.mark.parametrize("found", [336, "336", " 336 "])
def test_a_number_lacks_its_unit(found: object) -> None:
    assert suggestions.duration_hint(found) == "add a unit, for example 336h, 336m or 336s"


def test_a_word_instead_of_a_duration() -> None:
    assert suggestions.duration_or_keyword_hint("never", "Never") == "write Never"
    assert suggestions.age_threshold_hint("Auto") == "write auto"
    assert suggestions.age_threshold_hint("10d") == "write 240h"


@pytest.mark.parametrize(
    "found", ["", "soon", "P1M", "-1h", "1h x", "1 moon", "0d", 0, None, 1.5, {}]
)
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
        ("PST", "use a name instead of the abbreviation, probably America/Los_Angeles"),
        ("jst", "use a name instead of the abbreviation, probably Asia/Tokyo"),
        ("+09:00", "use a named time zone, because a fixed offset ignores daylight saving time"),
        ("UTC+2", "use a named time zone, because a fixed offset ignores daylight saving time"),
        ("Mars/Base", ""),
        (5, ""),
    ],
)
def test_zones(found: object, told: str) -> None:
    assert suggestions.time_zone_hint(found) == told


@pytest.mark.parametrize(
    ("found", "told"),
    [
        ("2026-12-24", "write 2026-12-24T00:00:00Z"),
        ("2026-12-24 08:00", "write 2026-12-24T08:00:00Z"),
        ("2026-12-24T08:00:30", "write 2026-12-24T08:00:30Z"),
        ("2026-12-24T08:00+0100", "write 2026-12-24T08:00:00+01:00"),
        ("24.12.2026", ""),
        (20261224, ""),
    ],
)
def test_instants(found: object, told: str) -> None:
    assert suggestions.timestamp_hint(found) == told


@pytest.mark.parametrize(
    ("found", "told"),
    [
        ("yes", "write true without quotes"),
        ("Off", "write false without quotes"),
        (1, "write true"),
        ("maybe", ""),
    ],
)
def test_truths(found: object, told: str) -> None:
    assert suggestions.boolean_hint(found) == told


def test_whole_numbers() -> None:
    assert suggestions.integer_hint("2") == "write 2 without quotes"
    assert suggestions.integer_hint("two") == ""


@pytest.mark.parametrize(
    ("found", "told"),
    [("Monday", "write Mon"), ("sat", "write Sat"), ("Thr", "write Thu"), ("x", ""), (1, "")],
)
def test_words(found: object, told: str) -> None:
    assert suggestions.choice_hint(found, ("Mon", "Thu", "Sat")) == told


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
    assert suggestions.field_name_hint(found, ("expireAfter", "taints")) == told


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
        ("Friday to Monday", "Fri, Sat, Sun, Mon"),
        ("Mon..Tue, Sat", "Mon, Tue, Sat"),
        ("Wed/Sat", "Wed, Sat"),
        ("Wed and Sat", "Wed, Sat"),
        ("weekends", "Sat, Sun"),
    ],
)
def test_no_day_of_several_is_lost(found: str, days: str) -> None:
    week = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
    assert suggestions.choice_hint(found, week) == f"write {days}"


def test_another_city_is_no_misspelling() -> None:
    assert suggestions.time_zone_hint("Europe/Munich").startswith(
        "use the time zone that contains this place"
    )
