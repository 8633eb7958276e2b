"""What a NodePool says and what is told of it, and pools of a fixed size."""
