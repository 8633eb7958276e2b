"""The fixtures: one call of a hook each, and what must follow; tests/fixtures/README.md tells the format.

``python -m tests.support.hook_calls.fixtures nodepool/waits-for-a-node`` prints the whole request of one
(the path of its file will do, too); with ``live`` or ``expected`` after it that instead.
"""

import json
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

from tests.support.api.faults import Trouble
from tests.support.checkout import FIXTURES
from tests.support.hook_calls.jsontext import text_of
from tests.support.hook_calls.outcomes import EXPECTATIONS, short, whole
from tests.support.hook_calls.wire import (
    Json,
    Objects,
    all_objects,
    changed_objects,
    changed_request,
    objects_of,
    trouble_of,
)

FOLDER = FIXTURES
HOOKS = NODEPOOL, ROTATIONPOLICY, DEPLOYMENT, EVICTION = (
    "nodepool", "rotationpolicy", "deployment", "eviction",
)  # fmt: skip
"""The hooks, by the names of their folders."""
WORLDS = "worlds"


@dataclass(frozen=True)
class Fixture:
    """One call: what is sent when, what is on the API server, and what must follow."""

    hook: str
    name: str
    why: str
    now: str
    request: Any
    """JSON, or a text that is none."""
    live: Objects = field(default_factory=dict)
    """The objects that live reads find, by kind and name."""
    events: tuple[str, ...] = ()
    """The names of Events that are there already."""
    settings: dict[str, str] = field(default_factory=dict)
    memory: dict[str, Any] = field(default_factory=dict)
    """What the hook server remembers from an earlier sync of the NodePool."""
    troubles: tuple[Trouble, ...] = ()
    unusual: frozenset[str] = frozenset()
    """The checks of plausibility that the fixture breaks on purpose."""
    expected: Json = field(default_factory=dict)

    @property
    def body(self) -> bytes:
        """The request as it is sent."""
        if isinstance(self.request, str):
            return self.request.encode(errors="surrogateescape")
        return json.dumps(self.request).encode()


@cache
def paths(hook: str) -> dict[str, Path]:
    """The files of a hook's fixtures by their names, in order."""
    files = sorted((FOLDER / hook).glob("*/*.json"), key=lambda path: path.stem)
    found = {path.stem: path for path in files if path.parent.name != WORLDS}
    assert len(found) == sum(path.parent.name != WORLDS for path in files), "a name stands twice"
    return found


@cache
def _text(path: Path) -> str:
    return path.read_text(encoding="utf-8")


def _read(path: Path) -> Json:
    """A JSON file; nobody else has this value."""
    read: Json = json.loads(_text(path))
    return read


def _usual(hook: str) -> Json:
    return _read(FOLDER / hook / "usual.json")


def load(hook: str, name: str) -> Fixture:
    """Read one fixture."""
    return made(hook, name, _read(paths(hook)[name]))


def made(hook: str, name: str, told: Json) -> Fixture:
    """Make whole what a file tells."""
    world = _read(FOLDER / hook / WORLDS / f"{told['world']}.json") if "world" in told else {}
    request = changed_request(world.get("request"), told.get("request", {}))
    shown = objects_of(request)
    live = all_objects(world.get("live", {}), objects_of(world.get("request")), shown)
    return Fixture(
        hook=hook,
        name=name,
        why=told["why"],
        now=told.get("now") or world["now"],
        request=request,
        live=changed_objects(live, told.get("live", {}), shown),
        events=tuple(told.get("events", ())),
        settings=told.get("settings", {}),
        memory=told.get("memory", {}),
        troubles=tuple(trouble_of(one, live) for one in told.get("troubles", ())),
        unusual=frozenset(told.get("unusual", ())),
        expected=whole(told, _usual(hook)),
    )


def every(hook: str) -> Iterator[Fixture]:
    """All fixtures of a hook."""
    return (load(hook, name) for name in paths(hook))


def rewrite(hook: str, name: str, found: Json) -> None:
    """Write what was found as what must follow; the rest of the file stays."""
    path = paths(hook)[name]
    given = {part: value for part, value in _read(path).items() if part not in EXPECTATIONS}
    path.write_text(text_of(given | short(found, _usual(hook))) + "\n", encoding="utf-8")
    _text.cache_clear()


def _print(name: str, part: str = "request") -> None:
    """Print a part of a fixture as it is when all of it is told."""
    path = Path(name)
    hook = next(folder for folder in path.parts if folder in HOOKS)
    text = json.dumps(getattr(load(hook, path.stem), part), indent=2, ensure_ascii=False)
    sys.stdout.write(text + "\n")


if __name__ == "__main__":
    _print(*sys.argv[1:])
