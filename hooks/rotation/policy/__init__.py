"""Applies a RotationPolicy to a NodePool: maintenance windows, due times and checks of the settings."""
