"""Simulate future node rotations from a snapshot of a cluster.

This package does no I/O. The simulation models Karpenter and the clock, and calls the functions of
:mod:`hooks.rotation` for the decisions that the hook server would make.

Its five layers are ``engine``, ``plan``, ``comparison``, ``requests`` and ``status``. Each imports only those
before it.
"""
