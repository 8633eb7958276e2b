"""Describes what each NodePool is doing now, and what it waits for."""
