"""Tests moves whose successor is in another zone, as the default policy allows."""

import pytest

from hooks import names
from noderotation.simulator.cluster.objects import labels_of
from tests.support.moves.nights import at, night, service
from tests.support.moves.two_nodepools import assert_finished, following, launched_in
from tests.support.scenarios.wishes import rule
from tests.support.twin.apps import App
from tests.support.twin.clusters import MINUTE, POOL

BY_HOST = {"topologyKey": names.HOSTNAME_LABEL, "labelSelector": {"matchLabels": {"app": "web"}}}
REQUIRED = {"requiredDuringSchedulingIgnoredDuringExecution": [BY_HOST]}
PREFERRED = {
    "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1, "podAffinityTerm": BY_HOST}]
}


def leave_the_zone(it: App) -> None:
    (node,) = it.api.find("Node")
    rules = it.api.get("NodePool", POOL)["spec"]["template"]["spec"]["requirements"]
    rules = [each for each in rules if each["key"] != names.ZONE_LABEL]
    rules.append(rule(names.ZONE_LABEL, "NotIn", labels_of(node)[names.ZONE_LABEL]))
    it.api.patch("NodePool", POOL, {"spec": {"template": {"spec": {"requirements": rules}}}})


@pytest.mark.parametrize("apart", [REQUIRED, PREFERRED], ids=["required", "preferred"])
def test_the_placeholders_copy_of_an_anti_affinity_rejects_no_successor(apart: object) -> None:
    web = service("web", affinity={"podAntiAffinity": apart})
    run = night(web, at(20 * MINUTE, leave_the_zone), like=following(None))
    assert launched_in(run) == [POOL]
    assert_finished(run)
