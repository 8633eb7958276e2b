"""`status` and `doctor` name each protection that is off."""

import pytest

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from noderotation.forecast.protections import protections_off
from tests.support.forecast.dumps import Object, minimal

WEEKLY = [{"timezone": "UTC", "days": ["Sun"], "start": "02:00", "end": "06:00"}]


@pytest.mark.parametrize(
    ("spec", "settings"),
    [
        ({}, []),
        ({"maintenanceWindows": WEEKLY}, []),
        ({"strategy": "MoveFirst", "rotateDrifted": True, "drift": {"soak": "2h"}}, []),
        ({"strategy": "Surge", "safety": {"detachPods": False}}, ["strategy: Surge"]),
        ({"strategy": "Recreate"}, ["strategy: Recreate"]),
        ({"safety": {"detachPods": False}}, ["safety.detachPods: false"]),
        ({"rotateDrifted": False, "drift": {"soak": "0s"}}, ["rotateDrifted: false"]),
        ({"manageBudgets": False}, ["manageBudgets: false"]),
        ({"rotateAhead": False}, ["rotateAhead: false"]),
        ({"jobs": {"enabled": False}}, ["jobs.enabled: false"]),
        ({"drift": {"soak": "0s"}}, ["no drift.soak"]),
        ({"drift": {"deadline": "Never"}}, ["drift.deadline: Never"]),
        ({"drift": {"repairOutsideWindows": False}}, ["drift.repairOutsideWindows: false"]),
    ],
)
def test_only_what_the_user_has_turned_off_is_named(spec: Object, settings: list[str]) -> None:
    policy = parse_policy(minimal(**spec))
    assert isinstance(policy, Policy)
    assert [each.setting for each in protections_off(policy)] == settings
