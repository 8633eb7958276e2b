"""The steps of a rotation, which replaces one Karpenter node over several syncs of its NodePool.

Each step is a function that returns a :class:`Decision`, which lists the changes that one sync should make.
"""
