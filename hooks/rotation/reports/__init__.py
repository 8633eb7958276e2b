"""Builds what a sync reports: Events, log lines, gauge values and the status of RotationPolicies.

Nothing in this package decides whether or how a node is rotated.
"""
