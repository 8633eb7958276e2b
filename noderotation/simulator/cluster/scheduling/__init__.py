"""Which Pod fits which Node, as kube-scheduler decides it; pure values, no store and no clock.

``placement`` is all of it together, on the Nodes and Pods of a ``snapshot``.
"""
