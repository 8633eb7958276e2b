"""The decision logic of node rotation: windows, schedules, start checks, node selection, sizing and steps.

The code in this package takes values and returns values. It does not use the clock, the network,
environment variables, Flask, pydantic or the Kubernetes client.
"""
