"""Which time zones are known; whatever the name is, no file outside the zone data is touched."""

import pytest

from hooks.rotation.policy.zones import fixed_offset_hint, is_known_zone, load_zone


@pytest.mark.parametrize(
    "name", ["UTC", "Asia/Tokyo", "Europe/Berlin", "America/Argentina/Buenos_Aires", "Etc/GMT+12"]
)
def test_known(name: str) -> None:
    assert is_known_zone(name)
    assert load_zone(name).key == name


@pytest.mark.parametrize(
    "name",
    [
        "",
        ".",
        "Europe",
        "Europe/",
        "Europe/Berln",
        "europe/berlin",
        " UTC",
        "UTC\n",
        "UTC\x00",
        "Local",
        "localtime",
        "posixrules",
        "posix/UTC",
        "Factory",
        "zone.tab",
        "tzdata.zi",
        "__init__.py",
        "../zones",
        "../../etc/passwd",
        "/etc/localtime",
        "Europe/../UTC",
        "x" * 10_000,
    ],
)
def test_unknown(name: str) -> None:
    assert not is_known_zone(name)
    with pytest.raises(LookupError, match="unknown time zone"):
        load_zone(name)


@pytest.mark.parametrize(
    ("name", "told"),
    [
        (
            "EST",
            "EST never switches to daylight saving time. To follow local time, use a zone such as ",
        ),
        (
            "Etc/GMT+12",
            "Etc/GMT+12 means UTC-12 all year. To follow local time, use a zone such as ",
        ),
        ("Etc/GMT-9", "Etc/GMT-9 means UTC+9 all year. To follow local time, use a zone such as "),
        ("Etc/GMT", ""),
        ("UTC", ""),
        ("Europe/Berlin", ""),
    ],
)
def test_zones_that_only_sound_like_summer_time(name: str, told: str) -> None:
    said = fixed_offset_hint(name)
    assert said.startswith(told)
    assert bool(said) is bool(told)
