"""What a call of the software did, remembered by the parts of the state that it has looked at.

The software is deterministic: where those parts are the same, it looks at no other, and does the same.
"""

from collections.abc import Callable, Hashable
from functools import cache

from tests.support.search.hands import Part, Reads, part_of, reads
from tests.support.search.state import State

type Parts = tuple[Part, ...]


class Memo[Done]:
    """For each call the sets of parts that it has been seen to look at, and what came of their values."""

    def __init__(self) -> None:
        self._known: dict[Hashable, dict[Parts, dict[Hashable, Done]]] = {}

    def clear(self) -> None:
        self._known.clear()

    def recalled(self, call: Hashable, state: State, run: Callable[[Reads], Done]) -> Done:
        """What ``run`` does in this state; ``call`` is all that it rests on beside its reads."""
        known = self._known.setdefault(call, {})
        for parts, by_values in known.items():
            done = by_values.get(_values(state, parts))
            if done is not None:
                return done
        reader = reads(state)
        done = run(reader)
        parts = _in_order(frozenset(reader.api.looked_at))
        known.setdefault(parts, {})[_values(state, parts)] = done
        return done


def _values(state: State, parts: Parts) -> Hashable:
    return tuple([part_of(state, part) for part in parts])


@cache
def _in_order(parts: frozenset[Part]) -> Parts:
    return tuple(parts)
