"""What the commands print for programs: the members of their JSON, and the types of these."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.live import POOL
from tests.support.api.standin import StandIn
from tests.support.api.things import CLAIMS, NODES, POOLS, claim, node, ours, pool
from tests.support.compatibility.clusters import Cluster
from tests.support.compatibility.program import says, status
from tests.support.compatibility.rotations import POLICIES

Json = dict[str, Any]
TYPES: Final = {
    str: "string",
    int: "number",
    float: "number",
    bool: "boolean",
    type(None): "null",
}
AT: Final = ("--at", "2026-12-17T19:00:00Z")
OLD: Final = "2026-11-10T00:00:00Z"


def outputs(idle: Cluster) -> Json:
    """Of each command but the demo, whose tests run it anyway."""
    things = [*idle.objects[POOL].values(), *idle.objects[POLICIES].values()]
    hasty = json.loads(json.dumps(things[-1]))
    hasty["spec"]["minRotationChances"] = 1
    never = json.loads(json.dumps(things[-1]))
    never["spec"]["minRotationChances"] = 1000
    given, fatal = (
        "\n---\n".join(json.dumps(one) for one in (things[0], policy)) for policy in (hasty, never)
    )
    with _cluster() as config:
        return {
            "check": shape(says("check", "-f", "-", *AT, given=given)),
            "windows": shape(says("windows", "-f", "-", *AT, given=given)),
            "abort": shape(says("abort", "api", *config)),
            "rotate a pool": shape(
                says("rotate", "api", "--created-before", "2026-11-10T00:00:00Z", *config)
            ),
            "rotate a claim": shape(says("rotate", "--claim", "api-1", *config)),
            "resume": shape(says("resume", "api", *config)),
            "sweep": shape(says("sweep", *config)),
            "exit status": {
                "a warning": status("check", "-f", "-", given=given),
                "a fatal finding": status("check", "-f", "-", given=fatal),
                "no such file": status("check", "-f", "nowhere.yaml"),
                "no such flag": status("check", "--nothing"),
            },
        }


@contextmanager
def _cluster() -> Iterator[tuple[str, str]]:
    """The flags for a cluster with a rotation in flight."""
    server = StandIn()
    anchor = ours(active_rotation="api-1", active_rotation_uid="uid-api-1")
    server.put(POOLS, pool("api", anchor))
    server.put(CLAIMS, claim("api-1", ours(state="pending")))
    server.put(NODES, node("old", ours(surge_for="api-1"), surge_for="api-1"))
    with TemporaryDirectory() as folder:
        try:
            yield "--kubeconfig", kubeconfig(Path(folder), server.url, {"token": "mine"})
        finally:
            server.stop()


def shape(value: Any) -> Any:
    """The same with types in place of values; a list has one item, with all that its items have."""
    if isinstance(value, dict):
        return {name: shape(part) for name, part in value.items()}
    if isinstance(value, list):
        return [_joined([shape(item) for item in value])] if value else []
    return TYPES[type(value)]


def _joined(shapes: list[Any]) -> Any:
    """One shape for several."""
    if all(isinstance(one, dict) for one in shapes):
        names = dict.fromkeys(name for one in shapes for name in one)
        return {name: _joined([one[name] for one in shapes if name in one]) for name in names}
    if all(isinstance(one, list) for one in shapes):
        items = [item for one in shapes for item in one]
        return [_joined(items)] if items else []
    return " or ".join(sorted({str(one) for one in shapes}))
