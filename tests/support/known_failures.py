"""Marks the cases in which noderotation is known not to reach the right outcome.

Such a test still asserts the right outcome. It counts as an expected failure only if it fails in the known
way, so the run is red both when it fails in another way and when it passes.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

import pytest


@dataclass(frozen=True, slots=True)
class KnownFailure:
    """Why a case fails, and a regular expression for the only problem that the case may have."""

    cause: str
    symptom: str

    def explains(self, problems: Sequence[str]) -> bool:
        """Return whether ``problems`` consists of the known problem alone."""
        return len(problems) == 1 and re.match(self.symptom, problems[0]) is not None

    @property
    def xfail(self) -> pytest.MarkDecorator:
        """Return the mark for a test that ends with :func:`assert_no_problems`."""
        known = pytest.RaisesExc(Problems, check=lambda raised: self.explains(raised.problems))
        return pytest.mark.xfail(reason=self.cause, raises=known, strict=True)


class Problems(AssertionError):
    """Everything that a test has found to be wrong."""

    def __init__(self, problems: Sequence[str]) -> None:
        super().__init__("\n".join(problems))
        self.problems = problems


def assert_no_problems(problems: Sequence[str]) -> None:
    """Fail the test if there are any problems."""
    if problems:
        raise Problems(problems)


def unexpected(breaches: Sequence[str], known: Sequence[KnownFailure]) -> list[str]:
    """Return what is wrong with a cluster's breaches. Each known failure must explain exactly one."""
    left = list(breaches)
    missing = []
    for failure in known:
        explained = next((text for text in left if failure.explains([text])), None)
        if explained is None:
            missing.append(f"this known failure did not occur, so remove it: {failure.cause}")
        else:
            left.remove(explained)
    return [*left, *missing]
