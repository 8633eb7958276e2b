"""Every command sees that a static NodePool at its limit pauses the drift of another NodePool."""

import math
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest

from hooks import names
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.suggest.comparison import forecast_alone, forecast_pools
from noderotation.forecast.suggest.needs import Request
from noderotation.inputs import listing
from noderotation.inputs.documents import Document
from noderotation.inputs.snapshot import parse_snapshot
from tests.support.forecast.drift import PODS, drains, drifted, said
from tests.support.forecast.dumps import NOW, Object, budget, node, planned, pod, policy, pool, run
from tests.support.forecast.graceful_drain import CONTROLLER
from tests.support.forecast.served import run_on, serving

PAUSED = "a 00:05, b 00:43, c 00:58"
ON_DB = {names.NODEPOOL_LABEL: "db"}
ONLY_API = policy(nodePoolSelector={"matchLabels": {"team": "api"}})


def cluster(left: str = "12m", **options: Any) -> list[Object]:
    """Return NodePool api with Drifted nodes, and the static NodePool db, whose nodes expire together."""
    api, old = pool(), [drifted(name) for name in "abc"]
    api["metadata"]["labels"] = {"team": "api"}
    for each in old:
        each["items"][0]["status"]["imageID"] = "ami-1"
    static = pool("db", replicas=3, limits={"nodes": "3"})
    nodes = [node(name, left, of="db", **options) for name in "xyz"]
    pods = [pod("db", name, nodeSelector=ON_DB) for name in "xyz"]
    return [api, *old, *PODS, static, *nodes, *pods, budget("db", 1)]


@pytest.mark.parametrize("policies", [[], [policy()], [ONLY_API]], ids=["none", "both", "api"])
def test_the_commands_agree_whichever_nodepools_have_a_policy(
    policies: list[Object], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    objects = [*policies, *cluster()]
    plan = planned(*objects)
    assert drains(plan) == drains(plan["karpenterAlone"]) == PAUSED
    preview = said("plan --rotate-image ami-1 --by 55m", *objects)
    assert preview.startswith("No: 1 of 3 nodes")
    assert "01:08 UTC" in preview
    for words in ("status", "status api", "plan --pool api"):
        assert "1h8m" in said(words, *objects)
    monkeypatch.setattr(listing, "_NARROW_SHARE", math.inf)
    objects.append(CONTROLLER)
    with serving(objects) as server:
        assert run_on(server, tmp_path, "status api") == run("status api", *objects).stdout


def test_pods_that_remain_in_a_drain_that_has_begun_still_pause_drift() -> None:
    before, after = planned(*cluster("0s")), planned(*cluster("-1s", deleted="-1s"))
    assert drains(before) == drains(after) == "a 00:31, b 00:46, c 01:01"


def test_suggest_simulates_the_static_nodepool_too() -> None:
    objects = (item for each in (policy(), *cluster()) for item in each.get("items", [each]))
    fleet = parse_snapshot(Document("dump", each) for each in objects).fleet
    with_policy = forecast_pools(fleet, NOW, Request(span=timedelta(hours=2)))["api"]
    assert with_policy.linked == {"api", "db"}
    for each in (with_policy, forecast_alone(fleet, "api", NOW, Assumptions())):
        starts = [f"{n.claim.name} {n.deleted_at:%H:%M}" for n in each.nodes if n.drift]
        assert ", ".join(starts) == PAUSED
