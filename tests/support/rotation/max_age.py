"""Builds NodePools with old nodes, under a policy with `maxAge`."""

import json

from tests.support.forecast.dumps import Object, budget, node, pod, policy, pool, run

LIMITED = policy(maxAge="168h", ageThreshold="calendar")
"""The nodes of ``pool()`` expire a week after this age."""


def aged(name: str, hours: int, life: int = 336) -> Object:
    return node(name, f"{life - hours}h", life=f"{life}h")


def never_expiring(name: str, hours: int) -> Object:
    both = aged(name, hours)
    both["items"][0]["spec"]["expireAfter"] = "Never"
    return both


BLOCKED = (aged("a", 200), pod("db", "a"), budget("db"))
"""An overdue node that expires on the 7th at 16:00."""


def findings(*objects: Object) -> dict[str, str]:
    rows = json.loads(run("check -o json", *objects).stdout)["findings"]
    return {each["code"]: each["message"] for each in rows}


def auto_mode(life: str) -> Object:
    nodepool = pool(life=life)
    reference = {"group": "eks.amazonaws.com", "kind": "NodeClass", "name": "own"}
    nodepool["spec"]["template"]["spec"]["nodeClassRef"] = reference
    return nodepool
