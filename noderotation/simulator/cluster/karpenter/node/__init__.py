"""The end of a Node: its drain, the evictions, and its termination."""
