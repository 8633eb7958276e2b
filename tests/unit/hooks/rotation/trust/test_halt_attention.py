"""Tests how a halted NodePool makes the NodePool of its failed successor look at the halt."""

from hooks.rotation.context import View
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.trust.halt_handover import call_attention
from tests.support.forecast.dumps import NOW, Object, ours, policy, pool
from tests.support.rotation.early_rotations import observe
from tests.support.rotation.present import machine


def marked_nodes(*machines: Object) -> list[str]:
    other = View(*observe("0s", policy(), pool(), *machines))
    halt = Halt(1, NOW, Trial(NOW, nodes=("new",)), claim="z")
    return [write.node for write in call_attention(other, halt)]


def test_one_node_is_marked_and_no_second_while_that_mark_lasts() -> None:
    assert marked_nodes(machine("a", "good"), machine("new", "bad")) == ["new"]
    assert (
        marked_nodes(machine("a", "good"), machine("new", "bad", marks=ours(surge_for="z"))) == []
    )
