"""The folders and the commits of the checkout that tests read."""

from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parents[2]
FIXTURES: Final = ROOT / "tests" / "fixtures"
PREVIOUS_RELEASE: Final = "ac42798b"
"""The commit of release 0.8.0, from which the tests upgrade."""
