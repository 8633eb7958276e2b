"""Decides whether a Pod may leave its node now, and what would block or harm it."""
