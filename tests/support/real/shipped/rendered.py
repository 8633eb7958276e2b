"""Reads the objects that Helm or kustomize has rendered."""

from typing import Any

import yaml


def by_name(text: str) -> dict[str, Any]:
    found = [one for one in yaml.safe_load_all(text + "\n") if one]
    named = {f"{one['kind']}/{one['metadata']['name']}": one for one in found}
    assert len(named) == len(found)
    for one in found:
        if one["kind"] == "Deployment":
            pod = one["spec"]["template"]["spec"]
            container = pod["containers"][0]
            for listed in (container["env"], container["volumeMounts"], pod["volumes"]):
                listed.sort(key=lambda entry: entry["name"])
    return named
