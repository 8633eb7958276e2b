"""Taking back a restart restores the old Pod's template, but never overwrites a user's change."""

from dataclasses import replace
from typing import Any

import pytest

from hooks import names
from hooks.drain.undo import plan_undo
from tests.support.drain.things import NOW, REPLICA_SET, SECOND, STAMP, TRACKED

OLD = replace(REPLICA_SET, template={"metadata": {"labels": {"app": "web"}}, "spec": "old"})
RESTART = {"labels": {"app": "web"}, "annotations": {names.POD_TEMPLATE_RESTARTED_AT: STAMP}}
RESTARTED = replace(
    TRACKED, rolled_for=NOW, last_restart=NOW, template={"metadata": RESTART, "spec": "old"}
)


def test_the_request_and_the_restart_are_taken_back() -> None:
    undo = plan_undo(RESTARTED, OLD, NOW)
    assert undo.restores_template
    assert undo.annotations == {
        names.DRAIN_RESTARTED_AT: None,
        names.DRAIN_ROLLED_FOR: None,
        names.DRAIN_LAST_POD_UID: None,
        names.DRAIN_WITHDRAWN_AT: STAMP,
    }


@pytest.mark.parametrize(
    "changes",
    [
        pytest.param({"template": {"metadata": RESTART, "spec": "new"}}, id="a new version"),
        pytest.param({"last_restart": NOW + SECOND}, id="a restart by a user"),
        pytest.param({"rolled_for": None, "last_restart": None}, id="no restart yet"),
    ],
)
def test_only_the_request_is_taken_back_after(changes: dict[str, Any]) -> None:
    undo = plan_undo(replace(RESTARTED, **changes), OLD, NOW)
    assert not undo.restores_template
    assert undo.annotations[names.DRAIN_LAST_POD_UID] is None


def test_the_pod_stays_on_record_if_it_is_about_to_be_evicted() -> None:
    undo = plan_undo(RESTARTED, OLD, NOW, pod_stays=False)
    assert undo.annotations == {names.DRAIN_RESTARTED_AT: None, names.DRAIN_ROLLED_FOR: None}
