"""Karpenter v1.14.1 with its KWOK provider, as controllers on the store.

Owns what Karpenter does with NodePools, NodeClaims, Nodes and the Pods on them. Read in its Go source
and held against a recorded rotation. The folders are named as those of its ``pkg/controllers``.

Not modelled: Events, metrics, preferences (preferred affinity, ScheduleAnyway), volumes, host ports,
reserved capacity, minValues, node repair, the policy Balanced, requirements of a NodePool on own
labels that name no values (Exists, NotIn, Gt).
"""

from noderotation.simulator.cluster.karpenter.controllers import Karpenter

__all__ = ["Karpenter"]
