"""A deadline, a node's own answer and the list of rotations agree on whether a drain ever ends."""

import json
from collections.abc import Callable
from itertools import product

import pytest

from tests.support.forecast.dumps import (
    KEPT,
    Object,
    budget,
    deployment,
    minimal,
    node,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.first_screen import crashing, exhausted
from tests.support.forecast.safety import job_pod
from tests.support.forecast.suggestions import drifted

pytestmark = pytest.mark.long

SECOND_BUDGET = budget("web", 1) | {"metadata": {"name": "other", "namespace": "shop"}}
PODS: dict[str, Callable[[], list[Object]]] = {
    "healthy": lambda: [pod("web", "a"), pod("web", "b"), budget("web", 1)],
    "protected": lambda: [pod("web", "a", KEPT)],
    "strict PDB": lambda: [pod("web", "a"), pod("web", "b"), budget("web")],
    "rolled": lambda: [pod("web", "a"), deployment("web", replicas=1), budget("web")],
    "two PDBs": lambda: [pod("web", "a"), budget("web", 1), SECOND_BUDGET],
    "crashing peer": lambda: [pod("web", "a"), crashing("web", "b"), exhausted("web", 1)],
    "crashing here": lambda: [crashing("web", "a"), pod("web", "b"), exhausted("web", 1)],
    "all crashing": lambda: [crashing("web", "a"), crashing("web", "b"), exhausted("web", 0)],
    "protected Job": lambda: [job_pod("a", "true")],
}
POLICIES: dict[str, list[Object]] = {
    "no policy": [],
    "Surge": [policy()],
    "MoveFirst": [policy(strategy="MoveFirst")],
    "Recreate": [policy(strategy="Recreate")],
    "minimal": [minimal()],
    "Rotate": [policy(safety={"onLastChance": "Rotate"})],
}


@pytest.mark.parametrize(("pods", "rules"), list(product(PODS, POLICIES)))
def test_all_views_agree(pods: str, rules: str) -> None:
    for grace, is_drifted, flags in product((None, "1h"), (False, True), ("", "--graceful-drain")):
        old = node("a", "60h", grace=grace)
        old["items"][0]["status"]["imageID"] = "ami-cve"
        nodes = drifted(old) if is_drifted else old, node("b", "330h", grace=grace)
        world = *POLICIES[rules], pool(), *nodes, *PODS[pods]()
        asked = f"plan --for 6d --rotate-image ami-cve {flags}"
        done = run(f"{asked} --by 6d -o json", *world)
        plan = json.loads(done.stdout)
        (outcome,) = plan["request"]["nodes"]
        never_ends = "never ends" in " ".join(run(f"{asked} --node a --all", *world).stdout.split())
        case = grace, is_drifted, flags, outcome
        assert (outcome["goneAt"] is None, done.exit_code) == (never_ends, int(never_ends)), case
        for entry in (*plan["rotations"], *plan.get("drifted", ())):
            if entry["nodeClaim"] == "a" and entry["start"]:
                assert entry["end"] == outcome["goneAt"], case
