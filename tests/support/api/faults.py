"""What goes wrong while a hook looks at the cluster: calls that fail, and changes in between."""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from hooks.cluster import errors
from hooks.rotation.model.reader import ListTooLongError, ReadError
from tests.support.api.live import Json, Live

_REFUSALS = {
    "Denied": (400, 'admission webhook "policy.example.com" denied the request: not allowed'),
    "DeniedByOwnPolicy": (422, "ValidatingAdmissionPolicy 'noderotation-nodes' denied request"),
    "Forbidden": (403, 'User "hooks" cannot patch resource "nodeclaims" at the cluster scope'),
    "Unauthorized": (401, "Unauthorized"),
}


@dataclass(frozen=True)
class Trouble:
    """Something that happens when a call is made: an error, or a change to the cluster before it.

    ``verb`` and ``name`` select the calls (an empty name: all), ``nth`` the one of them that is
    hit (0: each). ``error`` is a class of :mod:`hooks.cluster.errors`, TooMany, a key of ``_REFUSALS``,
    or Lost (the call lands, its answer does not); ``change`` replaces live objects by kind and name,
    None takes one away.
    """

    verb: str
    name: str = ""
    nth: int = 1
    error: str = ""
    change: Mapping[str, Mapping[str, Json | None]] = field(default_factory=dict)


def faults(live: Live, troubles: Sequence[Trouble]) -> Callable[[str, str], str | None]:
    """What :attr:`Live.fault` has to do for these troubles."""
    seen = [0] * len(troubles)

    def fault(verb: str, name: str) -> str | None:
        answer = None
        for at, trouble in enumerate(troubles):
            if trouble.verb != verb or trouble.name not in {"", name}:
                continue
            seen[at] += 1
            if trouble.nth in {0, seen[at]}:
                _change(live, trouble.change)
                answer = _raise(trouble.error) or answer
        return answer

    return fault


def _change(live: Live, change: Mapping[str, Mapping[str, Json | None]]) -> None:
    for kind, things in change.items():
        for name, thing in things.items():
            if thing is None:
                live.objects[kind].pop(name, None)
            else:
                live.objects[kind][name] = json.loads(json.dumps(thing))
                live.touch(live.objects[kind][name])


def _raise(error: str) -> str | None:
    if error == "Lost":
        return "after"
    if error in _REFUSALS:
        raise errors.Refused(*_REFUSALS[error])
    if error:
        kind: type[ReadError] = ListTooLongError if error == "TooMany" else getattr(errors, error)
        message = "the connection was reset"
        raise kind(message)
    return None
