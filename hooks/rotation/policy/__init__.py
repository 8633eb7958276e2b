"""Computes when a RotationPolicy rotates a NodePool's nodes, and checks the policy's settings."""
