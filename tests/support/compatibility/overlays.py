"""Kustomize overlays of users, as the documentation shows them, held against the manifests of today."""

import re
import textwrap
from collections.abc import Iterator
from fnmatch import fnmatch
from functools import cache
from pathlib import Path
from typing import Any

import jsonpatch
import jsonpointer
import yaml

from tests.support.checkout import ROOT
from tests.support.repository.manifest_files import objects_of

Json = dict[str, Any]


@cache
def _objects_of(folder: Path) -> list[Json]:
    return list(objects_of(folder))


def documented() -> list[str]:
    """Every overlay beside the manifests that the documentation shows."""
    pages = [page.read_text(encoding="utf-8") for page in sorted((ROOT / "docs").rglob("*.md"))]
    blocks = (
        textwrap.dedent(block.split("```")[0])
        for page in pages
        for block in page.split("```yaml\n")[1:]
    )
    return [block.strip() for block in blocks if "- ../manifests" in block]


def misses(text: str) -> Iterator[str]:
    """What an overlay that lies beside the manifests names, and isn't there."""
    overlay, things = yaml.safe_load(text), list[Json]()
    for resource in overlay["resources"]:
        folder = ROOT / re.sub(r"^\.\./", "", resource)
        if (folder / "kustomization.yaml").exists():
            things += _objects_of(folder)
        else:
            yield f"{resource} is gone"
    for patch in overlay.get("patches", ()):
        yield from _missed(patch.get("target"), yaml.safe_load(patch["patch"]), things)


def _missed(target: Json | None, patch: Any, things: list[Json]) -> Iterator[str]:
    """What one patch misses: operations with a target, or a part of an object."""
    if target is None:
        target = {"kind": patch["kind"], "name": patch["metadata"]["name"]}
    patched = [thing for thing in things if _fits(target, thing)]
    if not patched:
        yield f"there is no {target}"
    for thing in patched:
        if isinstance(patch, dict):
            yield from _unnamed(patch, thing, target["name"])
            continue
        try:
            jsonpatch.apply_patch(thing, patch)
        except (jsonpatch.JsonPatchException, jsonpointer.JsonPointerException) as error:
            yield f"{target}: {error}"


def _fits(target: Json, thing: Json) -> bool:
    group = thing["apiVersion"].rpartition("/")[0]
    known = {"kind": thing["kind"], "name": thing["metadata"]["name"], "group": group}
    return all(fnmatch(known[key], wanted) for key, wanted in target.items())


def _unnamed(patch: Any, thing: Any, where: str) -> Iterator[str]:
    """Members, and items of lists by their names, that the object doesn't have."""
    if isinstance(patch, dict):
        for name, part in patch.items():
            if isinstance(thing, dict) and name in thing:
                yield from _unnamed(part, thing[name], f"{where}.{name}")
            else:
                yield f"{where}.{name} is gone"
    elif isinstance(patch, list) and isinstance(thing, list):
        there = {item["name"]: item for item in thing}
        for item in patch:
            if item["name"] in there:
                yield from _unnamed(item, there[item["name"]], f"{where}.{item['name']}")
            else:
                yield f"{where}.{item['name']} is gone"
