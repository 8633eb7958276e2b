"""Heals the workloads that a Drifted node has broken, as Karpenter's drift would have done.

A dead Pod on a Drifted node is evicted. That disturbs nothing, and the replacement shows whether the node was
at fault. A node is rotated outside the windows only if its dead Pods cannot be evicted, which needs evidence.

``diagnosis`` decides what each dead Pod needs, ``evictions`` keeps the record of the experiments, and
``review`` turns both into the NodePool's ``repair`` annotation and the writes of a sync.
"""
