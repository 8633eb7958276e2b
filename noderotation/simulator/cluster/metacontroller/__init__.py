"""A stand-in for Metacontroller that works on any Kubernetes API server.

Owns Metacontroller's contract (v4.22, hook API v2, DecoratorController, and CompositeController as
far as it keeps a status): which requests a hook gets, and what becomes of its answers. A response with
``deleteParent`` or ``gracePeriodSeconds`` is refused, as by v4.17, the oldest version that we support.

``syncloop`` is one controller, without threads or a clock of its own. Two modules run it: ``manager``
with threads on a real API server, and ``stepped`` step by step in the embedded cluster.
"""
