"""Chooses how many random cases a test runs: a sample, or all of them in ``make soak``."""

import os
from typing import Final

IS_SOAK: Final = os.environ.get("NODEROTATION_SOAK") == "1"


def sized[T](sample: T, *, soak: T) -> T:
    """Return ``soak`` in ``make soak``, and ``sample`` in every other run."""
    return soak if IS_SOAK else sample
