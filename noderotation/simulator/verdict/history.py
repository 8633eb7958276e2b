"""Defines the history, which is every change of the relevant objects in the order in which they happened.

This module replays a history, and reads and writes it as JSON lines. Changes are ordered by the API server's
revisions, whichever watch reported them. Arrival times are used only to measure durations.
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

type Object = dict[str, Any]
"""A Kubernetes object as JSON."""
type Objects = dict[tuple[str, str], Object]
"""(namespace, name) to object."""


@dataclass(frozen=True, slots=True)
class Change:
    """One change of an object. ``type`` is ADDED, MODIFIED or DELETED, and ``at`` is in monotonic seconds."""

    at: float
    revision: int
    kind: str
    type: str
    object: Object
    planning: float = 0.0
    """For a new NodeClaim, the seconds that a real Karpenter spent planning before it created it."""

    @property
    def name(self) -> str:
        """The name of the changed object."""
        name: str = self.object["metadata"]["name"]
        return name


@dataclass(frozen=True, slots=True)
class Moment:
    """A change, the object before the change (None if it did not exist), and all objects afterwards."""

    change: Change
    before: Object | None
    world: Mapping[str, Objects]


def key_of(thing: Object) -> tuple[str, str]:
    """Return the object's namespace and name."""
    return thing["metadata"].get("namespace", ""), thing["metadata"]["name"]


class Replay:
    """The state of all objects, to which changes are applied one at a time."""

    def __init__(self) -> None:
        """Start without any objects."""
        self._world: defaultdict[str, Objects] = defaultdict(dict)

    def see(self, change: Change) -> Moment:
        """Apply one change. The result's ``world`` is changed in place by the next call."""
        objects = self._world[change.kind]
        key = key_of(change.object)
        before = objects.get(key)
        if change.type == "DELETED":
            objects.pop(key, None)
        else:
            objects[key] = change.object
        return Moment(change, before, self._world)


def replay(changes: Sequence[Change]) -> Iterator[Moment]:
    """Yield the changes in the order of their revisions. Examine each moment before taking the next."""
    world = Replay()
    return map(world.see, sorted(changes, key=lambda one: one.revision))


def write(changes: Iterable[Change], path: Path) -> None:
    """Write changes as JSON lines."""
    with path.open("w", encoding="utf-8") as file:
        for one in changes:
            line = {"at": one.at, "kind": one.kind, "type": one.type, "object": one.object}
            if one.planning:
                line["planning"] = one.planning
            file.write(json.dumps(line) + "\n")


def read(path: Path) -> tuple[Change, ...]:
    """Read a history that :func:`write` wrote. Lines that belong to :mod:`.record` are skipped."""
    lines = map(json.loads, path.read_text(encoding="utf-8").splitlines())
    return tuple(
        Change(
            one["at"],
            int(one["object"]["metadata"]["resourceVersion"]),
            one["kind"],
            one["type"],
            one["object"],
            one.get("planning", 0.0),
        )
        for one in lines
        if "object" in one
    )
