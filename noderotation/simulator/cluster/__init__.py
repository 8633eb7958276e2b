"""A Kubernetes cluster with Karpenter and Metacontroller, in memory and on a virtual clock.

Knows nothing of node rotation, so that it can't prove our belief with itself: of the hooks it imports
``names`` only. Each behaviour names where it was seen: a recording, a run on a real control plane, or
the source of the real program.

``embedded`` is all of it together, moved on step by step. ``store`` is the API server, ``httpapi`` the
same over HTTP, ``webhooks`` its admission; ``controllers`` are those of every cluster, and
``scheduling`` is what the scheduler decides by; ``karpenter`` and ``metacontroller`` are the others.
"""
