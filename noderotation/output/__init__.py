"""This package formats a rotation forecast as terminal text and as JSON."""
