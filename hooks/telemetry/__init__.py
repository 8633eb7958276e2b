"""Writes noderotation's log lines and exports its Prometheus metrics.

The results of a sync are reported only after its changes have been sent to the API server.
"""
