"""The clusters whose pages the layout tests open."""

from collections.abc import Callable, Mapping

from tests.support.forecast.dumps import KEPT, Object, fleet, node, pod, policy, pool
from tests.support.forecast.large_fleet import large_fleet, weeknights


def _selecting(tiers: list[str], made: Object) -> Object:
    expression = {"key": "tier", "operator": "In", "values": tiers}
    made["spec"]["nodePoolSelector"] = {"matchExpressions": [expression]}
    return made


def _partly_selected() -> list[Object]:
    night = policy("22:00-02:00", "America/New_York") | {"metadata": {"name": "batch"}}
    return [
        _selecting(["general", "web", "gpu"], weeknights()),
        _selecting(["batch"], night),
        *large_fleet(),
    ]


def _forty_pools() -> list[Object]:
    objects = [policy()]
    for n in range(40):
        name = f"team-{n:02}"
        objects.append(pool(name))
        objects += [
            node(f"{name}-{k}", f"{60 + 7 * n + k}h", of=name, marks=KEPT if n % 13 == k else None)
            for k in range(3)
        ]
    return objects


def _long_names() -> list[Object]:
    """Return six NodePools in which every name has 63 characters and no place to break a line."""
    objects = [policy(zone="America/Argentina/Buenos_Aires") | {"metadata": {"name": "p" * 63}}]
    for n in range(6):
        name, claim, host = (f"{letter * 62}{n}" for letter in "wmn")
        made = node(claim, f"{30 + n}h", of=name, marks=KEPT if n % 2 else None)
        claimed, registered = made["items"]
        claimed["status"]["nodeName"] = host
        registered["metadata"] = registered["metadata"] | {"name": host}
        objects += [pool(name), made, pod(f"{'a' * 62}{n}", host)]
    return objects


FLEETS: Mapping[str, Callable[[], list[Object]]] = {
    "six-pools": lambda: [weeknights(), *large_fleet()],
    "no-policy": large_fleet,
    "partly-selected": _partly_selected,
    "long-names": _long_names,
    "one-pool": lambda: fleet(12, 14, spread=0.7),
    "forty-pools": _forty_pools,
}
