"""The input of the steps that move the old node's Pods: a rotation, with this sync's reads of its Pods."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks.lazy import lazy
from hooks.rotation.checks.failover import pods_kept_for_failover
from hooks.rotation.checks.guards import is_dead, objection_to_drain, successor_refusal
from hooks.rotation.checks.pre_delete import Objection
from hooks.rotation.context import GovernedRotation
from hooks.rotation.health.recovery import changed_after
from hooks.rotation.model.durations import add_clamped, format_go_duration
from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.reader import ReadError, ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.move.going_back import is_return_over, with_failures
from hooks.rotation.move.guard import is_return_recorded
from hooks.rotation.move.pace import has_scout_arrived
from hooks.rotation.move.progress import Progress, read_progress
from hooks.rotation.move.retries import is_in_last_window
from hooks.rotation.move.wording import describe_refusal
from hooks.rotation.policy.calendar import calendar_of

OVERTIME: Final = timedelta(hours=1)
"""How long after the end of its maintenance window a move still evicts Pods."""


class Ending(NamedTuple):
    """Why a move ends without a deletion. ``cause`` is a clause that follows "because"."""

    reason: Reason
    cause: str


class MovingRotation(GovernedRotation):
    """A rotation whose Pods are being moved. Its NodeClaim has been read from the API server in this sync."""

    def __init__(self, rotation: GovernedRotation, move: MoveState) -> None:
        super().__init__(rotation.view, rotation.claim, rotation.governed)
        self.move = move
        self.patience = rotation.policy.safety.recovery_timeout

    @lazy
    def _reading(self) -> list[Progress] | ReadError:
        try:
            workloads = read_progress(self.reader, self.move, self.claim.node_name, self.now)
        except ReadTimeoutError:
            raise
        except ReadError as error:
            return error
        return with_failures(workloads, self.patience, self.now)

    @property
    def read_error(self) -> ReadError | None:
        """Why the workloads cannot be read, or None if they can."""
        return self._reading if isinstance(self._reading, ReadError) else None

    @property
    def workloads(self) -> list[Progress]:
        """The state of each workload. Use this only if there is no ``read_error``."""
        return [] if isinstance(self._reading, ReadError) else self._reading

    @property
    def has_failed(self) -> bool:
        """Whether a replacement Pod has been late, so that the move goes back."""
        return any(each.record.failed_at is not None for each in self.workloads)

    @lazy
    def has_no_way_back(self) -> bool:
        """Whether the old node has failed, so that only its deletion can free its Pods."""
        return self.move.returned is None and is_dead(self.reader, self.claim)

    @lazy
    def is_last_chance(self) -> bool:
        """Whether the node expires unless this attempt rotates it."""
        if self.lane.last_chance == self.claim.name:
            return True
        timetable = self.governed.situation.timetable
        return is_in_last_window(timetable, self.claim, self.started_at or self.move.started)

    @lazy
    def unfinished(self) -> list[Progress]:
        """The workloads that keep the old node from being deleted."""
        unfinished = [each for each in self.workloads if not each.is_done]
        if not self.is_last_chance:
            return unfinished
        # The checks before the deletion decide whether Karpenter may force the Pods that are refused.
        return [each for each in unfinished if not each.is_refused_for(self.patience, self.now)]

    @property
    def soak_ends(self) -> datetime:
        """Until when the old node is kept after all Pods have been replaced."""
        recovered = self.move.recovered or self.now
        # Pods that have landed on other nodes show nothing about the successor.
        if not self._is_canary or not has_scout_arrived(self.move, self.workloads):
            return recovered
        return add_clamped(recovered, self.policy.safety.canary_soak)

    @property
    def is_complete(self) -> bool:
        """Whether all Pods have been replaced, and have stayed Ready for long enough."""
        return self.read_error is None and not self.unfinished and self.now >= self.soak_ends

    @property
    def needs_next_round(self) -> bool:
        """Whether this round is complete, and the Pods that it has left need another successor."""
        # A Pod that has been refused on the node's last chance would be in every further round.
        is_done = all(each.is_done for each in self.workloads)
        return self.move.has_next_round and is_done and self.is_complete

    @lazy
    def last_objection(self) -> Objection | None:
        """The reason to keep the old node although the move is complete, or None."""
        return objection_to_drain(self.reader, self.deletion(), self.pool, self.claim)

    @lazy
    def kept_pods(self) -> frozenset[str]:
        """The Pods that must stay on the old node until a database has failed over."""
        if not self.lane.has_primary and not self.claim.failovers:
            return frozenset()
        return pods_kept_for_failover(self.reader, self.policy.safety, self.claim)

    @lazy
    def ending(self) -> Ending | None:
        """Why the move ends in this sync, or None if it continues."""
        if not self.policy.move_first:
            return Ending(Reason.MODE_CHANGED, "the RotationPolicy's strategy has changed")
        if self.move.returned is not None:
            return self._end_of_return()
        if self.aborted or self.pool.is_frozen(self.now):
            reason = self.abort_reason if self.aborted else Reason.FROZEN
            return Ending(reason, reason.traits.meaning)
        if self.read_error is not None:
            return self._end_of_window()
        return None if self._must_keep_way_back() else self.reason_to_wind_down

    def _must_keep_way_back(self) -> bool:
        """Return whether a moved Pod may still have to be sent back, although the move winds down."""
        if any(each.outstanding for each in self.workloads):
            return True
        # The incident may be the failure of a moved Pod, so a hold must not cut the canary's soak short.
        ending = self.reason_to_wind_down
        return ending is not None and ending.reason is Reason.ON_HOLD and self._is_soaking_a_pod()

    def _is_soaking_a_pod(self) -> bool:
        """Return whether a Pod on a canary's successor has been Ready for less than ``canarySoak``."""
        if not self._is_canary or self._end_of_window() is not None:
            return False
        since = self.now - self.policy.safety.canary_soak
        moved = (pod for each in self.workloads for pod in each.working)
        return any(p.node_name == self.move.successor and changed_after(p, since) for p in moved)

    @property
    def _is_canary(self) -> bool:
        return self.lane.to_verify is not None and self.lane.to_verify.canary

    @lazy
    def reason_to_wind_down(self) -> Ending | None:
        """Why no further Pod is evicted, or None if the move may go on."""
        if stopped := self._outside_stop():
            return stopped
        for each in self.unfinished:
            if each.is_refused_for(self.patience, self.now):
                waited = f"{format_go_duration(self.patience)} (safety.recoveryTimeout)"
                cause = describe_refusal(self.reader, each, waited, self.kept_pods)
                return Ending(Reason.DISRUPTION_NOT_ALLOWED, cause)
        if self.unfinished or self.move.has_next_round:
            return self._end_of_window()
        if self.now - self.soak_ends > self.patience and self.last_objection is not None:
            objection = self.last_objection
            return Ending(objection.reason, f"the old node cannot be drained. {objection.detail}")
        return None

    def _outside_stop(self) -> Ending | None:
        """Return the reason to wind down that has nothing to do with the move's workloads, or None."""
        if self.cancellation is not None:
            return Ending(self.cancellation, self.cancellation.traits.meaning)
        if self.pool.hold is not None:
            return Ending(Reason.ON_HOLD, self.pool.hold.cause)
        lost = successor_refusal(self.reader, self.pool.name, self.claim, self.move.successor)
        return None if lost is None else Ending(lost, lost.traits.meaning)

    def _end_of_window(self) -> Ending | None:
        recently = self.now - OVERTIME
        if (
            self.is_last_chance
            or calendar_of(self.policy, recently).first_open(recently) <= self.now
        ):
            return None
        return Ending(Reason.OUTSIDE_WINDOW, "the maintenance window closed more than an hour ago")

    def _end_of_return(self) -> Ending | None:
        # Without the NodePool's record, the node would lose its protection and be tried again at once.
        if not is_return_recorded(self.pool, self.claim.name, self.move):
            return None
        if self.read_error is not None:
            is_over = self.aborted or self._end_of_window() is not None
        else:
            is_over = is_return_over(self.move, self.workloads, self.now)
        return Ending(Reason.MOVE_RETURNED, self.move.cause) if is_over else None
