"""Derives what is down, what stops rotations and the next step, for ``status``, alerts and notifications.

The NodePool's records only say where to look. The Pods and NodeClaims say what is true now.
"""
