"""What a RotationPolicy means: what the commands say of it, and what the hook does under it."""

import copy
import json
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.protocol.policy import parse_policy
from tests.support.api.live import CLAIM, POD, POOL
from tests.support.compatibility.clusters import Cluster, Json, merged
from tests.support.compatibility.marks import PLACEHOLDER, PREFIX
from tests.support.compatibility.program import says
from tests.support.compatibility.rotations import POLICIES, Continuation

TODAY: Final = "2026-12-17T00:00:00Z"
DAY, MINUTE = timedelta(days=1), timedelta(minutes=1)
LATE: Final = timedelta(hours=335, minutes=55)
"""Of a node that Karpenter takes after 336 hours."""
LABELS: Final = {
    "workload": "api",
    "team.example.com/name": "",
    "tier": "gold",
    "karpenter.sh/capacity-type": "on-demand",
    "rotates": "",
}
"""A NodePool with these is selected by each of the policies."""
OTHERS: Final[dict[str, Json]] = {
    "web": {"workload": "web"},
    "bronze": {"tier": "bronze"},
    "spot": {"karpenter.sh/capacity-type": "spot"},
    "without-rotates": {"rotates": None},
    "legacy": {"example.com/legacy": ""},
}
"""NodePools whose labels differ in one thing."""
ROTATIONS: Final = 3
LONG: Final = 240
"""Minutes, in which these have gone by."""
_DOINGS: Final[dict[object, Json]] = {}


def meaning(policy: Json, idle: Cluster) -> Json:
    """All that can be seen of it on a cluster where nothing goes on.

    ``awake`` is what it would do if it were neither suspended nor a dry run.
    """
    pools = [_pool(idle, "api", {}), *(_pool(idle, *other) for other in OTHERS.items())]
    given = "\n---\n".join(json.dumps(one) for one in (policy, *pools))
    (windows,) = says("windows", "-f", "-", "--at", TODAY, given=json.dumps(policy))["policies"]
    windows["occurrences"] = windows["occurrences"][:8]
    start = max(windows["occurrences"][0]["start"], TODAY)
    awake = merged(policy, {"spec": {"suspend": None, "dryRun": None}})
    # The hook sees only the parsed policy, so policies that are parsed alike share the slow part.
    key = (replace(parse_policy(awake), name=""), start, idle)
    if key not in _DOINGS:
        _DOINGS[key] = _doings(awake, idle, start)
    return {
        "governs": says("check", "-f", "-", "--at", TODAY, given=given)["pools"],
        "windows": windows,
        "begins": bool(_story(_under(policy, idle, start, {"old": DAY}))),
        "awake": _DOINGS[key],
    }


def _pool(idle: Cluster, name: str, change: Json) -> Json:
    pool = copy.deepcopy(idle.objects[POOL]["api"])
    pool["metadata"] |= {"name": name, "labels": merged(LABELS, change)}
    return pool


def _doings(policy: Json, idle: Cluster, start: str) -> Json:
    """What happens to nodes; the first rotations by their begin and end in minutes."""
    one, two = {"old": DAY}, {"old": DAY, "young": DAY}
    barren, barren_for_two = _under(policy, idle, start, one), _under(policy, idle, start, two)
    barren.around.brings = barren_for_two.around.brings = False
    return {
        "two nodes": _minutes(_under(policy, idle, start, two)),
        "one node, no successor": _minutes(barren),
        "two nodes, no successor": _minutes(barren_for_two),
        "a node that is late": _story(_under(policy, idle, start, {"old": LATE})),
        "placeholder": _asks(_under(policy, idle, start, one)),
    }


def _under(policy: Json, idle: Cluster, start: str, due: Mapping[str, timedelta]) -> Continuation:
    """A minute after its window has opened, with nodes of these ages that are to be renewed."""
    now = datetime.fromisoformat(start) + MINUTE
    objects = copy.deepcopy(idle.objects)
    requested = {PREFIX + "due": "true"}
    objects[CLAIM] = {
        name: merged(
            objects[CLAIM][name],
            {"metadata": {"creationTimestamp": _stamp(now - age), "annotations": requested}},
        )
        for name, age in due.items()
    }
    objects[POOL] = {"api": _pool(idle, "api", {})}
    objects[POLICIES] = {"it": merged(policy, {"metadata": {"resourceVersion": "1", "uid": "it"}})}
    return Continuation(Cluster(_stamp(now), objects))


def _stamp(moment: datetime) -> str:
    return moment.strftime("%Y-%m-%dT%H:%M:%SZ")


def _story(course: Continuation) -> str:
    """What is told of the first passes."""
    for _ in range(3):
        course.turn()
    return ", ".join(course.told())


def _minutes(course: Continuation) -> list[list[int]]:
    begun, passed = datetime.fromisoformat(course.cluster.now), 0
    turns: list[int] = []
    while passed < LONG and len(turns) < 2 * ROTATIONS:
        course.turn()
        passed = round((datetime.fromisoformat(course.cluster.now) - begun) / MINUTE)
        is_on = PREFIX + "active-rotation" in course.cluster.notes()
        if is_on == (len(turns) % 2 == 0):
            turns.append(passed)
    return [turns[at : at + 2] for at in range(0, len(turns), 2)]


def _asks(course: Continuation) -> Json:
    """The labels that the placeholder wants of its node, as it must have them, or might."""
    for _ in range(5):
        course.turn()
        pod = course.cluster.objects[POD].get(PLACEHOLDER + "old")
        if pod is not None:
            rules = pod["spec"]["affinity"]["nodeAffinity"]
            return {kind: ", ".join(_keys(terms)) for kind, terms in rules.items()}
    return {}


def _keys(part: object) -> list[str]:
    """Every ``key`` in a part of an affinity."""
    if isinstance(part, dict):
        own = [part["key"]] if "key" in part else []
        return sorted({*own, *(key for value in part.values() for key in _keys(value))})
    return sorted({key for value in part for key in _keys(value)}) if isinstance(part, list) else []
