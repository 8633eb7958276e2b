"""The work for a whole NodePool, which a sync does after the steps of its rotations.

That includes the verifications, the watch, the halt, the returns, the hold and the closed Nodes.
"""
