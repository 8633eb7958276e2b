"""Reads the manifests, which the package contains so that the commands need no copy of them in Python."""

from importlib.resources import files
from typing import Any

import yaml


def shipped_objects(file: str) -> list[dict[str, Any]]:
    """Return the objects in a file such as ``manifests/hooks/rbac.yaml``."""
    return list(yaml.load_all(files("noderotation").joinpath(file).read_bytes(), yaml.CSafeLoader))
