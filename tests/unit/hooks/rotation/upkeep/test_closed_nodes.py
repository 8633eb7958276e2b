"""Tests when a halt's faulty Node is closed."""

from dataclasses import replace

import pytest

from hooks.rotation.context import View
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.closing import Closing, Purpose
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import DEFAULT_POLICY
from hooks.rotation.model.reader import ReadFailure
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.selection.closing_checks import cache_key
from hooks.rotation.upkeep.closed_nodes import nodes_to_keep_closed
from tests.support.rotation.health_objects import NOW, reader_of
from tests.support.rotation.views import view_of

HALTED = Pool("api", "uid", halt=Halt(1, NOW, Trial(NOW, nodes=("new",)), closed=("new",)))


@pytest.mark.parametrize(
    ("is_readable", "was_refused", "closed"),
    [(True, False, ["new"]), (False, False, []), (True, True, [])],
)
def test_the_halt_must_be_confirmed_and_a_refusal_is_not_repeated_at_once(
    is_readable: bool, was_refused: bool, closed: list[str]
) -> None:
    reader = reader_of(pools=[HALTED], error=None if is_readable else ReadFailure())
    examined = {cache_key("new"): NodeCheckResult()} if was_refused else {}
    obs = replace(view_of(reader).obs, pool=HALTED, policies=(DEFAULT_POLICY,), examined=examined)
    wanted, _ = nodes_to_keep_closed(View(obs, reader), Decision(Step.IDLE, Reason.HALTED))
    assert wanted == dict.fromkeys(closed, Closing(Purpose.HALT))
