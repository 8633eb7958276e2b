"""Builds NodePools for `suggest`, and reads the policies that it writes."""

import json
from random import Random
from typing import Any

from tests.support.forecast.dumps import KEPT, Object, at, node, pod, pool, run
from tests.support.hook_calls.mergepatch import merged

HOUR = "--start 02:00 --end 03:00"
SIZE = {"cpu": "4", "memory": "16Gi"}


def suggested(*objects: Object, flags: str = "") -> Any:
    return json.loads(run(f"suggest -o json {flags}", *objects).stdout)


def prose(summary: str) -> str:
    return " ".join(summary.replace("#", "").split())


def settings(result: Any) -> list[Object]:
    """Return what each policy has besides its selector and its windows."""
    required = {"nodePoolSelector", "maintenanceWindows"}
    return [{k: v for k, v in p["spec"].items() if k not in required} for p in result["policies"]]


def governing(*objects: Object) -> dict[str, str]:
    checked = run("check -o json", *objects)
    assert checked.exit_code == 0, checked.output
    return {each["nodePool"]: each["policy"] for each in json.loads(checked.stdout)["pools"]}


def labelled(made: Object, **labels: str) -> Object:
    made["metadata"]["labels"] = labels
    return made


def nodes(count: int, left: str, of: str = "api", **more: Any) -> list[Object]:
    made = [node(f"{of}-{n}", left, of=of, **more) for n in range(count)]
    for each in made:
        each["items"][0]["status"]["capacity"] = SIZE
    return made


def drifted(made: Object) -> Object:
    status = made["items"][0]["status"]
    status["conditions"] = [*status["conditions"], {"type": "Drifted", "status": "True"}]
    return made


def limited(name: str, count: int, room: int) -> Object:
    used = {"nodes": count, "resources": {"cpu": str(4 * count)}}
    return pool(name, limits={"cpu": 4 * count + room}) | {"status": used}


def with_changes(result: Any, objects: list[Object]) -> list[Object]:
    for change in result["nodePoolChanges"]:
        objects = [
            merged(each, change["patch"])
            if each["kind"] == "NodePool" and each["metadata"]["name"] in change["nodePools"]
            else each
            for each in objects
        ]
    return objects


def a_pool(name: str, chance: Random) -> list[Object]:
    count, life = chance.choice([1, 3, 8]), chance.choice([20, 60, 168, 336, 336, 720, None])
    kind: Object | None = chance.choice([{}, {}, {}, {"replicas": count}, None])
    made = limited(name, count, chance.choice([-4, 0, 4])) if kind is None else pool(name, **kind)
    grace = chance.choice([None, "5m", "1h", "24h"])
    template = {"expireAfter": f"{life}h" if life else "Never", "terminationGracePeriod": grace}
    made = merged(made, {"spec": {"template": {"spec": template}}})
    labelled(made, **chance.choice([{}, {}, {"team": "a"}, {"team": name}, {"os": "x"}]))
    objects, burst = [made], chance.random() < 0.4
    for n, each in enumerate(
        nodes(count, f"{life or 9}h", name, life=f"{life or 9}h", grace=grace)
    ):
        claim, age = each["items"][0], 5 if burst else chance.randrange(life or 9)
        claim["metadata"]["creationTimestamp"] = at(f"-{age}h")
        claim["spec"]["expireAfter"] = template["expireAfter"]
        app = chance.choice(["shared", "strict", *[f"{name}{n}"] * 8])
        objects += [each, pod(app, f"{name}-{n}", KEPT if chance.random() < 0.03 else None)]
    return objects
