"""Removes what rotations left behind: stale annotations and labels, and new nodes that were never used."""
