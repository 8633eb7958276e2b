"""The API server's own part of a cluster, in memory: objects, and the rules for writing them.

``store`` is the locked whole on top of ``storage``; each rule has a module of its own. ``client`` is how
Metacontroller calls it, :mod:`noderotation.simulator.cluster.httpapi` how everybody else does.
"""
