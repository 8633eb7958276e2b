"""Reads how healthy workloads are, and which node revisions have proven that they can run workloads."""
