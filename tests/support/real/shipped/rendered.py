"""Reads the objects that Helm or kustomize has rendered."""

from typing import Any

import yaml


def by_name(text: str) -> dict[str, Any]:
    found = [one for one in yaml.safe_load_all(text + "\n") if one]
    named = {f"{one['kind']}/{one['metadata']['name']}": one for one in found}
    assert len(named) == len(found)
    for one in found:
        if one["kind"] == "Deployment":
            (container,) = one["spec"]["template"]["spec"]["containers"]
            container["env"].sort(key=lambda variable: variable["name"])
    return named
