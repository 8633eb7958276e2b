"""The sync hooks that Metacontroller calls for NodePools, RotationPolicies and Deployments.

Each hook parses the request, asks :mod:`hooks.rotation` or :mod:`hooks.drain` for a decision, applies
any writes, and builds the response.
"""
