"""The objects that ``status`` reads anyway show which parts of the installation are declined."""

import pytest

from hooks import names
from hooks.rotation.disruption.protection import PERMISSION_MISSING
from hooks.rotation.model.detach_check import ANY_POD, MISSING_PERMISSION, format_detach_check
from hooks.rotation.model.moves import MoveRefusals
from hooks.rotation.reports.move_events import describe_refusals
from noderotation.forecast.parts_off import parts_off
from noderotation.inputs.documents import Document
from noderotation.inputs.snapshot import parse_snapshot
from tests.support.forecast.dumps import Object, pool
from tests.support.hook_calls.mergepatch import merged
from tests.support.repository.manifest_files import SYSTEM, the

WEBHOOK = the("ValidatingWebhookConfiguration", None, names.WEBHOOK_CONFIGURATION)
SETTINGS = the("ConfigMap", SYSTEM, names.DRAIN_CONFIG_MAP)


def named(*objects: Object, has_installation: bool = True) -> list[str]:
    fleet = parse_snapshot([Document("dump", each) for each in objects]).fleet
    return [each.setting for each in parts_off(fleet, has_installation=has_installation)]


@pytest.mark.parametrize(
    ("key", "value", "expected"),
    [
        (names.MOVE_CHECK, names.MOVE_CHECK_PASSED, []),
        (names.MOVE_CHECK, describe_refusals(MoveRefusals(taint="no"), SYSTEM), []),
        (
            names.MOVE_CHECK,
            describe_refusals(MoveRefusals(eviction="no"), SYSTEM),
            ["no permission to evict Pods"],
        ),
        (names.BUDGETS_REFUSED, PERMISSION_MISSING, ["no permission to patch NodePools"]),
        (
            names.DETACH_CHECK,
            format_detach_check({ANY_POD: MISSING_PERMISSION}),
            ["no permission to patch or delete Pods"],
        ),
    ],
)
def test_a_refusal_by_rbac_is_named(key: str, value: str, expected: list[str]) -> None:
    refused = merged(pool(), {"metadata": {"annotations": {key: value}}})
    assert named(refused, WEBHOOK, SETTINGS) == expected


def test_a_missing_graceful_drain_is_named_only_beside_an_installation() -> None:
    assert named(pool()) == ["no graceful drain"]
    assert named(pool(), has_installation=False) == []


def test_protect_last_replica_is_named_only_if_the_settings_are_known() -> None:
    off = merged(SETTINGS, {"data": {"protectLastReplica": "false"}})
    assert named(pool(), WEBHOOK, off) == ["protectLastReplica: false"]
    assert named(pool(), WEBHOOK) == []
