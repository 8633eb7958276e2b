"""How a long test prints its progress."""

from collections.abc import Callable

type Say = Callable[[str], None]
"""Prints a line for the person who waits. The fixture ``say`` provides it."""
