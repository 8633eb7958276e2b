"""Builds stored objects and the manifests that change them, and runs a command on both."""

import json
from collections.abc import Sequence
from pathlib import Path

from click.testing import CliRunner, Result

from noderotation.commands.main import group
from tests.support.forecast.dumps import Object, at, dump, pool
from tests.support.hook_calls.mergepatch import merged

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def stored(made: Object, uid: str = "1", *, applied: bool = False) -> Object:
    annotations = {LAST_APPLIED: json.dumps(made)} if applied else {}
    return dict(merged(made, {"metadata": {"uid": uid, "annotations": annotations}}))


def edit(made: Object, **spec: object) -> Object:
    """Return a manifest that has only the object's name and the given part of a ``spec``."""
    meta = {key: made["metadata"][key] for key in ("name", "namespace") if key in made["metadata"]}
    return {"apiVersion": made["apiVersion"], "kind": made["kind"], "metadata": meta, "spec": spec}


def template(**spec: object) -> Object:
    return edit(pool(), template={"spec": spec})


def on_files(folder: Path, words: str, **files: Sequence[Object]) -> Result:
    paths = []
    for name, objects in files.items():
        (path := folder / f"{name}.json").write_text(dump(*objects))
        paths.append(str(path))
    return CliRunner().invoke(group, [*words.split(), *paths, "--at", at("0s")])


def said(done: Result) -> str:
    return " ".join(done.output.split())
