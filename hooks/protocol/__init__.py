"""Validation and parsing of hook requests and Kubernetes objects.

The classes named ``...Shape``, and the classes nested in their fields, are schemas: they list the JSON
fields that noderotation reads. The parsers check input against a schema and convert it to the
dataclasses that :mod:`hooks.rotation` and :mod:`hooks.drain` work with. Input that does not match its
schema raises :class:`~hooks.protocol.errors.ShapeError`. No other package uses pydantic.

:mod:`hooks.protocol.manifests` explains the mistakes in manifests that users have written.
"""
