"""Writes noderotation's log lines and exports its Prometheus metrics.

A sync first sends its patches and deletes to the API server, and only then logs and updates metrics.
"""
