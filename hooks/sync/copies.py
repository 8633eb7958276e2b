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
        live = CachingReader(reader)
        self._live = live
        self._nodes = _Copies(obs.nodes, live.node, outdated)
        self._placeholders = _Copies(obs.placeholders, live.placeholder, outdated)
        self._claims = _Copies(obs.claims, live.claim, outdated)

        self.reader = CachingReader(live)
        """The reader that takes Nodes and placeholder Pods from the request."""
        self.reader.node = self._nodes.read
        self.reader.placeholder = self._placeholders.read

        self.related = CachingReader(self.reader)
        """The reader that takes NodeClaims from the request too, although those copies lack the details."""
        self.related.claim = self._claims.read

    def are_current(self) -> bool:
        """Return whether the API server has every copy that was used. A failed read confirms nothing."""
        live = self._live
        try:
            return (
                all(_without_details(live.claim(each.name)) == each for each in self._claims.used)
                and all(live.node(each.name) == each for each in self._nodes.used)
                and all(live.placeholder(each.name) == each for each in self._placeholders.used)
            )
        except ReadError:
            return False


class _Copies[Value: (Claim, Node, Pod)]:
    """The request's objects of one kind."""

    def __init__(
        self,
        copies: Iterable[Value],
        read_live: Callable[[str], Value | None],
        outdated: Container[str],
    ) -> None:
        self._copies: Iterable[Value] = copies
        self._read_live: Callable[[str], Value | None] = read_live
        self._outdated = outdated
        self.used: list[Value] = []

    def read(self, name: str) -> Value | None:
        """Return the request's copy of the named object, or else read the object from the API server."""
        for copy in self._copies:
            if copy.name == name and name not in self._outdated:
                self.used.append(copy)
                return copy
        return self._read_live(name)


def _without_details(claim: Claim | None) -> Claim | None:
    """Return the NodeClaim as a request would show it."""
    if claim is None:
        return None
    return replace(
        claim, requirements=(), allocatable={}, conditions=(), capacity={}, launch_problem=""
    )
