"""Clusters as a release left them: how a file holds hundreds of them, small and for people to read.

``kinds`` of the file has one object of each kind, whole. ``objects`` says by kind and name what is
different in an object, and ``clusters`` once more, of a cluster at a moment: all as JSON merge patches
(RFC 7386). What a cluster doesn't name isn't there.
"""

import copy
import json
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, override

Json = dict[str, Any]
Objects = dict[str, dict[str, Json]]
"""By kind, as its plural has it, and name."""
OURS = ("noderotation.io/", "graceful-drain.stonal.com/")
NOW = "now"


@dataclass(frozen=True)
class Cluster:
    """All objects at a moment."""

    now: str
    objects: Objects

    @override
    def __hash__(self) -> int:
        """Hash the content, so that a cache notices when several releases have stored the same cluster."""
        return hash(json.dumps([self.now, self.objects], sort_keys=True))


@cache
def read(path: Path) -> dict[str, Cluster]:
    """Return the clusters of a file by their names. Callers share them, and must not change them."""
    held = json.loads(path.read_text(encoding="utf-8"))
    kinds, objects = held["kinds"], held["objects"]

    def whole(kind: str, name: str, change: Json) -> Json:
        found: Json = merged(merged(kinds[kind], objects[kind][name]), change)
        found["metadata"]["resourceVersion"] = "1"
        return found

    return {
        title: Cluster(
            parts.pop(NOW),
            {
                kind: {name: whole(kind, name, change) for name, change in changes.items()}
                for kind, changes in parts.items()
            },
        )
        for title, parts in held["clusters"].items()
    }


def text_of(clusters: Mapping[str, Cluster]) -> str:
    """What a file holds of these clusters; resourceVersions are left out."""
    bare = {title: Cluster(one.now, _bare(one.objects)) for title, one in clusters.items()}
    seen: dict[str, dict[str, list[Json]]] = {}
    for one in bare.values():
        for kind, things in one.objects.items():
            for name, thing in things.items():
                seen.setdefault(kind, {}).setdefault(name, []).append(thing)
    plain = {kind: {name: _plain(one) for name, one in seen[kind].items()} for kind in sorted(seen)}
    kinds = {kind: _plain(list(things.values())) for kind, things in plain.items()}
    objects = {
        kind: {name: difference(kinds[kind], thing) for name, thing in things.items()}
        for kind, things in plain.items()
    }
    parts = {title: {NOW: one.now, **_changes(plain, one)} for title, one in bare.items()}
    return _text({"kinds": kinds, "objects": objects, "clusters": parts})


def _bare(objects: Objects) -> Objects:
    bare = copy.deepcopy(objects)
    for things in bare.values():
        for thing in things.values():
            thing["metadata"].pop("resourceVersion", None)
    return bare


def _plain(things: Sequence[Json]) -> Json:
    """The one with the fewest marks of ours, so that each cluster says which ones it has."""
    texts = Counter(json.dumps(thing, sort_keys=True) for thing in things)
    marks = {text: sum(text.count(mark) for mark in OURS) for text in texts}
    found: Json = json.loads(min(texts, key=lambda text: (marks[text], -texts[text], text)))
    return found


def _changes(plain: Objects, one: Cluster) -> Json:
    return {
        kind: {name: difference(plain[kind][name], thing) for name, thing in things.items()}
        for kind, things in one.objects.items()
        if things
    }


def _text(parts: Mapping[str, Mapping[str, Any]]) -> str:
    """JSON with a line for each thing that has a name of its own."""

    def lines() -> Iterator[str]:
        for part, things in parts.items():
            inner = (f"  {json.dumps(name)}: {_line(one)}" for name, one in things.items())
            yield f" {json.dumps(part)}: {{\n" + ",\n".join(inner) + "\n }"

    return "{\n" + ",\n".join(lines()) + "\n}\n"


def _line(one: Json) -> str:
    return json.dumps(one, sort_keys=True, ensure_ascii=False)


def merged(thing: Any, patch: Any) -> Any:
    """The value after a merge patch."""
    if not isinstance(patch, dict):
        return copy.deepcopy(patch)
    changed = dict(thing) if isinstance(thing, dict) else {}
    for key, part in patch.items():
        if part is None:
            changed.pop(key, None)
        else:
            changed[key] = merged(changed.get(key), part)
    return changed


def difference(thing: Any, wanted: Any) -> Any:
    """The merge patch that makes one value of the other; nulls of objects are lost."""
    if not isinstance(thing, dict) or not isinstance(wanted, dict):
        return wanted
    changes = {
        key: difference(thing.get(key), value)
        for key, value in wanted.items()
        if thing.get(key) != value
    }
    return changes | dict.fromkeys(thing.keys() - wanted.keys())
