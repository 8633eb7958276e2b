"""Starts the command, also where PYTHONPATH holds another package of the same name as one of ours."""

import importlib
import importlib.util
import sys
from pathlib import Path

LANDMARKS = (
    ("hooks", "rotation/reconcile.py"),
    ("forecast", "model/start_checks.py"),
    ("simulator", "cluster/karpenter"),
)
"""Each package of ours, and something that no stranger of the same name has."""


def main() -> None:
    """Run the command."""
    if any(_is_shadowed(*landmark) for landmark in LANDMARKS):
        sys.path.insert(0, str(Path(__file__).parent))
    importlib.import_module("hooks.cli.main").main()


def _is_shadowed(package: str, landmark: str) -> bool:
    found = importlib.util.find_spec(package)
    return found is not None and not any(
        Path(folder, landmark).exists() for folder in found.submodule_search_locations or ()
    )
