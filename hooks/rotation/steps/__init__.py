"""The steps of a rotation, which replaces one Karpenter node over several syncs of its NodePool.

Each step is a function that returns a :class:`Decision`: the writes and the hook response of one sync.
"""
