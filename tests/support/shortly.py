"""Writes in one line each, for people.

``claim old: -started-at state=failed`` is a patch of annotations (a key of ours without its
prefix, ``-`` before a removed one, ``label`` before a label), ``delete old`` a delete,
``event RotationFailed NodeClaim`` an Event.
"""

from hooks import names
from tests.support.api.live import CLAIM, NODE, Json

_KINDS = {CLAIM: "claim", NODE: "node"}


def short(write: Json) -> str:
    """One write of the log in one line."""
    if "event" in write:
        return f"event {write['reason']} {write['event'].rpartition('/')[2]}"
    if "delete" in write:
        return f"delete {write['delete'].rpartition('/')[2]}"
    kind, _, name = write["patch"].partition("/")
    tokens = [token for op in write["ops"][1:] for token in _tokens(op)]
    return f"{_KINDS[kind]} {name}: {' '.join(sorted(tokens))}"


def _tokens(op: Json) -> list[str]:
    parts = [p.replace("~1", "/").replace("~0", "~") for p in op["path"].split("/")[1:]]
    if parts == ["spec", "unschedulable"]:
        return ["-unschedulable" if op["op"] == "remove" else "unschedulable"]
    label = "label:" if parts[1] == "labels" else ""
    if len(parts) == 2:
        return [f"{label}{_key(key)}={value}" for key, value in op["value"].items()]
    if op["op"] == "remove":
        return [f"-{label}{_key(parts[2])}"]
    return [f"{label}{_key(parts[2])}={op['value']}"]


def _key(key: str) -> str:
    return key.removeprefix(names.PREFIX).removeprefix("karpenter.sh/")
