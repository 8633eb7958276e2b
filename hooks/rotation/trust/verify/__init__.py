"""Verifies finished rotations: waits until the moved workloads have recovered and a canary has soaked.

Start with :mod:`.rules`, which chooses what a sync does for one verification. :mod:`.judge` has the rules
that decide which workloads a rotation has broken.
"""
