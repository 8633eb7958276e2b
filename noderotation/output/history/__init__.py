"""This package formats the results of ``history`` and ``report`` as text, JSON, CSV and HTML."""
