"""The noderotation package rotates Karpenter nodes in maintenance windows, as Metacontroller hooks.

The package is layered. Each layer imports only the layers to its right, which import-linter enforces:

cli > server > wiring > app > sync | customize | admission > telemetry > cluster
> protocol | settings > rotation | drain > lazy | lru | names

``rotation`` and ``drain`` make all decisions and are pure. They use no clock, network, environment
variable, Flask or Kubernetes client, and they do not import each other. ``admission`` handles the API
server's admission requests for evictions, and ``sync`` handles Metacontroller's sync requests. Only
``cluster`` uses the Kubernetes client.
"""
