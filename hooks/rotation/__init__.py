"""The logic that decides when to rotate a node, which node to rotate, and what each sync does next.

The code in this package only computes results from its arguments. It does not use the clock, the network,
environment variables, Flask, pydantic or the Kubernetes client.
"""
