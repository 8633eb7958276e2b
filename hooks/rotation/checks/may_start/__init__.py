"""Decides whether a rotation may start. :mod:`hooks.rotation.checks.may_start.start` lists the checks."""
