"""Lets a decision read Nodes, NodeClaims and placeholder Pods from the sync request.

Most syncs of a rotation only find that they must keep waiting. The request's copies are good enough for
that, because Metacontroller sends another request whenever one of these objects changes. A decision that
changes anything stands only if the API server has each copy that the decision has used.
"""

from collections.abc import Callable, Container, Iterable
from dataclasses import replace

from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import CachingReader, Reader, ReadError


class RequestCopies:
    """Two readers that prefer the request's copy of an object, and remember the copies that were used."""

    def __init__(self, obs: Observation, reader: Reader, outdated: Container[str]) -> None:
        """Use all of the request's copies, except for the objects that are named in ``outdated``."""
        used: list[tuple[Claim | Node | Pod, Callable[[str], object]]] = []

        def prefer[Value: (Claim, Node, Pod)](
            copies: Iterable[Value], read_live: Callable[[str], Value | None], name: str
        ) -> Value | None:
            for copy in copies:
                if copy.name == name and name not in outdated:
                    used.append((copy, read_live))
                    return copy
            return read_live(name)

        live = CachingReader(reader)
        self._used = used
        self.reader = CachingReader(live)
        """The reader that takes Nodes and placeholder Pods from the request."""
        self.reader.node = lambda name: prefer(obs.nodes, live.node, name)
        self.reader.placeholder = lambda name: prefer(obs.placeholders, live.placeholder, name)
        self.related = CachingReader(self.reader)
        """The reader that takes NodeClaims from the request too, although those copies lack the details."""
        self.related.claim = lambda name: prefer(obs.claims, live.claim, name)

    def are_current(self) -> bool:
        """Return whether the API server has every copy that was used. A failed read confirms nothing."""
        try:
            return all(_without_details(read(copy.name)) == copy for copy, read in self._used)
        except ReadError:
            return False


def _without_details(stored: object) -> object:
    """Return the object as a request would show it."""
    if not isinstance(stored, Claim):
        return stored
    return replace(
        stored, requirements=(), allocatable={}, conditions=(), capacity={}, launch_problem=""
    )
