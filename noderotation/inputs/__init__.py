"""This package reads Kubernetes objects from files or from a cluster, and parses them for the commands."""
