"""Finds the Drifted nodes whose image or template has broken Pods, so that a new node would repair them.

Every new image makes nodes Drifted, and most clusters have an app that fails for its own reasons. A failing
Pod therefore counts only with evidence against its node. ``NodeExaminer._counts`` lists the kinds.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks.rotation.health.controllers import read_health, version_of, workload_of
from hooks.rotation.health.drift import EARLY_DRIFT, is_outdated
from hooks.rotation.health.evidence import new_claims
from hooks.rotation.health.recovery import has_no_working_pod, judge_moved_pods
from hooks.rotation.health.shortages import short_since
from hooks.rotation.health.verdict import RECENT, Terms, judge
from hooks.rotation.model.blame import returns_against_the_revision
from hooks.rotation.model.durations import ALWAYS, HALF_A_DAY
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import ListTooLongError, Reader
from hooks.rotation.model.records import FailedRotations, Workload
from hooks.rotation.model.verdicts import Cause, Sign, Verdict
from hooks.rotation.successor.pod_requests import is_disrupted

_RESTART_BACKOFF: Final = timedelta(minutes=5)
"""The longest time for which the kubelet delays the restart of a crashed container."""


class BrokenNode(NamedTuple):
    """A Drifted node on which Pods fail, with evidence that a node of another revision would run them."""

    claim: Claim
    runs_nothing: bool
    """Whether no workload Pod works there, so that a drain disturbs nothing."""
    keeps_down: bool
    """Whether one of the failing Pods belongs to a workload that has no working Pod."""


@dataclass(frozen=True, slots=True)
class _Failure:
    claim: Claim
    workload: Workload
    verdict: Verdict
    began: datetime
    """When the Pod began to fail, or the workload if that was earlier."""


class NodeExaminer:
    """Weighs the failing Pods on a NodePool's Drifted nodes. ``halt`` is the NodePool's halt, if any."""

    def __init__(
        self, reader: Reader, obs: Observation, safety: Safety, halt: FailedRotations | None
    ) -> None:
        self._reader = reader
        self._obs = obs
        self._now = obs.now
        self._safety = safety
        self._terms = Terms(safety.recovery_timeout)
        self._halt = halt
        self._claims = {claim.node_name: claim for claim in obs.claims}

    def broken_nodes(self, claims: Sequence[Claim], known: frozenset[str]) -> list[BrokenNode]:
        """Return the broken ones of the Drifted ``claims``. ``known`` names those that were found earlier."""
        failures = [each for claim in claims for each in self._failures_on(claim)]
        stopped = [each for each in failures if self._has_worked_before(each)]
        is_total = bool(failures) and not any(map(self._runs_something, claims))
        found = []
        for claim in claims:
            own = [each for each in failures if each.claim is claim]
            # The evidence can go with the first nodes that are repaired.
            if claim.name not in known:
                own = [each for each in own if self._counts(each, stopped, is_total=is_total)]
            if workloads := {*(each.workload for each in own), *self._halted_workloads(claim)}:
                runs_nothing = not self._runs_something(claim)
                keeps_down = any(map(self._is_down, sorted(workloads, key=lambda e: e.identity)))
                found.append(BrokenNode(claim, runs_nothing, keeps_down))
        return found

    def _verdicts_on(self, claim: Claim) -> list[Verdict]:
        pods = (pod for pod in self._reader.pods_on(claim.node_name) if is_disrupted(pod))
        return [judge(pod, self._now, self._terms) for pod in pods if not pod.deleting]

    def _runs_something(self, claim: Claim) -> bool:
        return any(each.is_healthy for each in self._verdicts_on(claim))

    def _failures_on(self, claim: Claim) -> Iterator[_Failure]:
        for verdict in self._verdicts_on(claim):
            workload = workload_of(verdict.pod)
            if workload is None or workload.finite or verdict.cause is not Cause.REVISION:
                continue
            # A crash after a long run is an incident of its own, however many the Pod has had.
            deadline = verdict.deadline
            if not _is_in_crash_loop(verdict.pod):
                deadline = max(deadline, (verdict.pod.last_change or ALWAYS) + self._terms.timeout)
            if verdict.is_failing and deadline <= self._now:
                began = self._began(verdict.pod)
                # A workload that was broken before its Pod moved has a new Pod, but an old shortage.
                if (short := short_since(self._reader, workload)) > ALWAYS:
                    began = min(began, short)
                yield _Failure(claim, workload, verdict, began)

    def _is_down(self, workload: Workload) -> bool:
        health = read_health(self._reader, workload)
        return has_no_working_pod(workload, health, self._terms, self._now)

    # --- The evidence. ---

    def _counts(self, failure: _Failure, stopped: Sequence[_Failure], *, is_total: bool) -> bool:
        """Return whether the node is to blame.

        ``stopped`` are the failures of workloads that have worked before the change. ``is_total`` is whether
        no Pod works on any of the examined nodes.
        """
        claim = failure.claim
        if self._is_blamed(claim) or self._has_caused_a_return(failure):
            return True
        if _may_be_its_usual_crash(failure.verdict.pod):
            return False
        if self._belongs_to_the_repair(failure):
            return True
        # The change is no answer to a failure that has begun later, or that another image has too.
        if failure.began > self._drifted_at(claim) or self._fails_on_another_image(failure):
            return False
        has_stopped = failure in stopped
        has_company = has_stopped and any(_fail_together(failure, each) for each in stopped)
        # Most apps that have been down for so long are down for their own reasons.
        if failure.began < self._drifted_at(claim) - HALF_A_DAY:
            return (has_stopped and self._is_rolled_back(claim)) or (has_company and is_total)
        return has_company or self._points_to_the_node(failure)

    def _points_to_the_node(self, failure: _Failure) -> bool:
        """Return whether a recent failure needs no second workload to blame its node."""
        claim = failure.claim
        if self._is_rolled_back(claim) or self._obs.pool.watch.has_failed_on(claim.node_name):
            return True
        if self._works_on_another_image(failure):
            return True
        # One app can begin to crash for many reasons.
        return self._has_stopped_working(failure) and not self._has_crashed(failure)

    def _belongs_to_the_repair(self, failure: _Failure) -> bool:
        """Return whether the failure is a part of the incident for which the NodePool has an open request.

        A dead Pod's replacement can land on another bad node, and the first change may be no cure.
        """
        repairs = self._obs.pool.open_repairs(self._now)
        if repairs is None:
            return False
        if failure.began < repairs.since - HALF_A_DAY or self._is_in_a_release(failure):
            return False
        siblings = self._siblings_on_other_images(failure)
        return not any(e.is_failing and not self._claims[e.pod.node_name].drifted for e in siblings)

    def _halted_workloads(self, claim: Claim) -> Iterator[Workload]:
        """Yield the workloads of the halt that have a moved Pod on this new node, and still lack it."""
        halt = self._halt
        if halt is None or not self._is_of_the_halt(claim):
            return
        for workload in halt.move.workloads:
            verdicts = judge_moved_pods(self._reader, halt.move, self._safety, workload, self._now)
            if any(v.pod.node_name == claim.node_name and not v.is_healthy for v in verdicts):
                yield workload

    def _is_of_the_halt(self, claim: Claim) -> bool:
        halt = self._halt
        if halt is None or not is_outdated(self._obs, claim, halt.move):
            return False
        return any(each is claim for each in new_claims(self._obs, halt.move))

    def _is_blamed(self, claim: Claim) -> bool:
        """Return whether the halt or the returns have shown that the node's revision is at fault."""
        if self._is_of_the_halt(claim):
            return True
        against = returns_against_the_revision(self._obs.pool.returns)
        return any(each.revision == claim.revision for each in against)

    def _has_caused_a_return(self, failure: _Failure) -> bool:
        """Return whether the Pod is one that a move has put on this node, and could not send back."""
        for entry in self._obs.pool.returns.moves:
            blamed = (e.workload for e in entry.failures if e.points_to is Cause.REVISION)
            is_blamed = any(each and each.identity == failure.workload.identity for each in blamed)
            if is_blamed and entry.successor == failure.claim.node_name:
                return True
        return False

    def _drifted_at(self, claim: Claim) -> datetime:
        return claim.drifted_at or self._now

    def _began(self, pod: Pod) -> datetime:
        changed = pod.last_change or ALWAYS
        if pod.last_crash is None or not _is_in_crash_loop(pod):
            return changed
        # Only the number of restarts shows how long a crash loop has lasted.
        created = pod.created if isinstance(pod.created, datetime) else ALWAYS
        cycle = pod.last_crash.ran + _RESTART_BACKOFF
        restarts = min(pod.last_crash.restarts, (self._now - created) // cycle)
        return min(changed, self._now - restarts * cycle)

    def _has_worked_before(self, failure: _Failure) -> bool:
        """Return whether the workload's version has worked, and has stopped before the change."""
        pod = failure.verdict.pod
        if failure.began > self._drifted_at(failure.claim):
            return False
        if _may_be_its_usual_crash(pod):
            return False
        if self._has_stopped_working(failure):
            return True
        # Whoever is on call deletes a dead Pod first. Its replacement has never worked.
        if pod.last_crash is not None or failure.workload.kind != "Deployment":
            return False
        return not self._is_in_a_release(failure) and self._is_down(failure.workload)

    def _is_in_a_release(self, failure: _Failure) -> bool:
        """Return whether the workload is a Deployment whose current version has yet to work."""
        if failure.workload.kind != "Deployment":
            return False
        deployment = self._reader.controller(*failure.workload.identity)
        # The graceful drain's restart releases nothing new.
        return deployment is None or not (deployment.has_rolled_out or deployment.replaced_pod)

    def _has_stopped_working(self, failure: _Failure) -> bool:
        """Return whether the Pod has worked on this node for longer than it has failed."""
        created = failure.verdict.pod.created
        if not isinstance(created, datetime):
            return False
        began = self._began(failure.verdict.pod)
        if failure.verdict.sign is Sign.RELAPSED:
            return True
        return began - created > max(self._now - began, self._terms.timeout)

    def _has_crashed(self, failure: _Failure) -> bool:
        crash = failure.verdict.pod.last_crash
        if crash is None:
            return False
        # A daily crash is at most a day and a night ago.
        return self._now - (crash.restarted or self._now) < 3 * HALF_A_DAY

    def _is_rolled_back(self, claim: Claim) -> bool:
        """Return whether an older node is not Drifted, which shows that a user has taken a change back."""
        # Karpenter marks the nodes one by one.
        if self._now - self._drifted_at(claim) < EARLY_DRIFT:
            return False
        older = (each for each in self._obs.claims if each.created < claim.created)
        return any(each.ready and not each.drifted and not each.deleting for each in older)

    def _siblings_on_other_images(self, failure: _Failure) -> list[Verdict]:
        pods: Sequence[Pod] = ()
        with suppress(ListTooLongError):
            pods = read_health(self._reader, failure.workload).pods
        verdicts = []
        for pod in pods:
            host = self._claims.get(pod.node_name)
            if host is not None and host.revision.image != failure.claim.revision.image:
                verdicts.append(judge(pod, self._now, self._terms))
        return verdicts

    def _fails_on_another_image(self, failure: _Failure) -> bool:
        return any(each.is_failing for each in self._siblings_on_other_images(failure))

    def _works_on_another_image(self, failure: _Failure) -> bool:
        version = version_of(failure.verdict.pod)
        siblings = self._siblings_on_other_images(failure)
        return any(each.is_healthy and version_of(each.pod) == version for each in siblings)


def _fail_together(one: _Failure, other: _Failure) -> bool:
    is_same_workload = one.workload.identity == other.workload.identity
    return not is_same_workload and abs(one.began - other.began) <= HALF_A_DAY


def _has_failed_with_a_crash(pod: Pod) -> bool:
    crash = pod.last_crash
    if crash is None:
        return False
    # The last of a Pod's old restarts says nothing about a failure that has begun much later.
    return crash.restarted is None or (pod.last_change or ALWAYS) - crash.restarted < RECENT


def _is_in_crash_loop(pod: Pod) -> bool:
    crash = pod.last_crash
    if crash is None or crash.restarts <= 1 or crash.ran >= RECENT:
        return False
    return _has_failed_with_a_crash(pod)


def _may_be_its_usual_crash(pod: Pod) -> bool:
    """Return whether the Pod has crashed after a long run, and may only be slow to start again."""
    return _has_failed_with_a_crash(pod) and not _is_in_crash_loop(pod)
