"""What can go wrong in the embedded cluster: refusals of the API server, and syncs that fail.

Owns the error hierarchy; no library error leaves the module that met it. Leaves what becomes of a
failed sync (backoff, delay, silence) to :mod:`noderotation.simulator.cluster.metacontroller.syncloop`.
"""

from http import HTTPStatus


class ClusterError(Exception):
    """Something failed; during a sync it means a SyncError Event and a backoff."""


class HookCallError(ClusterError):
    """The hook could not be reached, did not answer 200 in time, or answered nonsense."""


class RelatedNotSyncedError(ClusterError):
    """A related kind's first list isn't there yet: backoff, but no Event."""

    def __init__(self) -> None:
        """Carry the one fixed message."""
        super().__init__("related informer not synced yet")


class ParentConflictError(ClusterError):
    """The parent has changed since the sync read it. The sync is repeated later, without an Event."""


class StoppedError(ClusterError):
    """The controller was stopped while the call ran: nothing of it may be applied or told."""


class InvalidControllerError(ClusterError):
    """A controller object can't be run: a broken spec, or one that asks for what isn't built."""


class UnknownResourceError(ClusterError):
    """The API server doesn't serve this kind or resource (yet)."""


class ManagementError(ClusterError):
    """Some attachments could not be deleted or created; the others were still tried."""

    def __init__(self, subject: str, problems: list[str]) -> None:
        """Join the problems as Go's error aggregate does."""
        joined = problems[0] if len(problems) == 1 else f"[{', '.join(problems)}]"
        super().__init__(f"can't reconcile children for {subject}: {joined}")


class ApiError(ClusterError):
    """The API server refused a call, or could not be reached (status 0)."""

    def __init__(self, status: int, reason: str, message: str) -> None:
        """Take code, reason and message of a Kubernetes Status."""
        super().__init__(message)
        self.status = status
        self.reason = reason

    @property
    def is_not_found(self) -> bool:
        """Tell whether the object isn't there."""
        return self.status == HTTPStatus.NOT_FOUND

    @property
    def is_already_exists(self) -> bool:
        """Tell whether a create met an object of the same name."""
        return self.status == HTTPStatus.CONFLICT and self.reason == "AlreadyExists"

    @property
    def is_conflict(self) -> bool:
        """Tell whether the resourceVersion or UID named is no longer the stored one."""
        return self.status == HTTPStatus.CONFLICT and self.reason != "AlreadyExists"

    @property
    def is_expired(self) -> bool:
        """Tell whether a watch asked for a version that the server has forgotten."""
        return self.status == HTTPStatus.GONE
