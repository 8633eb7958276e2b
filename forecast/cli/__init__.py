"""This package implements the ``plan``, ``status``, ``page`` and ``rotate`` subcommands.

:mod:`hooks.cli.main` imports each subcommand's module by name.
"""
