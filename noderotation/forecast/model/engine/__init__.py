"""Simulates the nodes of each NodePool, from a snapshot of the cluster to the end of the forecast."""
