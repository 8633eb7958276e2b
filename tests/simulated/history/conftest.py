"""Fails each test in which the history has logged a bug."""

from tests.support.history.log import log

__all__ = ["log"]
