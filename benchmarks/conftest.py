"""Lets benchmarks use ``tests.…`` without putting the checkout before the installed wheel."""

import sys
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parents[1]))


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the flag for CI, and the options of the fleet benchmark."""
    parser.addoption(
        "--brief", action="store_true", help="take fewer samples, with the same bounds"
    )
    parser.addoption("--runs", type=int, default=3, help="how often each arm of the fleet runs")
    parser.addoption(
        "--arm",
        choices=("noderotation", "move-first", "karpenter"),
        help="run only this arm of the fleet",
    )


@pytest.fixture
def brief(request: pytest.FixtureRequest) -> bool:
    """Whether fewer samples will do."""
    return bool(request.config.getoption("--brief"))
