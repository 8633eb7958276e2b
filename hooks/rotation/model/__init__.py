"""The data types that the rotation logic shares: Kubernetes objects, decisions, writes and reasons."""
