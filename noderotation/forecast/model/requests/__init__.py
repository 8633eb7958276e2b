"""Predicts what becomes of the nodes that a user asks to rotate."""
