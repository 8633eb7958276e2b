"""The exceptions that a call to the Kubernetes API can raise.

No exception from ``kubernetes`` or ``urllib3`` escapes :mod:`hooks.cluster`, so catching
:class:`ClusterError` catches every failure. A hook responds with HTTP 503 to such an error.
"""

import re
from http import HTTPStatus
from typing import Any, Final

from hooks.names import OWN_POLICY
from hooks.rotation.model.reader import ListTooLongError, ReadError, ReadFailure, ReadTimeoutError

DENIAL_STATUSES: Final = frozenset({400, 403, 422})
"""The HTTP statuses with which admission webhooks, RBAC and admission policies refuse a request."""
_RBAC_DENIAL: Final = re.compile(r'cannot [a-z]+ resource "|on a resource you can.t delete')
"""The second wording is that of the admission plugin OwnerReferencesPermissionEnforcement."""


class ClusterError(ReadError):
    """The base class of all errors from a call to the Kubernetes API. The message is one readable line."""


class NotConfigured(ClusterError, ReadFailure):
    """There is no usable kubeconfig, service account or credential for connecting to a cluster."""


class NotFound(ClusterError, ReadFailure):
    """The API server confirmed that the requested object does not exist."""


class NotServed(ClusterError, ReadFailure):
    """The API server does not serve the requested path, for example because a CRD is not installed.

    Unlike NotFound, this error does not prove that a particular object is missing.
    """


class Conflict(ClusterError, ReadFailure):
    """A write failed because the object had changed: HTTP 409, or a failed ``test`` in a JSON Patch."""

    def __init__(self, message: str, current: dict[str, Any] | None = None) -> None:
        super().__init__(message)
        self.current = current
        """The changed object, if it had to be read to recognize the conflict."""


class AlreadyExists(Conflict):
    """An object was not created because another object with the same name exists."""


class Refused(ClusterError, ReadFailure):
    """The API server rejected the request (400, 401, 403, 422, ...), and a retry will not help.

    ``status`` is the HTTP status code, and ``message`` is the API server's message. ``fields``
    lists the fields that failed validation, and is empty if the request was rejected for another
    reason.
    """

    status: int
    message: str
    fields: tuple[str, ...]

    def __init__(self, status: int, message: str, fields: tuple[str, ...] = ()) -> None:
        """Store the details of the rejection. The error text includes ``status`` and ``message``."""
        super().__init__(f"the API server refused the request ({status}): {message}")
        self.status = status
        self.message = message
        self.fields = fields

    @property
    def is_by_rbac(self) -> bool:
        """Whether the client lacks a permission. Otherwise admission control has denied the request."""
        return self.status == HTTPStatus.FORBIDDEN and bool(_RBAC_DENIAL.search(self.message))

    @property
    def is_by_own_policy(self) -> bool:
        """Whether one of noderotation's own ValidatingAdmissionPolicies has denied the request."""
        return OWN_POLICY in self.message


class MalformedObject(ClusterError, ReadFailure):
    """The API server returned an object that cannot be parsed as its kind, so the object cannot be used."""


class TooManyObjects(ClusterError, ListTooLongError):
    """A list has reached its limit, so the rest of its objects were not read."""


# Also raised for HTTP 429, a failed connection and a response body that is not JSON.
class Unavailable(ClusterError, ReadFailure):
    """The API server gave no usable response (such as HTTP 5xx or a timeout), so retry later.

    A write that fails with this error may still have been applied.
    """


class TooManyRequests(Unavailable):
    """The request was not carried out (HTTP 429). A PodDisruptionBudget denies an eviction this way."""


class ListExpired(Unavailable):
    """The next page of a list cannot be read, because the continue token is too old (HTTP 410)."""

    # A token that continues the list with the current objects, or "" if the API server offered none.
    continue_token: str

    def __init__(self, message: str, continue_token: str) -> None:
        """Store the error message and the token that the API server offered instead."""
        super().__init__(message)
        self.continue_token = continue_token


class OutOfTime(ClusterError, ReadTimeoutError):
    """The API call was not sent, because the deadline of the sync or webhook request had passed."""
