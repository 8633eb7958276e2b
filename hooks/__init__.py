"""This package implements the servers that rotate Karpenter nodes, as Metacontroller hooks.

The subpackages and modules form the layers below, listed from highest to lowest. A layer may import only
lower layers, and import-linter enforces this rule.

server > wiring > app > sync | customize | admission > telemetry > cluster
> protocol | settings > history > rotation | drain > lru | names

Names that are separated by ``|`` are in the same layer.

All decisions are made in ``rotation`` (replacing nodes) and ``drain`` (delaying an eviction until a new Pod
is ready). Both are pure: they use no clock, network, environment variable, Flask or Kubernetes client. They
do not import each other.

``admission`` handles the API server's admission requests for evictions, and ``sync`` handles Metacontroller's
sync requests. Only ``cluster`` uses the Kubernetes client.
"""
