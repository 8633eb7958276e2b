"""A database that blocks every drain, but allows a move in a window."""

from hooks import names
from tests.support.forecast.dumps import Object
from tests.support.forecast.moves import pods

PROTECTED = {names.DO_NOT_DISRUPT: "true"}
BOTH = PROTECTED | {names.MOVE_IN_WINDOW: "true"}


def database(annotations: Object, **spec: object) -> Object:
    (only,) = pods("db", "a", 1)
    only["metadata"]["annotations"] = annotations
    only["metadata"]["ownerReferences"][0] |= {"kind": "StatefulSet", "name": "db"}
    only["spec"] |= spec
    return only
