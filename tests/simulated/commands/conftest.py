"""Gives the tests of the commands an API server, and a way to run a command against it."""

from tests.support.commands.running import run, server

__all__ = ["run", "server"]
