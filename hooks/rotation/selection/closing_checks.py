"""Limits how many Nodes one sync reads to close them, and carries the results over to later syncs."""

from dataclasses import replace
from datetime import timedelta
from functools import cached_property
from typing import Final

from hooks.rotation.checks.may_start.candidate import Candidate, Reservations, Situation
from hooks.rotation.checks.may_start.closing import check_node
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.closing import ClosingCheck
from hooks.rotation.model.decision import POLL_DELAY, SHORT_RESYNC_DELAY
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Jobs
from hooks.rotation.model.reader import Reader, ReadError, ReadTimeoutError
from hooks.rotation.policy.due import mode_for

MAX_NODE_READS: Final = 20
"""The most Nodes that one sync reads in its search, apart from those that it is about to close or reopen."""


def cache_key(node: str) -> str:
    """Return the key under which a Node's result is cached, beside the results of the selection."""
    return f"closing/{node}"


class ClosingChecks:
    """The results of checking the Nodes of one NodePool, from the cache or from the API server."""

    def __init__(self, situation: Situation, reader: Reader, jobs: Jobs) -> None:
        self._situation = situation
        self._reader = reader
        self._jobs = jobs
        self._read: dict[str, ClosingCheck] = {}
        self._used_any = False
        self.partial = False
        """Whether a Node could not be checked, because this sync had no reads or no time left."""

    @cached_property
    def reader(self) -> Reader:
        """The reader for all of this work. Its short timeout keeps the rotations of the sync going."""
        return self._reader.briefly()

    @cached_property
    def _reservations(self) -> Reservations:
        return Reservations(self._situation, self.reader)

    @property
    def recheck_after(self) -> timedelta:
        """How soon a Node is read again. Changes of Pods cause no sync."""
        if self.partial:
            return SHORT_RESYNC_DELAY
        return self._lifetime if self._used_any else timedelta.max

    @property
    def _lifetime(self) -> timedelta:
        longest = POLL_DELAY * 3
        return min(max(self._jobs.close_before / 4 or longest, SHORT_RESYNC_DELAY), longest)

    def known(self, claim: Claim) -> ClosingCheck | None:
        """Return the result for the NodeClaim's Node if that takes no API call, and otherwise None."""
        key = cache_key(claim.node_name)
        cached = self._situation.obs.examined.get(key)
        found = self._read.get(key) or (None if cached is None else cached.closing)
        if found is not None:
            self._used_any = True
        return found

    def get(self, claim: Claim) -> ClosingCheck | None:
        """Return a recent result for the NodeClaim's Node, or None if this sync cannot read more Nodes."""
        found = self.known(claim)
        if found is None and len(self._read) < MAX_NODE_READS:
            return self.confirm(claim)
        self.partial |= found is None
        return found

    def confirm(self, claim: Claim) -> ClosingCheck | None:
        """Return a result that this sync has read, or None if time has run out. Every write needs one."""
        key = cache_key(claim.node_name)
        now = self._situation.now
        if key not in self._read:
            mode = mode_for(self._situation.policy, claim, now)
            node = Candidate(self._situation, self.reader, self._reservations, claim, mode)
            try:
                found = check_node(node, self._jobs)
            except ReadTimeoutError:
                self.partial = True
                return None
            except ReadError:
                # This result neither closes nor reopens the Node.
                found = ClosingCheck()
            self._read[key] = replace(found, until=now + self._lifetime)
        return self.known(claim)

    def to_cache(self) -> dict[str, NodeCheckResult]:
        """Return the results that later syncs should reuse."""
        if not self.partial:
            return {key: NodeCheckResult(closing=found) for key, found in self._read.items()}
        # These results stay for the whole minute, so that the next syncs can get further in the queue.
        return {
            key: NodeCheckResult(closing=replace(found, until=None))
            for key, found in self._read.items()
        }
