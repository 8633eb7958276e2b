"""Which preferences of the old node's Pods the placeholder Pod requires."""

from dataclasses import replace

import pytest

from hooks import names
from hooks.protocol.core import parse_pod
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod, PodTerm
from hooks.rotation.model.selectors import Selector
from hooks.rotation.successor.spread import SpreadRules, spread_rules, unwanted_neighbour
from tests.support.rotation.health_objects import app, pod
from tests.support.rotation.templates import pool
from tests.support.scenarios.wishes import preferably_apart_from, rule, spread

APART = PodTerm(names.HOSTNAME_LABEL, app("db"), ("shop",))
RACK = "example.com/rack"


def preferring(*terms: PodTerm) -> Pod:
    return pod("db-0", preferred_spread=terms)


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (preferably_apart_from({"app": "db"}), (APART,)),
        (spread({"app": "db"}, whenUnsatisfiable="ScheduleAnyway"), (APART,)),
        (spread({"app": "db"}), ()),
        (preferably_apart_from({}, labelSelector=None), ()),
        (preferably_apart_from({}, labelSelector={"matchExpressions": [rule("a", "Near")]}), ()),
    ],
)
def test_preferences_are_parsed(spec: dict[str, object], expected: tuple[PodTerm, ...]) -> None:
    parsed = parse_pod({"metadata": {"name": "db-0", "namespace": "shop"}, "spec": spec})
    assert (parsed.preferred_spread, parsed.unreadable) == (expected, "")


def test_replicas_that_share_the_old_node_give_one_term() -> None:
    assert spread_rules(pool(), Node("old"), [preferring(APART), preferring(APART)]) == SpreadRules(
        (APART,)
    )


@pytest.mark.parametrize(
    ("key", "allowed", "kept"),
    [(names.ZONE_LABEL, (), True), (RACK, (f"{RACK} In a b",), True), (RACK, (), False)],
)
def test_only_labels_that_karpenter_knows_are_kept(
    key: str, allowed: tuple[str, ...], kept: bool
) -> None:
    rules = spread_rules(
        pool(*allowed), Node("old"), [preferring(replace(APART, topology_key=key))]
    )
    assert rules == SpreadRules(same_labels=(key,) if kept else ())


def test_the_preference_of_a_pod_that_does_not_move_is_ignored() -> None:
    assert (
        spread_rules(pool(), Node("old"), [replace(preferring(APART), phase="Succeeded")])
        == SpreadRules()
    )


@pytest.mark.parametrize(
    "on_every_node", [pod("db-agent", controller_kind="DaemonSet"), pod("db-proxy", mirror=True)]
)
def test_a_preference_that_no_new_node_meets_is_ignored(on_every_node: Pod) -> None:
    by_team = replace(APART, namespaces=(), namespace_selector=Selector((("team", "a"),)))
    pods = [preferring(APART, by_team), replace(on_every_node, labels={"app": "db"})]
    assert spread_rules(pool(), Node("old"), pods) == SpreadRules()


@pytest.mark.parametrize(
    ("neighbour", "max_skew", "unwanted"),
    [
        (pod("db-1"), 1, True),
        (pod("db-1"), 2, False),
        (pod("db-1", deleting=True), 1, False),
        (pod("db-1", phase="Failed"), 1, False),
        (pod("web-1"), 1, False),
    ],
)
def test_unwanted_neighbours(neighbour: Pod, max_skew: int, unwanted: bool) -> None:
    moving = preferring(replace(APART, max_skew=max_skew))
    assert unwanted_neighbour([moving], [neighbour]) == ((moving, neighbour) if unwanted else None)
