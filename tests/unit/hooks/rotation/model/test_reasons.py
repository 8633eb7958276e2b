"""The strings of the reasons: they reach logs, Events and metrics, so they are a contract."""

import re
from dataclasses import MISSING, fields

from hooks.rotation.model.reason_traits import Traits
from hooks.rotation.model.reasons import Reason
from tests.support.checkout import ROOT

PINNED = [
    "PoolDeleting",
    "NoPolicy",
    "PolicyConflict",
    "PolicyInvalid",
    "FatalFinding",
    "Suspended",
    "MalformedState",
    "Halted",
    "Frozen",
    "OnHold",
    "OutsideWindow",
    "Excluded",
    "CoolingDown",
    "FailurePause",
    "RepeatedReturns",
    "NodePoolNotReady",
    "DryRun",
    "BackingOff",
    "MoveNotPermitted",
    "NoCandidate",
    "StaticNodePool",
    "NoHeadroom",
    "OtherSurgesFirst",
    "NoSuccessorPossible",
    "WaitingAfterReturn",
    "OptedOut",
    "DrainCannotEnd",
    "WorkloadBusy",
    "AwaitingReplacement",
    "JobProtected",
    "DisruptionNotAllowed",
    "PodProtected",
    "WorkloadDegraded",
    "HealthUnknown",
    "JobRunning",
    "AwaitingCanary",
    "DriftSoak",
    "MovedPodsFailing",
    "DriftLoop",
    "RotationStarted",
    "ForcefulFallback",
    "SurgePending",
    "SurgeUnschedulable",
    "SurgeNotCreated",
    "CandidateNodeGone",
    "PlaceholderLost",
    "SurgeReady",
    "MoveStarted",
    "MovingPods",
    "Returning",
    "DrainStarted",
    "Draining",
    "DrainStuck",
    "MirrorRestored",
    "Retrying",
    "Withdrawing",
    "RotationCompleted",
    "RotationExpired",
    "RotationFailed",
    "MoveReturned",
    "FallbackWithdrawn",
    "NoLongerDue",
    "GovernanceLost",
    "PoolGone",
    "AnchorElsewhere",
    "ModeChanged",
    "OutcomeChanged",
    "ClaimGone",
    "ClaimDeleting",
    "StateChanged",
    "MirrorMissing",
    "Aborted",
    "WriteRefused",
    "FallbackNotOk",
    "PlaceholderMissing",
    "PlaceholderNotRunning",
    "PlaceholderOnCandidate",
    "HostNotReady",
    "HostNotInitialized",
    "HostUnhealthy",
    "HostTaken",
    "HostDue",
    "PodDoesNotFit",
    "DaemonSetNotReady",
    "PrePulling",
    "PrePullFailed",
    "Deregistering",
    "HostLeaving",
    "HostUnschedulable",
    "HostOfAnotherPool",
    "Conflict",
    "UnknownState",
]


def test_the_strings_are_pinned() -> None:
    assert [reason.value for reason in Reason] == PINNED


def test_each_member_is_called_like_its_string() -> None:
    for reason in Reason:
        # The strings for a lost decision are released, and say "mirror".
        assert reason.name.replace("DECISION", "MIRROR").replace("_", "") == reason.value.upper()


def test_a_reason_must_state_every_property() -> None:
    optional = {field.name for field in fields(Traits) if field.default is not MISSING}
    assert optional == {"event_advice", "note", "title"}
    assert all(reason.traits.meaning for reason in Reason)


def test_the_alert_about_an_idle_window_is_silent_for_exactly_the_intended_reasons() -> None:
    rules = (ROOT / "manifests/overlays/monitoring/prometheusrule.yaml").read_text()
    exceptions = "|".join(re.findall(r'noderotation_reason{reason=~"(.*?)"}', rules))
    assert {*exceptions.split("|")} == {reason for reason in Reason if reason.traits.intended}
