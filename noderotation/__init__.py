"""This package is the command line: it reads the input, calls ``hooks`` and ``forecast``, and prints results.

Its entry point makes sure that noderotation's own packages are imported, even if PYTHONPATH contains an
unrelated package with the same name, such as ``hooks``. This module must therefore import none of them.
"""

import importlib
import importlib.util
import sys
from pathlib import Path

LANDMARKS = (
    ("hooks", "rotation/reconcile.py"),
    ("forecast", "model/plan.py"),
    ("simulator", "cluster/karpenter"),
)
"""Each of noderotation's packages, with a path inside it that an unrelated package would not have."""


def main() -> None:
    """Run the command line, after moving noderotation to the front of ``sys.path`` if necessary."""
    if any(_is_shadowed(*landmark) for landmark in LANDMARKS):
        sys.path.insert(0, str(Path(__file__).parents[1]))
    importlib.import_module("noderotation.commands.main").main()


def _is_shadowed(package: str, landmark: str) -> bool:
    found = importlib.util.find_spec(package)
    return found is not None and not any(
        Path(folder, landmark).exists() for folder in found.submodule_search_locations or ()
    )
