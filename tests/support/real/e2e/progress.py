"""How a long test prints its progress."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

Say: TypeAlias = Callable[[str], None]
"""Prints a line for the person who waits. The fixture ``say`` provides it."""
