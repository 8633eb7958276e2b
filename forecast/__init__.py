"""This package forecasts which nodes of a cluster will be rotated, and when.

The package implements the ``plan``, ``status`` and ``page`` commands, which run on an administrator's
machine and only read from the cluster. It also contains the ``rotate`` command, which writes an
annotation and then prints a forecast. The servers do not import this package, and their container image
does not include it.
"""
