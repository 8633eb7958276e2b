"""This module is the entry point of the ``noderotation`` command.

It makes sure that noderotation's own packages are imported, even if PYTHONPATH contains an unrelated package
with the same name, such as ``hooks``.
"""

import importlib
import importlib.util
import sys
from pathlib import Path

LANDMARKS = (
    ("hooks", "rotation/reconcile.py"),
    ("forecast", "model/start_checks.py"),
    ("simulator", "cluster/karpenter"),
)
"""Each of noderotation's packages, with a path inside it that an unrelated package would not have."""


def main() -> None:
    """Run the command line, after moving noderotation to the front of ``sys.path`` if necessary."""
    if any(_is_shadowed(*landmark) for landmark in LANDMARKS):
        sys.path.insert(0, str(Path(__file__).parent))
    importlib.import_module("hooks.cli.main").main()


def _is_shadowed(package: str, landmark: str) -> bool:
    found = importlib.util.find_spec(package)
    return found is not None and not any(
        Path(folder, landmark).exists() for folder in found.submodule_search_locations or ()
    )
