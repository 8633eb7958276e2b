"""The strings of the reasons: they reach logs, Events and metrics, so they are a contract."""

from __future__ import annotations

from hooks.rotation.model.reasons import Reason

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
    "OutsideWindow",
    "Excluded",
    "CoolingDown",
    "FailurePause",
    "NodePoolNotReady",
    "DryRun",
    "BackingOff",
    "NoCandidate",
    "StaticNodePool",
    "NoHeadroom",
    "OtherSurgesFirst",
    "NoSuccessorPossible",
    "OptedOut",
    "DrainCannotEnd",
    "WorkloadBusy",
    "AwaitingReplacement",
    "JobProtected",
    "DisruptionNotAllowed",
    "PodProtected",
    "WorkloadDegraded",
    "HealthUnknown",
    "AwaitingCanary",
    "DriftLoop",
    "RotationStarted",
    "ForcefulFallback",
    "SurgePending",
    "SurgeUnschedulable",
    "SurgeNotCreated",
    "CandidateNodeGone",
    "PlaceholderLost",
    "SurgeReady",
    "DrainStarted",
    "Draining",
    "DrainStuck",
    "MirrorRestored",
    "Retrying",
    "Withdrawing",
    "RotationCompleted",
    "RotationExpired",
    "RotationFailed",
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
    "FallbackNotOk",
    "PlaceholderMissing",
    "PlaceholderNotRunning",
    "PlaceholderOnCandidate",
    "HostNotReady",
    "HostNotInitialized",
    "HostTaken",
    "HostDue",
    "PodDoesNotFit",
    "DaemonSetNotReady",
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
