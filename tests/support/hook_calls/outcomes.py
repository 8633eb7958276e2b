"""What must follow a call, whole for comparing and short for people: nothing is lost in between.

What a fixture leaves out is as in ``usual.json`` of its hook; tests/fixtures/README.md tells how.
"""

import json
from typing import Any

from tests.support.hook_calls.jsontext import text_of
from tests.support.hook_calls.mergepatch import LIKE, difference, merged

Json = dict[str, Any]

EXPECTATIONS = ("decision", "writes", "answer", "raises", "log", "metrics")
VERSION = "/metadata/resourceVersion"
OF_THE_DECISION = ("step", "reason")
"""``$step`` and ``$reason`` stand in ``usual.json`` for what the decision says."""


def whole(told: Json, usual: Json) -> Json:
    """The expectations of a fixture, with all that it leaves out."""
    usual = _usual(told, usual)
    found: Json = {
        part: usual[part] | told[part] for part in ("decision", "answer") if part in told
    }
    if "raises" in told:
        found["raises"] = told["raises"]
    if "attachments" in found.get("answer", {}):
        listed = [_whole_object(one, usual["objects"]) for one in found["answer"]["attachments"]]
        found["answer"]["attachments"] = listed
    series = usual["metrics"] | told.get("metrics", {})
    found["writes"] = [_whole_write(write) for write in told.get("writes", ())]
    found["log"] = [usual["log"] | line for line in told.get("log", ())]
    found["metrics"] = {name: value for name, value in series.items() if value != 0}
    return found


def short(found: Json, usual: Json) -> Json:
    """The same as a fixture tells it."""
    usual = _usual(found, usual)
    told: Json = {
        part: _unusual(found[part], usual[part]) for part in ("decision", "answer") if part in found
    }
    if "raises" in found:
        told["raises"] = found["raises"]
    if "attachments" in told.get("answer", {}):
        listed = [_short_object(one, usual["objects"]) for one in told["answer"]["attachments"]]
        told["answer"]["attachments"] = listed
    gone = {name: 0 for name in usual["metrics"] if name not in found["metrics"]}
    told["writes"] = [_short_write(write) for write in found["writes"]]
    told["log"] = [_unusual(line, usual["log"]) for line in found["log"]]
    told["metrics"] = _unusual(found["metrics"] | gone, usual["metrics"])
    empty = {"writes", "log", "metrics"}
    return {
        part: told[part] for part in EXPECTATIONS if told.get(part) or part in told.keys() - empty
    }


def _usual(found: Json, usual: Json) -> Json:
    """What is usual with this decision; of a call that raises no metrics are."""
    text = json.dumps(usual)
    for part in OF_THE_DECISION:
        text = text.replace(f"${part}", found.get("decision", {}).get(part, ""))
    nothing: Json = {"decision": {}, "answer": {}, "objects": {}, "log": {}, "metrics": {}}
    made: Json = nothing | json.loads(text)
    return made if "answer" in found else made | {"metrics": {}}


def _unusual(found: Json, usual: Json) -> Json:
    missing = usual.keys() - found.keys()
    if missing:
        raise ValueError(f"{sorted(missing)} isn't there any more: take it out of usual.json")
    return {key: value for key, value in found.items() if key not in usual or usual[key] != value}


def _whole_object(told: Json, usual: Json) -> Json:
    thing: Json = merged(usual, {"this": told})["this"]
    return thing


def _short_object(thing: Json, usual: Json) -> Json:
    """The object as the shortest difference to one of the usual ones."""
    likes = [{LIKE: name} | difference(other, thing) for name, other in usual.items()]
    return min([thing, *likes], key=lambda way: len(text_of(way)))


def _whole_write(write: Json) -> Json:
    if not isinstance(write.get("ops"), dict):
        return write
    ops = [{"op": "test", "path": VERSION, "value": write["resourceVersion"]}]
    for path, value in write["ops"].items():
        added = {"op": "add", "path": path, "value": value}
        ops.append({"op": "remove", "path": path} if value is None else added)
    return {"patch": write["patch"], "ops": ops}


def _short_write(write: Json) -> Json:
    """A JSON Patch by its paths, where it tests the resourceVersion first and then adds and removes."""
    if "ops" not in write:
        return write
    first, *rest = write["ops"]
    ops = {op["path"]: op.get("value") for op in rest}
    told = {"patch": write["patch"], "resourceVersion": first.get("value"), "ops": ops}
    return told if _whole_write(told) == write else write
