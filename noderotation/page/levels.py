"""The levels by which the page orders NodePools and findings. Each level is also a CSS class."""

from typing import Final

from noderotation.output.words import EXPIRED, FALLBACK

FATAL: Final = "fatal"
WARNING: Final = "warning"
ALONE: Final = "alone"
"""Karpenter expires the nodes as usual, because no RotationPolicy selects their NodePool."""
GOOD: Final = "good"
LEVELS: Final = (FATAL, EXPIRED, FALLBACK, ALONE, WARNING, GOOD)
"""All levels, from the most serious to the least."""
