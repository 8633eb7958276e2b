"""Defines the result of a check, and turns a check that could not be made into a result too."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum

from hooks.cluster.errors import Refused
from hooks.rotation.model.reader import ReadError


class Status(StrEnum):
    """How a check ended. The values appear in the JSON output."""

    PASSED = "passed"
    WARNING = "warning"
    FAILED = "failed"
    NOT_CHECKED = "notChecked"


@dataclass(frozen=True, slots=True)
class Outcome:
    """What a check found. ``refusal`` quotes the cluster, and ``fix`` says what to change."""

    status: Status
    message: str
    fix: str = ""
    refusal: str = ""


@dataclass(frozen=True, slots=True)
class Result:
    """The outcome of the check with the name ``check``, for one NodePool or for the whole cluster."""

    check: str
    outcome: Outcome
    nodepool: str = ""


class CannotCheck(Exception):
    """A check lacks something that it needs. The arguments become the ``notChecked`` outcome."""

    def __init__(self, message: str, fix: str = "", refusal: str = "") -> None:
        super().__init__(message)
        self.outcome = Outcome(Status.NOT_CHECKED, message, fix, refusal)


def passed(message: str) -> Outcome:
    """Return the outcome of a check that found no problem."""
    return Outcome(Status.PASSED, message)


def warning(message: str, fix: str, refusal: str = "") -> Outcome:
    """Return the outcome of a check that found a problem which does not prevent rotations."""
    return Outcome(Status.WARNING, message, fix, refusal)


def failed(message: str, fix: str, refusal: str = "") -> Outcome:
    """Return the outcome of a check that found a problem which the user must fix."""
    return Outcome(Status.FAILED, message, fix, refusal)


def run(check: str, function: Callable[[], Outcome | None], nodepool: str = "") -> list[Result]:
    """Run a check and return its result, or no result if ``function`` returns None.

    A function returns None if its check does not apply to the cluster. If the function cannot read what
    it needs, the result is ``notChecked``.
    """
    try:
        outcome = function()
    except CannotCheck as error:
        outcome = error.outcome
    except Refused as error:
        outcome = Outcome(
            Status.NOT_CHECKED,
            "The API server refused a request that this check needs.",
            "Run the command as a user who has the permission that the refusal names.",
            error.message,
        )
    except ReadError as error:
        outcome = Outcome(
            Status.NOT_CHECKED, "A request that this check needs has failed.", refusal=str(error)
        )
    return [] if outcome is None else [Result(check, outcome, nodepool)]
