"""The housekeeping for a whole NodePool, which a sync does after the steps of its rotations.

That includes the hold, the closed Nodes and the checks of permissions. :mod:`hooks.rotation.trust` has the
work that judges new nodes.
"""
