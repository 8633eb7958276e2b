"""Fails a test with everything that it has found to be wrong."""

from collections.abc import Sequence


def assert_no_problems(problems: Sequence[str]) -> None:
    """Fail the test if there are any problems, and show each in full."""
    if problems:
        raise AssertionError("\n".join(problems))
